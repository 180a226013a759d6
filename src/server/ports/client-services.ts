/** The services of one member on its client port. */

import { randomInt } from 'node:crypto';
import { type Failpoints, InvariantError } from '../../base/index.ts';
import type { MemberReports, Node } from '../../node/index.ts';
import type { AuditFile } from '../../ops/index.ts';
import {
  Callers,
  callsAsMethods,
  type JwtTokens,
  memberConsoleCalls,
  memberWatchAccess,
  Passwords,
  ServingState,
  services,
  watchMethod,
} from '../../rpc/index.ts';
import type { ClientPort } from '../../wire/index.ts';
import type { MemberMetrics } from '../metrics/member-metrics.ts';
import { clientActivity } from './client-activity.ts';
import { openClientPort, siteOf } from './client-port.ts';
import type { PortContext } from './member-tls.ts';

export interface ClientServicesOptions extends PortContext {
  /** Undefined: tokens are simple. */
  readonly jwt: JwtTokens | undefined;
  readonly node: Node;
  readonly reports: MemberReports;
  readonly metrics: MemberMetrics;
  readonly failpoints: Failpoints | undefined;
  readonly auditFile: AuditFile | undefined;
}

/** Rejects if it cannot listen at one of the addresses; then none is open. */
export async function serveClients(options: ClientServicesOptions): Promise<Pick<ClientPort, 'close'>> {
  const { config, clock, logger, node, metrics, failpoints, jwt } = options;
  const serving = new ServingState(true);
  const callers = new Callers({ member: node, clock, jwt, usesCertificates: config.usesCertificates });
  const passwords = new Passwords(config.auth.bcryptCost);
  const watch = watchMethod({
    watchable: node.watchable,
    clock,
    header: node,
    requestBytesMax: config.requestBytesMax,
    progressIntervalMs: config.watchProgressMs,
    prng: { next: () => randomInt(2 ** 32) },
    observe: metrics.watchResponsesSent,
    access: memberWatchAccess(node, callers),
    failpoints,
  });
  const api = services({
    member: node,
    clock,
    electionMs: config.electionMs,
    requestBytesMax: config.requestBytesMax,
    txnOpsMax: config.txnOperationsMax,
    serving,
    callers,
    passwords,
    jwt,
    watch,
    called: metrics.metrics.clientRequest,
    promoted: metrics.metrics.promoted,
    failpoints,
    watchable: node.watchable,
  });
  const { accounting, audit, around } = clientActivity({ ...options, userOf: callers.nameOf });
  node.onLeaseEnded = audit && ((lease) => audit.leaseEnded(lease));
  const own = memberConsoleCalls({
    accounting,
    store: () => node.store,
    clock,
    member: node,
    reports: options.reports,
    watchable: node.watchable,
    callers,
    methods: api,
    isReadOnly: config.console === 'read-only',
  });
  const jsonHandlers = audit?.consoleCalls(own) ?? own;
  const calls = {
    methods: new Map([...around(api), ...callsAsMethods(callers, jsonHandlers, config.console !== 'off')]),
    observer: metrics.callObserver,
    onError: (method: string, error: unknown) => {
      logger.error('answering a call failed', { method, error });
      // An invariant is broken: the member must stop before it serves another request.
      if (error instanceof InvariantError) node.failed(error);
    },
  };
  const site = siteOf({ config, clock, logger, callers, jsonHandlers });
  const port = await openClientPort({ ...options, calls, site }).catch(async (error: unknown) => {
    await passwords.close();
    throw error;
  });
  return {
    close: async (graceMs) => {
      serving.set(false);
      await passwords.close();
      await port.close(graceMs);
    },
  };
}
