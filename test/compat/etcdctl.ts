/**
 * Debian's etcdctl 3.4, unchanged, and what it says of a server. Left out are ids, terms, versions, sizes, log indexes,
 * times and ports, which no two servers share.
 */

import { runProgram } from '../support/run-program.ts';
import { LONG_COMMAND_TIMEOUT } from '../support/tools.ts';
import type { Command } from './etcdctl-chapters.ts';

/** Texts that differ between any two servers. */
const STRANGERS: readonly (readonly [RegExp, string])[] = [
  [/"(dbSize|dbSizeInUse|raftIndex|raftAppliedIndex|raftTerm|raft_term|dbSizeQuota)":\d+,?/g, ''],
  [/"(storageVersion|version)":"[\d.]+",?/g, ''],
  [/^"(RaftTerm|DBSize|RaftIndex|RaftAppliedIndex)" : .*\n/gm, ''],
  [/^"Version" : ".*"\n/gm, ''],
  [/\b\d{15,20}\b/g, '<id>'],
  [/\b[0-9a-f]{13,16}\b/g, '<id>'],
  [/127\.0\.0\.1:\d+/g, '<address>'],
  // The remaining time of a lease, which may pass between two requests.
  [/remaining\(\d+s\)/g, 'remaining(some)'],
  [/"ttl":\d+/g, '"ttl":some'],
  [/^"TTL" : \d+$/gm, '"TTL" : some'],
  [/took(["\s:=]+)[\d.]+[µnm]?s/g, 'took'],
  [/^"(DBSizeInUse|StorageVersion)" : .*\n/gm, ''],
  // endpoint status: version, storage version, size, in use, share that is not; term, index, applied index.
  [
    /\d+\.\d+\.\d+(,| +[|│]) +(\d+\.\d+\.\d+(,| +[|│]) +)?[\d.]+ [kM]?B((,| +[|│]) +[\d.]+ [kM]?B(,| +[|│]) +\d+%)?/g,
    '<version, size>',
  ],
  [/(true|false)(,| +[|│]) +\d+(,| +[|│]) +\d+(,| +[|│]) +\d+(?=,| +[|│])/g, '$1 <term, index, applied>'],
  // The columns of a table are as wide as what is in them.
  [/ {2,}/g, ' '],
  [/[-─]{3,}/g, '---'],
];

function recognisable(text: string): string {
  return STRANGERS.reduce((rest, [pattern, by]) => rest.replace(pattern, by), text);
}

/** The messages of etcdctl itself. The log lines of its library have times and addresses. */
const errorsOf = (stderr: string): string =>
  stderr
    .split('\n')
    .filter((line) => /^Error|healthy/.test(line))
    .join('\n');

/** Runs commands on a server, each through the next of its endpoints. */
export class Etcdctl {
  readonly #endpoints: readonly string[];
  readonly #env: Readonly<Record<string, string>>;
  #calls = 0;
  /** The lease that was granted last. */
  #lease = '0';

  /** `env`: further settings, as etcdctl reads them from its environment. */
  constructor(endpoints: readonly string[], env: Readonly<Record<string, string>> = {}) {
    this.#endpoints = endpoints;
    this.#env = env;
  }

  async run(command: Command): Promise<object> {
    const { lines } = command;
    const line = command.line.replaceAll('LEASE', this.#lease);
    const result = await runProgram('etcdctl', [LONG_COMMAND_TIMEOUT, ...line.split(' ')], {
      env: { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: this.#nextEndpoint(), ...this.#env },
      ...(command.stdin === undefined ? {} : { stdin: command.stdin }),
      ...(lines === undefined ? {} : { until: (stdout: string) => stdout.split('\n').length > lines }),
    });
    this.#lease = /^lease ([0-9a-f]+) granted/.exec(result.stdout)?.[1] ?? this.#lease;
    // Lines after the expected ones depend on when the program was ended, and so do its errors.
    const shown = recognisable(result.stdout.split('\n').slice(0, lines).join('\n'));
    return {
      stdout: command.inAnyOrder === true ? shown.split('\n').sort() : shown,
      ...(lines === undefined ? { code: result.code, stderr: recognisable(errorsOf(result.stderr)) } : {}),
    };
  }

  #nextEndpoint(): string {
    return this.#endpoints[this.#calls++ % this.#endpoints.length] ?? '';
  }
}

export interface Difference {
  readonly command: string;
  readonly expected: object;
  readonly actual: object;
}

/** Runs the commands on both, and reports where they differ. */
export async function differences(
  commands: readonly Command[],
  reference: Etcdctl,
  other: Etcdctl,
): Promise<Difference[]> {
  const found: Difference[] = [];
  for (const command of commands) {
    const [expected, actual] = await Promise.all([reference.run(command), other.run(command)]);
    if (JSON.stringify(expected) !== JSON.stringify(actual)) found.push({ command: command.line, expected, actual });
  }
  return found;
}
