/**
 * Amounts as people write them, where etcd takes only a plain number or Go's form of a duration:
 *
 *     durationOf('5 min')           300000
 *     bytesOf('8GiB')               8589934592
 *     wholeNumber('8.589935e+09')   8589935000      Helm writes large numbers so
 *
 * The functions return undefined for text that is not an amount.
 */

import { parseDuration } from '../../base/index.ts';

const WORDS: readonly (readonly [word: RegExp, unit: string])[] = [
  [/sec(?:ond)?s?/g, 's'],
  [/min(?:ute)?s?/g, 'm'],
  [/h(?:ou)?rs?/g, 'h'],
];
const DAYS = /^(?<days>\d+(?:\.\d+)?)d(?:ays?)?$/;

/** Milliseconds. */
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
  return binary ? Number(amount) * 1024 ** (UNITS.indexOf(unit.toLowerCase()) + 1) : undefined;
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
