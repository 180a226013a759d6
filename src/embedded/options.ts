/**
 * Turns options into flags, and flags into the configuration of a member. An option has the name of its flag in camel
 * case:
 *
 *     { maxTxnOps: 500, autoCompactionRetention: '1h' }      --max-txn-ops=500 --auto-compaction-retention=1h
 */

import { closest, messageOf } from '../base/index.ts';
import { ConfigError, configured, FLAGS, type Flag, type Note, type ServerConfig, Settings } from '../config/index.ts';
import type { FlagOptions } from './server-options.ts';

/** Flags that have no meaning for an embedded server. */
const NOT_HERE: ReadonlySet<string> = new Set(['version', 'config-file']);

/** 'max-txn-ops' -> 'maxTxnOps' */
export const optionOf = (flag: string): string => flag.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());

const FLAG_OF: ReadonlyMap<string, Flag> = new Map(
  [...FLAGS.values()]
    .filter(({ name, successor }) => successor === undefined && !NOT_HERE.has(name))
    .map((flag) => [optionOf(flag.name), flag]),
);

/** Throws a TypeError that names the option if the option does not exist, or if its value is wrong. */
export function configOfOptions(options: FlagOptions): {
  readonly config: ServerConfig;
  readonly notes: readonly Note[];
} {
  const settings = new Settings();
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    const flag = FLAG_OF.get(name);
    if (flag === undefined) {
      const meant = closest(name, FLAG_OF.keys());
      throw new TypeError(`there is no option ${name}${meant === undefined ? '' : `: did you mean ${meant}?`}`);
    }
    try {
      settings.set(flag, textOf(flag, value), 'flag');
    } catch (error) {
      throw wrongOption(name, value, error);
    }
  }
  try {
    return configured(settings);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new TypeError(error.message, { cause: error });
  }
}

/** `cause` is the reason, or an error that has it. */
export function wrongOption(name: string, value: unknown, cause: unknown): TypeError {
  const reason = messageOf(cause);
  const shown = typeof value === 'bigint' ? `${value}n` : JSON.stringify(value);
  return new TypeError(`the option ${name} cannot be ${shown}: ${reason}`, { cause });
}

/** The value as text for the command line. */
function textOf({ type }: Flag, value: unknown): string {
  if (Array.isArray(value)) return value.map(String).join();
  if (typeof value === 'number') return type === 'duration' ? `${value}ms` : String(value);
  if (typeof value === 'string' || typeof value === 'boolean') return String(value);
  throw new TypeError(`it is ${value === null ? 'null' : `of type ${typeof value}`}`);
}
