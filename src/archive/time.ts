/**
 * Times and durations as people type them.
 *
 *     2026-12-26T09:30:00Z    2026-12-26 09:30:00.5 +01:00    2026-12-26 09:30 UTC
 *     2026-12-26 09:30        2026/12/26    09:30    yesterday 9:30 pm        in the local time zone
 *     26 Dec 2026 09:30       Sat Dec 26 09:30:00 UTC 2026    20261226T093000.120Z
 *     15m ago                 1h 30m ago    2 days ago
 *     @1798277400             seconds since 1970
 *
 * A time that could mean two moments is rejected, because the wrong one would restore the wrong data.
 */

import { parseDuration } from '../base/index.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const UNITS: readonly (readonly [names: RegExp, ms: number])[] = [
  [/^(?:ms|milliseconds?)$/, 1],
  [/^(?:s|secs?|seconds?)$/, 1000],
  [/^(?:m|mins?|minutes?)$/, MINUTE_MS],
  [/^(?:h|hrs?|hours?)$/, 60 * MINUTE_MS],
  [/^(?:d|days?)$/, DAY_MS],
  [/^(?:w|weeks?)$/, 7 * DAY_MS],
];

const MONTH_OR_MINUTE = /\d\s*M(?![A-Za-z])/;

/** Milliseconds. Accepts etcd's durations, and also days, weeks, spaces and words. Undefined for anything else. */
export function parseSpan(text: string): number | undefined {
  // Some tools read 1M as a month. As a minute in --retention, it would remove nearly all of an archive.
  if (MONTH_OR_MINUTE.test(text)) return undefined;
  const span = text.trim().toLowerCase();
  if (!/^(?:\d+(?:\.\d+)?\s*[a-z]+\s*)+$/.test(span)) return parseDuration(span);
  let ms = 0;
  for (const [, amount, unit = ''] of span.matchAll(/([\d.]+)\s*([a-z]+)/g)) {
    ms += Number(amount) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  }
  return Number.isFinite(ms) ? ms : undefined;
}

const ABSOLUTE = new RegExp(
  String.raw`^(?:(?<year>[1-9]\d{3})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)|(?<relative>today|yesterday))?(?:t|,? (?:at )?|_)?` +
    String.raw`(?:(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)? ?(?<half>am|pm)?)? ?` +
    // Go prints an offset and then the zone's name.
    String.raw`(?:(?<utc>z|utc|gmt)?(?:(?<sign>[+-])(?<zoneHour>[01]?\d)(?::?(?<zoneMinute>[0-5]\d))?(?: [a-z]+)?)?)$`,
);

const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const MONTH = `(?<month>${MONTHS.join('|')})[a-z]*`;
const NAMED_MONTH_DATES = [
  String.raw`(?<day>\d\d?)\.? ${MONTH},? (?<year>\d{4})(?<rest>.*)`,
  String.raw`${MONTH} (?<day>\d\d?),? (?<year>\d{4})(?<rest>.*)`,
  String.raw`${MONTH} (?<day>\d\d?)(?<rest> .*) (?<year>\d{4})`,
].map((date) => new RegExp(`^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?${date}$`));

/** Rewrites a date with the name of a month, or a time as in an archive's file names, into the form of ABSOLUTE. */
function withNumericDate(text: string): string {
  const { year, month = '', day, rest } = NAMED_MONTH_DATES.find((date) => date.test(text))?.exec(text)?.groups ?? {};
  if (year !== undefined) return `${year}-${MONTHS.indexOf(month) + 1}-${day}${rest}`;
  return text.replace(/^(\d{4})(\d\d)(\d\dt\d\d)(\d\d)(\d\d)/, '$1-$2-$3:$4:$5');
}

const EXAMPLES = "Write it like '2026-12-26 09:30' (local time), '2026-12-26T09:30:00Z' or '15m ago'";

/** Milliseconds since 1970. Throws an Error that says what is wrong. */
export function parseTime(typed: string, now: number): number {
  const text = typed
    .trim()
    .toLowerCase()
    // A manifest or an env file passes quotes on, and a word processor curls them.
    .replace(/^["'\u2018-\u201e]|["'\u2018-\u201e]$/g, '')
    .trim()
    .replace(/\s+/g, ' ')
    .replace(/[\u2010-\u2015\u2212]/g, '-');
  const invalid = (problem: string): Error => new Error(`${JSON.stringify(typed)} ${problem}`);
  if (MONTH_OR_MINUTE.test(typed)) throw invalid('is ambiguous: write m for minutes, or d for days');
  if (text === 'now') return now;
  if (/^@\d{1,11}(?:\.\d+)?$/.test(text)) return Math.round(Number(text.slice(1)) * 1000);
  const ago = text.endsWith('ago') ? parseSpan(text.slice(0, -3).replace(/^an? /, '1')) : undefined;
  if (ago !== undefined && ago >= 0 && ago <= now) return now - Math.round(ago);
  if (/^\d\d?[-/.]\d\d?[-/.]\d{2,4}\b/.test(text)) throw invalid(`must begin with the year. ${EXAMPLES}`);
  const fields = ABSOLUTE.exec(withNumericDate(text))?.groups;
  const hasZone = (fields?.['utc'] ?? fields?.['sign']) !== undefined;
  if (fields === undefined || (fields['hour'] === undefined && (hasZone || fields['year'] === undefined))) {
    if (/:\d\d (?!(?:[ap]m|utc|gmt)\b)[a-z][a-z/_]+(?: \d{4})?$/.test(text))
      throw invalid('names a time zone: write UTC or an offset like +01:00');
    throw invalid(`is not a time. ${EXAMPLES}`);
  }
  const zoneMs = (Number(fields['zoneHour'] ?? 0) * 60 + Number(fields['zoneMinute'] ?? 0)) * MINUTE_MS;
  const offset = hasZone ? (fields['sign'] === '-' ? -zoneMs : zoneMs) : undefined;
  const reading = clockReading(fields, now + (offset ?? localOffset(now)));
  if (reading === undefined) throw invalid('is not a date and time that exists');
  if (offset !== undefined) return reading - offset;
  const candidates = new Set([reading - DAY_MS, reading + DAY_MS].map((near) => reading - localOffset(near)));
  const [time, other] = [...candidates].filter((candidate) => candidate + localOffset(candidate) === reading);
  if (time === undefined) throw invalid('does not exist in the local time zone: the clocks went forward');
  if (other === undefined) return time;
  throw invalid(`occurs twice in the local time zone: write ${formatTime(time)} or ${formatTime(other)}`);
}

const localOffset = (time: number): number => -new Date(time).getTimezoneOffset() * MINUTE_MS;

/**
 * The typed date and time as if they were UTC; undefined if a field is out of range. `today` is such a reading, too.
 */
function clockReading(fields: Readonly<Record<string, string | undefined>>, today: number): number | undefined {
  const number = (name: string): number => Number(fields[name] ?? 0);
  let day = today - (today % DAY_MS) - (fields['relative'] === 'yesterday' ? DAY_MS : 0);
  if (fields['year'] !== undefined) {
    day = Date.UTC(number('year'), number('month') - 1, number('day'));
    if (new Date(day).getUTCMonth() !== number('month') - 1) return undefined;
  }
  const { half, fraction = '' } = fields;
  if (number('hour') > (half === undefined ? 23 : 12) || number('minute') > 59 || number('second') > 60)
    return undefined;
  const hour = half === undefined ? number('hour') : (number('hour') % 12) + (half === 'pm' ? 12 : 0);
  const ms = Number(fraction.padEnd(3, '0').slice(0, 3));
  return day + (hour * 60 + number('minute')) * MINUTE_MS + number('second') * 1000 + ms;
}

/** RFC 3339 in UTC with milliseconds, so that a printed time chooses the same point when it is typed again. */
export function formatTime(time: number): string {
  return new Date(time).toISOString();
}
