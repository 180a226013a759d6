/**
 * The settings before they become a configuration: for each flag its value and its source, or its default. The command
 * line has precedence over the environment. A configuration file is used alone.
 */

import type { FlagFile } from '../../tls/index.ts';
import type { Flag } from './flag.ts';
import { FLAGS } from './flag-table.ts';
import { type FlagValue, parseValue } from './flag-value.ts';
import type { MemberUrl } from './url.ts';

export type SettingSource = 'flag' | 'environment' | 'file';

export class Settings {
  readonly #values = new Map<string, { readonly value: FlagValue; readonly source: SettingSource }>();

  /** Throws ValueError if `text` is invalid for the flag. */
  set(flag: Flag, text: string, source: SettingSource): void {
    const today = successorOf(flag);
    this.#values.set(today.name, { value: parseValue(today, text), source });
  }

  /** Where the flag was set; undefined if it was not. */
  source(name: string): SettingSource | undefined {
    return this.#values.get(name)?.source;
  }

  isSet(name: string): boolean {
    return this.#values.has(name);
  }

  /** The flags whose values differ from their defaults. */
  changed(): Flag[] {
    return [...this.#values].map(([name]) => flagNamed(name)).filter((flag) => this.#isChanged(flag));
  }

  text(name: string): string {
    return this.#value(name, (value) => typeof value === 'string');
  }

  boolean(name: string): boolean {
    return this.#value(name, (value) => typeof value === 'boolean');
  }

  /** Durations are in milliseconds. */
  number(name: string): number {
    return this.#value(name, (value) => typeof value === 'number');
  }

  list(name: string): readonly string[] {
    return this.#value(name, (value): value is readonly string[] => Array.isArray(value) && value.every(isText));
  }

  /** A list without empty entries: 'a,' is one name. */
  names(name: string): readonly string[] {
    return this.list(name).filter((entry) => entry !== '');
  }

  /** A path with its flag; undefined if it is empty. */
  file(flag: string): FlagFile | undefined {
    const path = this.text(flag);
    return path === '' ? undefined : { flag, path };
  }

  urls(name: string): readonly MemberUrl[] {
    return this.#value(name, (value): value is readonly MemberUrl[] => Array.isArray(value) && !value.some(isText));
  }

  #isChanged(flag: Flag): boolean {
    const value = this.#values.get(flag.name)?.value;
    return value !== '' && JSON.stringify(value) !== JSON.stringify(parseValue(flag, flag.initial));
  }

  #value<T extends FlagValue>(name: string, is: (value: FlagValue) => value is T): T {
    const flag = flagNamed(name);
    const value = this.#values.get(name)?.value ?? parseValue(flag, flag.initial);
    if (!is(value)) throw new TypeError(`--${name} is of another type: ${flag.type}`);
    return value;
  }
}

/** The flag that has replaced an older one, or the flag itself. */
export const successorOf = (flag: Flag): Flag => (flag.successor === undefined ? flag : flagNamed(flag.successor));

function flagNamed(name: string): Flag {
  const flag = FLAGS.get(name);
  if (flag === undefined) throw new TypeError(`no such flag: ${name}`);
  return flag;
}

const isText = (value: unknown): value is string => typeof value === 'string';
