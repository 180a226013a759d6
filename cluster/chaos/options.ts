/** The command line of the chaos run. */

import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { commandOf, minutesOf, wholeNumber } from '../process/index.ts';

export interface ChaosOptions {
  /** The arguments as given. */
  readonly args: readonly string[];
  readonly seed: number;
  readonly minutes: number;
  readonly server: readonly [string, ...string[]];
  /** Whether watchers send progress requests. */
  readonly progress: boolean;
  /** Mutual TLS on both ports of every member. */
  readonly secure: boolean;
  /** Whether the run uses the members' failpoints, too. */
  readonly failpoints: boolean;
  /** Whether members lose disks and rejoin by themselves. */
  readonly repair: boolean;
  /** Operations a second. */
  readonly rate: number;
  readonly size: number;
  /** The number of replicas in front of the members. Clients use them, too. */
  readonly replicas: number;
  readonly firstPort: number;
  readonly reportFile: string;
}

/** Limits a run, because its record is in memory: 60 MB of operations, and about as much of history. */
const OPERATIONS_MAX = 400_000;

export const USAGE = `npm run chaos -- [flags]

  Starts three members and clients that write, read and watch. Meanwhile it kills, pauses, cuts off and slows members.
  Then it checks that no acknowledged write is lost, that every key is a linearizable register, that every watcher
  received all its events, and that leases end, but never too early.
  Exits with 0 if every check passed.

  --seed N          draws the faults and their times (1)
  --minutes M       duration, also as a fraction (3)
  --server COMMAND  the server, any with etcd's flags, started directly (node dist/cli/main.js)
  --rate N          operations a second that are tried (300)
  --members N       3 or more (3)
  --replicas N      replicas in front of them, every other with --prefix, killed now and then (0; not with --tls)
  --port N          ports from N on, two a member (24700)
  --without-progress  watchers send no progress requests (etcd before 3.4.25 responds too early)
  --tls             mutual TLS on both ports of every member
  --failpoints      also crash and delay members at their failpoints (the server needs gofail's)
  --repair          members run with --auto-rejoin and lose disks; no operator changes the membership
  --report FILE     the report's file, in addition to standard output (chaos.md)
`;

/** Throws a TypeError that says what is wrong with the arguments. Undefined if help was requested. */
export function parseOptions(args: readonly string[]): ChaosOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: 'string', default: '1' },
      minutes: { type: 'string', default: '3' },
      server: { type: 'string' },
      rate: { type: 'string', default: '300' },
      members: { type: 'string', default: '3' },
      replicas: { type: 'string', default: '0' },
      port: { type: 'string', default: '24700' },
      report: { type: 'string', default: 'chaos.md' },
      'without-progress': { type: 'boolean', default: false },
      tls: { type: 'boolean', default: false },
      failpoints: { type: 'boolean', default: false },
      repair: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help === true) return undefined;
  const minutes = minutesOf(values.minutes, 60);
  const rate = wholeNumber('--rate', values.rate, 0, 10_000);
  const rateMax = Math.floor(OPERATIONS_MAX / (minutes * 60));
  if (rate > rateMax) throw new TypeError(`--rate: in ${minutes} minutes at most ${rateMax} a second can be recorded`);
  if (values.tls && values.replicas !== '0') throw new TypeError('--replicas: not with --tls');
  return {
    args,
    seed: wholeNumber('--seed', values.seed),
    minutes,
    server: commandOf(values.server),
    progress: !values['without-progress'],
    secure: values.tls,
    failpoints: values.failpoints,
    repair: values.repair,
    rate,
    size: wholeNumber('--members', values.members, values.repair ? 3 : 1, 6),
    replicas: wholeNumber('--replicas', values.replicas, 0, 6),
    firstPort: wholeNumber('--port', values.port, 1, 65_000),
    reportFile: resolve(values.report),
  };
}
