/**
 * A value while somebody edits it. JSON of one line is laid out for that, and stored in one line again. Everything else
 * is edited as it is. What nobody has changed is stored byte by byte as it was.
 *
 *     {"a":1}   ->   {            changed to   {            ->   {"a":2}
 *                      "a": 1                    "a": 2
 *                    }                         }
 */

import { type Key, typed } from './bytes.ts';
import { inLine, laidOut } from './json.ts';

export interface Draft {
  readonly text: string;
  readonly isJson: boolean;
  /** The value for a changed text. */
  readonly stored: (changed: string) => Key;
}

/** What programs put behind commas and colons. */
const SPACES = ['', ' '];

export function draftOf(value: string): Draft {
  const text = laidOut(value);
  const json = value.trimEnd();
  const end = value.slice(json.length);
  const space = text === undefined ? undefined : SPACES.find((one) => inLine(json, one) === json);
  const restored = (changed: string): string =>
    space === undefined || laidOut(changed) === undefined ? changed : inLine(changed, space) + end;
  return {
    text: space === undefined ? value : (text ?? value),
    isJson: text !== undefined,
    stored: (changed) => typed(withEndsOf(value, restored(changed))),
  };
}

/** Whether a field can keep it: its lines all end alike, with '\n' or '\r\n'. */
export function isEditable(text: string): boolean {
  const ends = new Set(text.match(/\r\n|\r|\n/g));
  return ends.size <= 1 && !ends.has('\r');
}

/**
 * A text field has one kind of line end. A text that came with the other gets it back.
 *
 *     'a\r\nb'  -> in the field 'a\nb', changed to 'a\nc' -> 'a\r\nc'
 */
export function withEndsOf(original: string, changed: string): string {
  return original.includes('\r\n') ? changed.replace(/\r?\n/g, '\r\n') : changed;
}
