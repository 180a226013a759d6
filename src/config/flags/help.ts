/** The texts of --help and --version. */

import { SERVER_VERSION } from '../../base/index.ts';
import { SECTIONS } from './flag-table.ts';

export const USAGE = `Usage:

  watchraft [flags]
    Start a server.

  watchraft replica --upstream <urls> [flags]
    Start a replica in front of a cluster of etcd or watchraft.

  watchraft snapshot status <file>
  watchraft snapshot restore <file> [flags]
    Show what a saved snapshot has; make a member's data from it.

  watchraft archive --upstream <urls> --to <archive> [flags]
  watchraft archive status <archive>
    Back up a cluster continuously; 'snapshot restore' restores any point.

  watchraft revert --prefix <prefix> --to-revision <n> [flags]
    Put the keys of one prefix back to an earlier point.

  watchraft usage [<snapshot file>] [flags]
  watchraft top [flags]
    Show which prefixes fill the store; show which clients load a server.

  watchraft --version
    Show the version.

  watchraft -h | --help
    Show all flags.

  watchraft --config-file <path>
    Take the configuration from a file. Other flags and variables are ignored.
`;

const HELP_COLUMN = 4;

/** All flags with their defaults, by section. Flags without effect are marked. */
export function helpText(): string {
  const sections = SECTIONS.map(({ title, flags }) => {
    const indent = ' '.repeat(HELP_COLUMN);
    const lines = flags.map(({ name, initial, help, reason }) => {
      const effect = reason === undefined ? '' : `${indent}No effect: ${reason}.\n`;
      return `  --${name} '${initial}'\n${indent}${help}\n${effect}`;
    });
    return `\n${title}:\n${lines.join('')}`;
  });
  return sections.join('');
}

export interface Runtime {
  /** Node's version, 'v20.20.2'. */
  readonly node: string;
  readonly platform: string;
  readonly architecture: string;
  /** The package's version. */
  readonly version: string;
  readonly commit: string | undefined;
}

/** Scripts know the first line and the field names from etcd. 'Go Version' has the runtime, which is Node here. */
export function versionText(runtime: Runtime): string {
  return [
    `etcd Version: ${SERVER_VERSION}`,
    `Git SHA: ${runtime.commit ?? 'Not provided'}`,
    `Go Version: node ${runtime.node}`,
    `Go OS/Arch: ${runtime.platform}/${runtime.architecture === 'x64' ? 'amd64' : runtime.architecture}`,
    `watchraft Version: ${runtime.version}`,
    '',
  ].join('\n');
}
