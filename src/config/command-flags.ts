/** Reads the command line of a subcommand that has a short, fixed list of flags. */

import { parseArgs } from 'node:util';
import { closest } from '../base/index.ts';
import { ConfigError } from './flags/note.ts';
import { unquoted } from './flags/unquoted.ts';

export interface CommandFlags<Name extends string> {
  readonly positionals: readonly string[];
  /** The last value of a flag, without quotes and spaces around it. Undefined if the flag is not given. */
  text(name: Name): string | undefined;
  /** Every value of a flag, exactly as it was given. */
  all(name: Name): readonly string[];
  isOn(name: Name): boolean;
}

/** Throws ConfigError. `switches` need no value; `-w` is short for `--write-out`, as in etcdctl. */
export function readCommandFlags<Name extends string>(
  argv: readonly string[],
  valued: readonly Name[],
  switches: readonly Name[] = [],
): CommandFlags<Name> {
  const { tokens, positionals } = parseArgs({
    args: argv.map((word) => word.replace(/^-w(?==|$)/, '--write-out')),
    options: Object.fromEntries(valued.map((name) => [name, { type: 'string' }])),
    strict: false,
    tokens: true,
  });
  const known: readonly string[] = [...valued, ...switches];
  const values = new Map<string, string[]>();
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    const { name, rawName, value, inlineValue } = token;
    if (!known.includes(name)) {
      const meant = closest(name, known);
      throw new ConfigError(`unknown flag ${rawName}${meant === undefined ? '' : ` (did you mean --${meant}?)`}`);
    }
    if (switches.some((one) => one === name)) {
      if (!/^(?:true|false)$/.test(value ?? 'true')) throw new ConfigError(`--${name} takes true or false`);
    } else if (value === undefined || (!inlineValue && value.startsWith('--'))) {
      throw new ConfigError(`flag needs an argument: --${name}`);
    }
    values.set(name, [...(values.get(name) ?? []), value ?? 'true']);
  }
  const all = (name: Name): readonly string[] => values.get(name) ?? [];
  return {
    positionals,
    all,
    text: (name) => all(name).map(unquoted).at(-1),
    isOn: (name) => all(name).at(-1) === 'true',
  };
}

/** A whole number of 1 or more. Throws ConfigError. */
export function countOf(flag: string, text: string): number {
  if (/^\d{1,15}$/.test(text) && Number(text) > 0) return Number(text);
  throw new ConfigError(`--${flag}: ${JSON.stringify(text)} is not a whole number of 1 or more`);
}
