/** Environment variables for flags: ETCD_NAME for --name. A flag on the command line has precedence. */

import { readFileSync } from 'node:fs';
import { encodingOf } from '../../base/index.ts';
import { ConfigError, type Note } from './flag.ts';
import { FLAGS, meantBy, variableOf } from './flag-table.ts';
import { type Settings, successorOf } from './settings.ts';
import { ValueError } from './url.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

const PREFIX = 'ETCD_';

/** Known variables without a flag. */
const OTHERS = new Set(['ETCD_UNSUPPORTED_ARCH']);

/** Flags that are commands. Images set ETCD_VERSION to the version that they contain. */
const NOT_FROM_HERE = new Set(['version']);

/** Values are not logged, because some are passwords. Throws ConfigError. */
export function readEnvironment(environment: Environment, settings: Settings): Note[] {
  const notes: Note[] = [];
  const known = new Set(OTHERS);
  for (const flag of FLAGS.values()) {
    if (NOT_FROM_HERE.has(flag.name)) continue;
    const variable = variableOf(flag.name);
    known.add(variable);
    const text = unquoted(environment[variable] ?? '');
    if (text === '') continue;
    const fields = { 'variable-name': variable };
    if (settings.isSet(successorOf(flag).name)) {
      const message = 'recognized environment variable, but unused: shadowed by corresponding flag';
      notes.push({ level: 'warn', message, fields });
      continue;
    }
    try {
      settings.set(flag, text, 'environment');
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new ConfigError(`invalid value "${text}" for ${variable}: ${error.message}`, { cause: error });
    }
    notes.push({ level: 'info', message: 'recognized and used environment variable', fields });
  }
  for (const variable of Object.keys(environment).sort()) {
    if (!variable.startsWith(PREFIX) || known.has(variable)) continue;
    const meant = meantBy(variable.slice(PREFIX.length).toLowerCase().replaceAll('_', '-'));
    const hint = meant === undefined || NOT_FROM_HERE.has(meant.name) ? {} : { 'did-you-mean': variableOf(meant.name) };
    const fields = { 'variable-name': variable, ...hint };
    notes.push({ level: 'warn', message: 'unrecognized environment variable', fields });
  }
  return notes;
}

/** What a command reads beside its arguments. */
export interface ConfigSources {
  readonly environment: Environment;
  readonly readFile: (path: string) => string;
}

const QUOTED = /^(?:(["']).*\1|[“”„«].*[“”»]|[‘’‚].*[‘’])$/s;

/**
 * Text as people paste and save it. Docker's env files and the arguments in manifests are taken literally, so quotes
 * around a value and the CR of a Windows line end become part of it. Word processors make quotes typographic.
 *
 * `given` without the quotes around it. No flag's value begins and ends with quotes.
 */
export function unquoted(given: string): string {
  const text = given.trim();
  return text.length > 1 && QUOTED.test(text) ? text.slice(1, -1) : text;
}

/** Reads a text file in the encoding that it was saved in. Throws if it cannot be read. */
export function readText(path: string | URL): string {
  const bytes = readFileSync(path);
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}
