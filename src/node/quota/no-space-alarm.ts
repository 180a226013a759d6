/**
 * What the two quotas share: the cost of a proposal, and the NOSPACE alarm that a member raises for itself. The alarm
 * goes through the log, so every member rejects the same entries from then on. It stays until an operator or
 * --auto-recover-space disarms it.
 */

import type { Bytes, Logger } from '../../base/index.ts';
import { encodeAlarm, type InternalKind } from '../../codec/index.ts';
import { costBytes, type Machine } from '../../machine/index.ts';
import { machineRequest } from '../apply/machine-request.ts';
import type { Proposal } from '../member.ts';
import type { Proposer } from '../propose/proposer.ts';

const ALARM = 'nospace';
const REMEDY =
  'watchraft usage shows the largest prefixes; delete keys that are not needed, then: etcdctl compact, etcdctl defrag, etcdctl alarm disarm';

export interface NoSpaceAlarmOptions {
  readonly memberId: bigint;
  readonly logger: Logger;
  readonly state: { readonly machine: Pick<Machine, 'alarms'> };
  readonly proposer: Pick<Proposer, 'propose'>;
}

export class NoSpaceAlarm {
  readonly #options: NoSpaceAlarmOptions;
  #isProposed = false;

  constructor(options: NoSpaceAlarmOptions) {
    this.#options = options;
  }

  /** Whether any member has raised it. */
  get isOn(): boolean {
    return this.#options.state.machine.alarms().some((alarm) => alarm.type === ALARM);
  }

  /** Proposes it, unless a proposal is in flight, and logs the reason. */
  raise(reason: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#isProposed) return;
    this.#isProposed = true;
    this.#options.logger.warn(`${reason}: raising the NOSPACE alarm`, { ...fields, remedy: REMEDY });
    const { memberId } = this.#options;
    void this.#propose(encodeAlarm({ kind: 'alarm', action: 'activate', memberId, alarm: ALARM }));
  }

  /** Never rejects: the next write that does not fit proposes it again. */
  async #propose(request: Bytes): Promise<void> {
    try {
      await this.#options.proposer.propose({ kind: 'alarm', request, by: 'member' });
    } catch (error) {
      this.#options.logger.warn('could not raise the NOSPACE alarm', { error });
    } finally {
      this.#isProposed = false;
    }
  }
}

const COSTLY_KINDS: ReadonlySet<InternalKind> = new Set(['put', 'txn', 'leaseGrant']);

export function mayAddData({ kind }: Proposal): boolean {
  return COSTLY_KINDS.has(kind);
}

/** The bytes that the proposal adds, 0 if none. Decodes the request, unless that was done. */
export function costOf({ kind, request, decoded = machineRequest(kind, request) }: Proposal): number {
  return costBytes(decoded);
}
