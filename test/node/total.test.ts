/**
 * Whatever is in the log, applying it comes to an outcome. An exception would end every member that has the entry, at
 * every start again. So: requests of every kind that clients can make, with any fields, as bytes, one after the other
 * on one machine; then the machine is started from what it has written.
 */

import { expect, test } from 'vitest';
import type { Author } from '../../src/auth/index.ts';
import { below, pick, SeededPrng } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { AppliedState } from '../../src/node/apply/applied-state.ts';
import { machineRequest } from '../../src/node/apply/machine-request.ts';
import type { Proposal } from '../../src/node/member.ts';
import { RecordBackend } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { UNBATCHED } from '../support/unbatched.ts';

type Fields = Record<string, unknown>;

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const KEYS = ['', '\0', 'a', 'a\0', 'b', 'c', '\xff'].map(bytes);
const INTEGERS = [0n, 0n, 1n, 2n, 3n, 5n, 9n, -1n, 2n ** 53n, 2n ** 63n - 1n, -(2n ** 63n)];
const LEASES = [0n, 0n, 7n, 8n, -1n, -(2n ** 63n)];
const NAMES = ['', 'root', 'alice', 'r', '\uFFFD', '__proto__'];

/** Requests drawn at random from few keys, leases and names, so that they meet often. */
class Requests {
  readonly #prng: SeededPrng;

  constructor(seed: number) {
    this.#prng = new SeededPrng(seed);
  }

  next(): Proposal {
    const encode = (
      kind: Proposal['kind'],
      type: { fromObject(fields: Fields): object; encode(message: object): { finish(): Uint8Array } },
      fields: Fields,
    ): Proposal => ({ kind, request: type.encode(type.fromObject(fields)).finish() });
    const [name, role, key, range_end] = [this.#of(NAMES), this.#of(NAMES), this.#of(KEYS), this.#of(KEYS)];
    const makes: readonly (() => Proposal)[] = [
      () => encode('put', pb.PutRequest, this.#put()),
      () => encode('put', pb.PutRequest, this.#put()),
      () => encode('txn', pb.TxnRequest, this.#txn(3)),
      () => encode('txn', pb.TxnRequest, this.#txn(3)),
      () => encode('deleteRange', pb.DeleteRangeRequest, this.#range()),
      () => encode('compaction', pb.CompactionRequest, { revision: this.#of(INTEGERS) }),
      () => encode('leaseGrant', pb.LeaseGrantRequest, { ID: this.#of(LEASES), TTL: this.#of(INTEGERS) }),
      () => encode('leaseRevoke', pb.LeaseRevokeRequest, { ID: this.#of(LEASES) }),
      () => encode('alarm', pb.AlarmRequest, { action: this.#any(4), memberID: this.#any(3), alarm: this.#any(4) }),
      () => encode('authUserAdd', pb.AuthUserAddRequest, { name, options: { no_password: this.#any(2) === 0 } }),
      () => encode('authUserDelete', pb.AuthUserDeleteRequest, { name }),
      () => encode('authUserGrantRole', pb.AuthUserGrantRoleRequest, { user: name, role }),
      () => encode('authUserRevokeRole', pb.AuthUserRevokeRoleRequest, { name, role }),
      () => encode('authRoleAdd', pb.AuthRoleAddRequest, { name: role }),
      () => encode('authRoleDelete', pb.AuthRoleDeleteRequest, { role }),
      () =>
        encode('authRoleGrantPermission', pb.AuthRoleGrantPermissionRequest, {
          name: role,
          perm: { permType: this.#any(4), key, range_end },
        }),
      () => encode('authRoleRevokePermission', pb.AuthRoleRevokePermissionRequest, { role, key, range_end }),
      () => encode('authenticate', pb.InternalAuthenticateRequest, { name, simple_token: 't' }),
      () => encode(this.#of(['authEnable', 'authDisable', 'authDisable']), pb.AuthEnableRequest, {}),
    ];
    return this.#of(makes)();
  }

  author(authRevision: number): Author {
    return this.#of(['member', 'member', { username: this.#of(NAMES), authRevision: this.#of([0, 1, authRevision]) }]);
  }

  #of<T>(items: readonly T[]): T {
    return pick(this.#prng, items);
  }

  #any(count: number): number {
    return below(this.#prng, count);
  }

  #range(): Fields {
    return { key: this.#of(KEYS), range_end: this.#of(KEYS), prev_kv: this.#any(2) === 0 };
  }

  #put(): Fields {
    const [ignore_value, ignore_lease] = [this.#any(4) === 0, this.#any(4) === 0];
    const [value, lease] = [ignore_value ? '' : 'v', ignore_lease ? 0n : this.#of(LEASES)];
    return { key: this.#of(KEYS), value: bytes(value), lease, prev_kv: this.#any(2) === 0, ignore_value, ignore_lease };
  }

  #txn(depth: number): Fields {
    const operations = (): readonly Fields[] =>
      Array.from({ length: this.#any(4) }, () => {
        const kind = this.#any(depth > 0 ? 5 : 4);
        if (kind === 0) return { request_put: this.#put() };
        if (kind === 1) return { request_delete_range: this.#range() };
        if (kind === 2) return { request_range: { ...this.#range(), revision: this.#of(INTEGERS) } };
        return kind === 3 ? {} : { request_txn: this.#txn(depth - 1) };
      });
    const { key, range_end } = this.#range();
    const operand = this.#of<Fields>([{ version: this.#of(INTEGERS) }, { lease: 7 }, { value: bytes('v') }]);
    const compare = { key, range_end, result: this.#any(5), target: this.#any(6), ...operand };
    return { compare: this.#any(2) === 0 ? [compare] : [], success: operations(), failure: operations() };
  }
}

test.each([1, 2, 3, 4])(
  'every request has an outcome, and the resulting store can be opened: seed %i',
  async (seed) => {
    const requests = new Requests(seed);
    const clock = new SimulatedClock();
    const table = new MemoryTable();
    const open = async (): Promise<AppliedState> =>
      await AppliedState.load(
        await RecordBackend.open(table.open(), { ...UNBATCHED, onFailure: (error) => expect.fail(String(error)) }),
        clock,
      );
    let index = 0;
    const kinds = new Set<string>();
    for (let life = 0; life < 10; life++) {
      const state = await open();
      expect(state.backend.applied.index).toBe(index);
      for (let i = 0; i < 500; i++) {
        const { kind, request } = requests.next();
        const decoded = machineRequest(kind, request);
        const applied = state.machine.apply(decoded, requests.author(state.machine.auth.revision), ++index);
        if (!applied.ok) continue;
        kinds.add(kind);
        if (applied.result.kind === 'compaction') while (!applied.result.job.step(100));
      }
      state.backend.commit({ index, term: 1 });
      await state.backend.close();
    }
    expect(kinds.size).toBeGreaterThan(13);
  },
);
