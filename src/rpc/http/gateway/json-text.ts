/**
 * Parses JSON. It keeps two things that JSON.parse loses:
 *
 *     {"limit":9223372036854775807}      a number keeps its text, with all digits
 *     {"key":"Zm9v","key":"YmFy"}        an object is a list of members, so a name that is given twice can be rejected
 */

/** The request is no JSON, or does not describe a message of its type. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
}

export type Json = null | boolean | string | JsonNumber | JsonObject | readonly Json[];

export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export class JsonObject {
  readonly members: readonly (readonly [name: string, value: Json])[];

  constructor(members: readonly (readonly [name: string, value: Json])[]) {
    this.members = members;
  }
}

const DEPTH_MAX = 100;

/** So many block the event loop for 40 ms. A transaction of 128 operations has about a thousand values. */
const VALUES_MAX = 50_000;

/** What most strings are: nothing in it is escaped, or would have to be. */
const PLAIN_STRING = /"[ !#-[\]-\uffff]*"/y;
const WORD = /[\w.+-]+/y;
const SPACE = /[ \t\r\n]*/y;
const SPACE_CODE = 0x20;

const BYTE_ORDER_MARK = '\uFEFF';
const WORDS: ReadonlyMap<string, Json> = new Map([
  ['null', null],
  ['true', true],
  ['false', false],
]);

/** Throws a JsonError that says where the error is. */
export function parseJson(text: string): Json {
  return new JsonParser(text).read();
}

class JsonParser {
  readonly #text: string;
  #at: number;
  #values = 0;

  constructor(text: string) {
    this.#text = text;
    // Some editors on Windows begin files with it.
    this.#at = text.startsWith(BYTE_ORDER_MARK) ? 1 : 0;
  }

  read(): Json {
    const value = this.#value(0);
    this.#skipSpace();
    if (this.#at < this.#text.length) this.#fail();
    return value;
  }

  #value(depth: number): Json {
    if (depth > DEPTH_MAX) throw new JsonError(`the request is more than ${DEPTH_MAX} levels deep`);
    if (++this.#values > VALUES_MAX) throw new JsonError(`the request has more than ${VALUES_MAX} values`);
    this.#skipSpace();
    if (this.#takes('{')) return new JsonObject(this.#list('}', () => this.#member(depth)));
    if (this.#takes('[')) return this.#list(']', () => this.#value(depth + 1));
    if (this.#text[this.#at] === '"') return this.#string();
    return this.#word();
  }

  #list<T>(end: string, element: () => T): readonly T[] {
    const elements: T[] = [];
    this.#skipSpace();
    if (this.#takes(end)) return elements;
    for (;;) {
      elements.push(element());
      this.#skipSpace();
      if (this.#takes(end)) return elements;
      if (!this.#takes(',')) this.#fail();
    }
  }

  #member(depth: number): readonly [string, Json] {
    this.#skipSpace();
    if (this.#text[this.#at] !== '"') this.#fail();
    const name = this.#string();
    this.#skipSpace();
    if (!this.#takes(':')) this.#fail();
    return [name, this.#value(depth + 1)];
  }

  #string(): string {
    const from = this.#at;
    PLAIN_STRING.lastIndex = from;
    if (PLAIN_STRING.test(this.#text)) {
      this.#at = PLAIN_STRING.lastIndex;
      return this.#text.slice(from + 1, this.#at - 1);
    }
    let end = from;
    do end = this.#text.indexOf('"', end + 1);
    while (end > 0 && this.#isEscaped(end));
    if (end < 0) throw new JsonError('the request is no JSON: it ends within a string');
    this.#at = end + 1;
    try {
      return JSON.parse(this.#text.slice(from, this.#at)) as string;
    } catch (cause) {
      throw new JsonError(`the request is no JSON: the string at character ${from + 1} has what must be escaped`, {
        cause,
      });
    }
  }

  #isEscaped(at: number): boolean {
    let from = at;
    while (this.#text[from - 1] === '\\') from--;
    return (at - from) % 2 === 1;
  }

  /** A number, or one of the three words. */
  #word(): Json {
    WORD.lastIndex = this.#at;
    const word = WORD.exec(this.#text)?.[0] ?? '';
    const value = isNumber(word) ? new JsonNumber(word) : WORDS.get(word);
    if (value === undefined) this.#fail();
    this.#at += word.length;
    return value;
  }

  #skipSpace(): void {
    // Most JSON has no spaces.
    if (this.#text.charCodeAt(this.#at) > SPACE_CODE) return;
    SPACE.lastIndex = this.#at;
    SPACE.test(this.#text);
    this.#at = SPACE.lastIndex;
  }

  #takes(character: string): boolean {
    if (this.#text[this.#at] !== character) return false;
    this.#at++;
    return true;
  }

  #fail(): never {
    const found = this.#text.codePointAt(this.#at);
    if (found === undefined) throw new JsonError('the request is no JSON: it ends too early');
    const character = JSON.stringify(String.fromCodePoint(found));
    throw new JsonError(`the request is no JSON: unexpected ${character} at character ${this.#at + 1}`);
  }
}

/** Whether the text is a JSON number: no plus sign, no leading zeros, digits on both sides of a point. */
export const isNumber = (text: string): boolean => /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/.test(text);
