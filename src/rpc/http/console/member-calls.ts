/**
 * The console's own calls on a member. Replicas forward them for their own visitors, so each is also a gRPC method,
 * with JSON in its messages.
 *
 *     POST /console/api/cluster   {}       =    /watchraft.Console/cluster   {}
 */

import type { Caller } from '../../../auth/index.ts';
import type { Clock } from '../../../base/index.ts';
import type { Store } from '../../../mvcc/index.ts';
import type { Member, MemberReports } from '../../../node/index.ts';
import { WATCH_LATENCY_BOUNDS_MS, type WatchableStore } from '../../../watch/index.ts';
import type { Method, Methods } from '../../../wire/index.ts';
import type { Accounting } from '../../activity/accounting.ts';
import type { Callers } from '../../auth/callers.ts';
import { firstKeysIn, prefixOf, rangeOfPrefix, requestedChildren } from './children.ts';
import { clusterAsSeen } from './cluster.ts';
import { fieldsIn, type JsonFields, type JsonHandler } from './json-call.ts';
import { leasesSeenBy } from './leases.ts';
import { UsageWalks } from './usage.ts';

export interface MemberConsoleOptions {
  readonly clock: Clock;
  readonly member: Member;
  readonly reports: MemberReports;
  readonly watchable: WatchableStore;
  readonly callers: Callers;
  readonly accounting: Accounting;
  /** A snapshot replaces the store. */
  readonly store: () => Store;
  /** The methods of the API, with their guards. */
  readonly methods: Methods;
  /** --console=read-only */
  readonly isReadOnly: boolean;
}

export const WATCHERS_MAX = 200;

export function memberConsoleCalls(options: MemberConsoleOptions): ReadonlyMap<string, JsonHandler> {
  const { accounting, callers, clock, member, store } = options;
  const walks = new UsageWalks(clock, store);
  return new Map<string, JsonHandler>([
    ['cluster', (_fields, call) => clusterAsSeen(options, callers.of(call))],
    ['watchers', (fields, call) => watchersSeenBy(options, fields, callers.of(call))],
    ['leases', (fields, call) => leasesSeenBy(options, fields, call)],
    ['children', (fields, call) => childrenSeenBy(options, fields, callers.of(call))],
    [
      'usage',
      async (fields, call) => {
        const caller = callers.of(call);
        member.auth.check(caller, 'read', rangeOfPrefix(prefixOf(fields)));
        const report = await walks.walk(fields);
        member.auth.checkUnmoved(caller);
        return report;
      },
    ],
    [
      'clients',
      (_fields, call) => {
        member.auth.checkAdmin(callers.of(call));
        return accounting.report();
      },
    ],
  ]);
}

/** For replicas and commands. */
export const methodFor = (name: string): string => `/watchraft.Console/${name}`;

/** The commands `usage` and `top` make these calls, so they are served without a console too. */
const FOR_COMMANDS: ReadonlySet<string> = new Set(['usage', 'clients']);

export function callsAsMethods(
  callers: Pick<Callers, 'identify'>,
  responses: ReadonlyMap<string, JsonHandler>,
  hasConsole: boolean,
): Methods {
  const served = [...responses].filter(([name]) => hasConsole || FOR_COMMANDS.has(name));
  return new Map(
    served.map(([name, jsonHandler]): [string, Method] => [
      methodFor(name),
      {
        kind: 'unary',
        handler: async (request, call) => {
          await callers.identify(call, false);
          return Buffer.from(JSON.stringify(await jsonHandler(fieldsIn(Buffer.from(request).toString('utf8')), call)));
        },
      },
    ]),
  );
}

/** A user who may see everything gets all watchers. Others get their own, because a range reveals keys. */
function watchersSeenBy({ member, watchable }: MemberConsoleOptions, fields: JsonFields, caller: Caller): unknown {
  member.auth.checkUser(caller);
  return watchersOf(watchable, fields, member.auth.allowsAll(caller.username) ? undefined : caller.username);
}

/** The watchers of all users, if no user is given; those of one key, if the fields have it. */
export function watchersOf(watchable: WatchableStore, { key }: JsonFields, user: string | undefined): unknown {
  const { watchers: total, slowWatchers: slow } = watchable.gauges;
  const watchers = watchable.slowest(WATCHERS_MAX, user, typeof key === 'string' ? key : undefined);
  return { seesAll: user === undefined, total, slow, delayBoundsMs: WATCH_LATENCY_BOUNDS_MS, watchers };
}

async function childrenSeenBy(
  { clock, member }: MemberConsoleOptions,
  fields: JsonFields,
  caller: Caller,
): Promise<unknown> {
  member.auth.check(caller, 'read', rangeOfPrefix(prefixOf(fields)));
  const found = await requestedChildren(firstKeysIn(member), fields, clock);
  member.auth.checkUnmoved(caller);
  return found;
}
