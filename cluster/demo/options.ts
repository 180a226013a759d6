/** The command line of the demonstration. */

import { parseArgs } from 'node:util';
import { commandOf, wholeNumber } from '../process/index.ts';

export interface DemoOptions {
  readonly packagesMax: number;
  readonly watchers: number;
  readonly seed: number;
  readonly clientPort: number;
  readonly server: readonly [string, ...string[]];
}

export const USAGE = `npm run demo -- [flags]

  Loads the package index of this Debian into a server while many watchers follow, then updates and deletes packages.
  Kills the server with SIGKILL during another load, restarts it, and checks that nothing is lost.

  --packages N     the first N packages only
  --watchers N     how many watchers (1000)
  --seed N         draws the watchers (1)
  --port N         the server's client port on 127.0.0.1 (24650)
  --server COMMAND the server to run, any with etcd's flags; --data-dir, --listen-client-urls and
                   --advertise-client-urls are put after it (node dist/cli/main.js)
`;

/** Throws a TypeError that says what is wrong with the arguments. Undefined if help was requested. */
export function parseOptions(args: readonly string[]): DemoOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      packages: { type: 'string' },
      watchers: { type: 'string', default: '1000' },
      seed: { type: 'string', default: '1' },
      port: { type: 'string', default: '24650' },
      server: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help === true) return undefined;
  return {
    packagesMax:
      values.packages === undefined ? Number.MAX_SAFE_INTEGER : wholeNumber('--packages', values.packages, 1),
    watchers: wholeNumber('--watchers', values.watchers, 1),
    seed: wholeNumber('--seed', values.seed, 1),
    clientPort: wholeNumber('--port', values.port, 1, 65_000),
    server: commandOf(values.server),
  };
}
