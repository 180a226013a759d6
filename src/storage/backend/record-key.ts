/**
 * The keys of records: revision and sub-revision, in hexadecimal, so that the order of texts is that of revisions.
 *
 *     r 0000000000002a 00000000       record (42, 0)
 *
 * They are text, because LevelDB takes a string three times as fast as bytes.
 */

export const RECORD_KEYS_FROM = 'r';
export const RECORD_KEYS_TO = 's';

const MAIN_DIGITS = 14;
const SUB_DIGITS = 8;
const RECORD_KEY_BYTES: number = 1 + MAIN_DIGITS + SUB_DIGITS;
/** As many digits as fit into 32 bits, whose arithmetic is much faster than that of larger numbers. */
const LOW_DIGITS = 8;
const LOW_VALUES = 0x1_0000_0000;
const HIGH_DIGITS: number = MAIN_DIGITS - LOW_DIGITS;
const SUB_AT: number = 1 + MAIN_DIGITS;

const subText = (sub: number): string => sub.toString(16).padStart(SUB_DIGITS, '0');
/** As many as a transaction has by default. */
const FIRST_SUBS: readonly string[] = Array.from({ length: 128 }, (_, sub) => subText(sub));
const LAST_DIGITS: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
/** The key without its last two digits, which is the same for 256 revisions. */
let headLast = { main: -1, text: '' };

export function recordKey(main: number, sub: number): string {
  const last = main % 256;
  const head = (main - last) / 256;
  if (headLast.main !== head) headLast = { main: head, text: `r${head.toString(16).padStart(MAIN_DIGITS - 2, '0')}` };
  return headLast.text + LAST_DIGITS[last] + (FIRST_SUBS[sub] ?? subText(sub));
}

/** The revision in a record's key; below 0 if the key has another form. */
export function mainOfKey(key: string): number {
  if (key.length !== RECORD_KEY_BYTES || !key.startsWith(RECORD_KEYS_FROM)) return -1;
  return joined(digitsOfText(key, 1, HIGH_DIGITS), digitsOfText(key, 1 + HIGH_DIGITS, LOW_DIGITS));
}

/** The sub-revision; below 0 if the key has another form. */
export function subOfKey(key: string): number {
  return digitsOfText(key, SUB_AT, SUB_DIGITS);
}

function joined(high: number, low: number): number {
  return high < 0 || low < 0 ? -1 : high * LOW_VALUES + low;
}

/** The value of at most eight hexadecimal digits, or -1 if there are other characters. */
function digitsOfText(key: string, from: number, count: number): number {
  let number = 0;
  for (let at = from; at < from + count; at++) {
    const digit = digitOf(key.charCodeAt(at));
    if (digit < 0) return -1;
    number = (number << 4) | digit;
  }
  return number >>> 0;
}

/** -1 if the character is not a hexadecimal digit. */
function digitOf(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  return code >= 0x61 && code <= 0x66 ? code - 0x57 : -1;
}

/** 32 well-mixed bits of a record's key (the finisher of MurmurHash3, once for each word). */
export function recordHash(main: number, sub: number): number {
  let hash = mix((main >>> 0) ^ 0x9e3779b9);
  hash = mix(hash ^ Math.floor(main / 0x1_0000_0000));
  return mix(hash ^ sub) >>> 0;
}

/** The finisher of MurmurHash3: every bit of the result depends on every bit of the word. */
export function mix(word: number): number {
  let hash = word;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
