/**
 * Reads the command line, the environment and perhaps a file. The result is a configuration, or output and an exit
 * code:
 *
 *     serve    the configuration, and notes for the log
 *     exit 0   --help, --version
 *     exit 2   the command line is invalid: an unknown flag, a value of the wrong type. Usage on stderr.
 *     exit 1   the values contradict each other, or a variable or the file is invalid. An error in the log.
 *
 * It does nothing but read the file through `readFile`.
 */

import { messageOf } from '../base/index.ts';
import { readCommandLine } from './flags/command-line.ts';
import { readConfigFile } from './flags/config-file.ts';
import { type Environment, readEnvironment, unquoted } from './flags/environment.ts';
import { ConfigError, type Note } from './flags/flag.ts';
import { variableOf } from './flags/flag-table.ts';
import { helpText, type Runtime, USAGE, versionText } from './flags/help.ts';
import { Settings } from './flags/settings.ts';
import { configOf, type ServerConfig } from './server-config.ts';

export type Parsed =
  | { readonly kind: 'serve'; readonly config: ServerConfig; readonly notes: readonly Note[] }
  | {
      readonly kind: 'exit';
      readonly code: 0 | 1 | 2;
      readonly stdout: string;
      readonly stderr: string;
      readonly notes: readonly Note[];
    };

/** Commands that only etcd has, and what to do instead. */
const ETCD_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['gateway', ": etcd's own gateway works with watchraft, too"],
  ['grpc-proxy', ": 'watchraft replica' answers in front of a cluster"],
  ['version', ': --version is'],
  ['help', ': --help is'],
]);

function strayHint(word: string): string {
  // Word processors turn two hyphens into a dash.
  if (/^\p{Pd}+[\w-]/u.test(word) && !word.startsWith('-')) return ": write its dashes as '-'";
  if (/^(?:true|false)$/i.test(word)) return `: a switch takes its value after '=', as in --auto-tls=${word}`;
  if (/\.(ya?ml|json)$/i.test(word)) return ': --config-file takes the path of a configuration file';
  return ETCD_COMMANDS.get(word) ?? '';
}

/** `argv` is without the program. `readFile` throws if there is no such file. */
export function parse(
  argv: readonly string[],
  environment: Environment,
  readFile: (path: string) => string,
  runtime: Runtime,
): Parsed {
  const settings = new Settings();
  const line = readCommandLine(argv, settings);
  switch (line.kind) {
    case 'help':
      return { kind: 'exit', code: 0, stdout: `${USAGE}${helpText()}`, stderr: '', notes: [] };
    case 'unreadable':
      return { kind: 'exit', code: 2, stdout: '', stderr: `${line.problem}\n${USAGE}`, notes: [] };
    case 'stray':
      return rejected(`'${line.word}' is not a valid flag${strayHint(line.word)}`, []);
    case 'read':
      break;
    default:
      return line satisfies never;
  }
  if (settings.boolean('version')) {
    return { kind: 'exit', code: 0, stdout: versionText(runtime), stderr: '', notes: [] };
  }
  const notes: Note[] = [];
  try {
    const path = settings.text('config-file') || unquoted(environment[variableOf('config-file')] ?? '');
    const sources = path === '' ? fromFlags(settings, environment, notes) : fromFile(path, readFile, notes);
    const { config, notes: more } = path === '' ? configured(sources) : naming(path, () => configured(sources));
    return { kind: 'serve', config, notes: [...notes, ...more] };
  } catch (error) {
    if (error instanceof ConfigError) return rejected(error.message, notes);
    throw error;
  }
}

/** Adds the path of the file to the message of a ConfigError. */
function naming<T>(path: string, make: () => T): T {
  try {
    return make();
  } catch (error) {
    if (error instanceof ConfigError) throw new ConfigError(`${path}: ${error.message}`, { cause: error });
    throw error;
  }
}

function rejected(problem: string, notes: readonly Note[]): Parsed {
  const error: Note = {
    level: 'error',
    message: 'failed to verify flags',
    fields: { error: `${problem}. See 'watchraft --help'.` },
  };
  return { kind: 'exit', code: 1, stdout: '', stderr: '', notes: [...notes, error] };
}

function fromFlags(settings: Settings, environment: Environment, notes: Note[]): Settings {
  notes.push(...readEnvironment(environment, settings));
  return settings;
}

function fromFile(path: string, readFile: (path: string) => string, notes: Note[]): Settings {
  const message =
    'loading server configuration from a file: all other flags and environment variables are ignored if provided';
  notes.push({ level: 'warn', message, fields: { path } });
  let text: string;
  try {
    text = readFile(path);
  } catch (error) {
    throw new ConfigError(`cannot read the config file: ${messageOf(error)}`, {
      cause: error,
    });
  }
  const settings = new Settings();
  notes.push(...readConfigFile(path, text, settings));
  return settings;
}

/** The configuration, and notes for the log. Throws ConfigError. */
export function configured(settings: Settings): { readonly config: ServerConfig; readonly notes: readonly Note[] } {
  const { config, notes } = configOf(settings);
  return { config, notes: [...notes, ...withoutEffect(settings)] };
}

/** One note for all flags that are set and have no effect. Throws ConfigError for a flag that is rejected. */
function withoutEffect(settings: Settings): Note[] {
  const changed = settings.changed();
  for (const { name, use, reason } of changed) {
    if (use === 'rejected') throw new ConfigError(`--${name} cannot be had: ${reason}`);
  }
  const idle = changed.filter(({ use }) => use === 'idle');
  if (idle.length === 0) return [];
  const fields = Object.fromEntries(idle.map(({ name, reason }) => [`--${name}`, reason]));
  return [{ level: 'warn', message: 'flags that have no effect', fields }];
}
