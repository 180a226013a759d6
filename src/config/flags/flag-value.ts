/** Converts text to values by Go's rules (numbers in any base, durations with units), and as people write them. */

import { parseDuration } from '../../base/index.ts';
import type { Flag, FlagForm, FlagType } from './flag.ts';
import { type MemberUrl, parseUrls, ValueError } from './url.ts';

export type FlagValue = string | boolean | number | readonly string[] | readonly MemberUrl[];

/** In any case. Go's, and YAML's until 2009, which are still common. */
const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...['1', 't', 'true', 'y', 'yes', 'on', 'enabled'].map((text) => [text, true] as const),
  ...['0', 'f', 'false', 'n', 'no', 'off', 'disabled'].map((text) => [text, false] as const),
]);

export const booleanOf = (text: string): boolean | undefined => BOOLEANS.get(text.toLowerCase());

/** The lowest and the highest value. */
const LIMITS = {
  integer: [-(2n ** 63n), 2n ** 63n - 1n],
  unsigned: [0n, 2n ** 64n - 1n],
  unsigned32: [0n, 2n ** 32n - 1n],
} as const;

/** The value of `text` for `flag`. Durations are in milliseconds. Throws ValueError. */
export function parseValue(flag: Pick<Flag, 'type' | 'choices' | 'form'>, text: string): FlagValue {
  if (flag.choices !== undefined) {
    const chosen = flag.choices.find((choice) => choice === text.toLowerCase());
    if (chosen === undefined) throw new ValueError(`invalid value: ${flag.choices.join(' or ')} is wanted`);
    return chosen;
  }
  switch (flag.type) {
    case 'string':
      return text;
    case 'list':
      return text === '' ? [] : text.split(',').map((part) => part.trim());
    case 'urls':
      return parseUrls(text);
    case 'boolean':
      return known(booleanOf(text), 'true or false');
    case 'duration':
      return known(durationOf(text), 'a duration such as 100ms or 1h30m');
    case 'integer':
    case 'unsigned':
    case 'unsigned32':
      return parseInteger(flag.type, plainNumber(flag.form, text));
    default:
      return flag.type satisfies never;
  }
}

/** Splits 'name:password'. Undefined if there is no colon. */
export function splitUser(user: string): { readonly name: string; readonly password: string } | undefined {
  const colon = user.indexOf(':');
  return colon < 0 ? undefined : { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

function known<T>(value: T | undefined, wanted: string): T {
  if (value === undefined) throw new ValueError(`parse error: ${wanted} is wanted`);
  return value;
}

const INTEGER = /^(?<sign>[+-]?)(?!0[xXbBoO]_*$)(?<digits>0[xX][0-9a-fA-F_]+|0[bB][01_]+|0[oO]?[0-7_]*|[1-9][0-9_]*)$/;

/** What amounts with a unit count, by the form of the flag. */
const COUNTS: Partial<Record<FlagForm, (text: string) => number | undefined>> = {
  milliseconds: durationOf,
  seconds: (text) => {
    const ms = durationOf(text);
    return ms === undefined ? undefined : ms / 1000;
  },
  bytes: bytesOf,
};

/** An amount with a unit, or a number with an exponent, as a plain number. Other texts stay as they are. */
function plainNumber(form: FlagForm | undefined, text: string): string {
  const count = wholeNumber(text) ?? (form && COUNTS[form]?.(text));
  return Number.isSafeInteger(count) ? String(count) : text;
}

/** Numbers above 2^53 become 2^53 - 1. No limit here is high enough for it to matter. */
function parseInteger(type: keyof typeof LIMITS & FlagType, text: string): number {
  const groups = INTEGER.exec(text)?.groups;
  const { sign = '', digits = '' } = groups ?? {};
  if (groups === undefined || (type !== 'integer' && sign !== '')) {
    throw new ValueError(`parse error: a whole number is wanted${sizeHint(text)}`);
  }
  const plain = digits.replaceAll('_', '').replace(/^0(?=[0-7])/, '0o');
  const magnitude = BigInt(plain);
  const value = sign === '-' ? -magnitude : magnitude;
  const [lowest, highest] = LIMITS[type];
  if (value < lowest || value > highest) throw new ValueError('value out of range');
  const bounded = Math.min(Number(magnitude), Number.MAX_SAFE_INTEGER);
  return sign === '-' ? 0 - bounded : bounded;
}

const WORDS: readonly (readonly [word: RegExp, unit: string])[] = [
  [/sec(?:ond)?s?/g, 's'],
  [/min(?:ute)?s?/g, 'm'],
  [/h(?:ou)?rs?/g, 'h'],
];
const DAYS = /^(?<days>\d+(?:\.\d+)?)d(?:ays?)?$/;

/**
 * Amounts as people write them, where etcd takes only a plain number or Go's form of a duration:
 *
 *     durationOf('5 min')           300000
 *     bytesOf('8GiB')               8589934592
 *     wholeNumber('8.589935e+09')   8589935000      Helm writes large numbers so
 *
 * These functions return undefined for text that is not an amount. Durations are in milliseconds.
 */
export function durationOf(text: string): number | undefined {
  const plain = text.replaceAll(' ', '');
  const { days } = DAYS.exec(plain)?.groups ?? {};
  const short = WORDS.reduce((sofar, [word, unit]) => sofar.replaceAll(word, unit), plain);
  return parseDuration(text) ?? parseDuration(days === undefined ? short : `${24 * Number(days)}h`);
}

const SIZE = /^(?<amount>\d+(?:\.\d+)?) ?(?<unit>[kmgt])(?<binary>i?)b?$/i;
const UNITS = 'kmgt';

/** 'GB' is not accepted, because it may mean 1000^3 or 1024^3. */
export function bytesOf(text: string): number | undefined {
  const { amount, unit = '', binary } = SIZE.exec(text)?.groups ?? {};
  return binary ? Math.floor(Number(amount) * 1024 ** (UNITS.indexOf(unit.toLowerCase()) + 1)) : undefined;
}

/** What to write instead of 8GB. */
export function sizeHint(text: string): string {
  const { amount, unit = '' } = SIZE.exec(text)?.groups ?? {};
  if (amount === undefined) return '';
  const power = UNITS.indexOf(unit.toLowerCase()) + 1;
  return `: write ${amount}${unit.toUpperCase()}iB, or ${Number(amount) * 1000 ** power}`;
}

/** A whole number with a decimal point or an exponent. */
export function wholeNumber(text: string): number | undefined {
  const number = /^(?:0|[1-9]\d*)(?:\.\d+)?(?:e\+?\d+)?$/i.test(text) ? Number(text) : Number.NaN;
  return Number.isSafeInteger(number) ? number : undefined;
}
