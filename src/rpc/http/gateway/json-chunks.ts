/**
 * Converts a large message to JSON while its bytes arrive. All at once, a million keys would block the event loop for
 * seconds and fill V8's heap.
 *
 * A run of a message's fields is a message of the same type. So the message is cut between fields, each run becomes
 * JSON by itself, and the texts are joined:
 *
 *     header kv kv | kv kv | kv more      {"header":{..},"kvs":[{..},{..}   ,{..},{..}   ,{..}],"more":true}
 *
 * The values of a list must follow each other, as all encoders write them. A large nested message is cut in the same
 * way.
 */

import { assert, type Bytes, EMPTY_BYTES, present } from '../../../base/index.ts';
import { jsonValueOf } from './json-response.ts';
import type { Field, Shape } from './shape.ts';

/** Bytes of the message that become one text: about a millisecond, if they are small fields. */
export const CHUNK_BYTES: number = 16 * 1024;

const WIRE_TYPE_LENGTH = 2;

/** A message that has begun and not ended. */
interface OpenMessage {
  readonly shape: Shape;
  readonly text: ObjectText;
  /** Its end, as an offset in the outermost message. */
  readonly end: number;
}

export class JsonChunks {
  readonly #chunkBytes: number;
  /** The outermost first. */
  readonly #open: OpenMessage[];
  /** Bytes that are not converted yet, and their offset in the message. They begin at a field. */
  #bytes: Bytes = EMPTY_BYTES;
  #offset = 0;

  constructor(shape: Shape, messageBytes: number, chunkBytes: number = CHUNK_BYTES) {
    this.#chunkBytes = chunkBytes;
    this.#open = [{ shape, text: new ObjectText(), end: messageBytes }];
  }

  /** The JSON of as much as is complete with these next bytes. It keeps no reference to them. */
  *push(bytes: Bytes): Generator<string, void> {
    this.#bytes = Buffer.concat([this.#bytes, bytes]);
    while (this.#open.length > 0) {
      const text = this.#next(present(this.#open.at(-1), 'an open message'));
      if (text === undefined) return;
      yield text;
    }
    assert(this.#bytes.length === 0, 'bytes after the end of a message');
  }

  /** Converts the next run of fields. Undefined if it needs more bytes. */
  #next({ shape, text, end }: OpenMessage): string | undefined {
    const left = end - this.#offset;
    let at = 0;
    while (at < left && at < this.#chunkBytes) {
      const head = fieldAt(this.#bytes, at);
      if (head === undefined) break;
      const field = shape.fields.find(({ number }) => number === head.number);
      if (field !== undefined && isMessage(field.type) && head.end - at > this.#chunkBytes) {
        this.#open.push({ shape: field.type, text: new ObjectText(), end: this.#offset + head.end });
        const before = this.#take(head.valueAt).subarray(0, at);
        return text.fields(jsonValueOf(shape, before)) + text.begin(field.name, field.isRepeated);
      }
      if (head.end > this.#bytes.length) break;
      at = head.end;
    }
    if (at === 0 && left > 0) return undefined;
    const fields = text.fields(jsonValueOf(shape, this.#take(at)));
    if (at < left) return fields;
    this.#open.pop();
    return fields + text.end();
  }

  #take(length: number): Bytes {
    const taken = this.#bytes.subarray(0, length);
    this.#bytes = this.#bytes.subarray(length);
    this.#offset += length;
    return taken;
  }
}

function isMessage(type: Field['type']): type is Shape {
  return typeof type === 'object' && type.kind === 'message';
}

/**
 * The field that begins at `from`: its number, and where its value begins and ends. Undefined if the bytes end before
 * that is known. etcd's responses have only varints and fields with a length.
 */
function fieldAt(bytes: Bytes, from: number): { number: number; valueAt: number; end: number } | undefined {
  let at = from;
  const varint = (): number | undefined => {
    for (let value = 0, scale = 1; at < bytes.length; scale *= 0x80) {
      const byte = bytes[at++] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    return undefined;
  };
  const tag = varint();
  const value = varint();
  if (tag === undefined || value === undefined) return undefined;
  return { number: tag >>> 3, valueAt: at, end: (tag & 7) === WIRE_TYPE_LENGTH ? at + value : at };
}

/** The text of an object whose fields come little by little. */
class ObjectText {
  #isEmpty = true;
  /** The name of the list that is still open. */
  #list: string | undefined;

  /** Fields and their values. A list may be the next part of the open one. */
  fields(values: Readonly<Record<string, unknown>>): string {
    let text = '';
    for (const [name, value] of Object.entries(values)) {
      const json = JSON.stringify(value);
      text += Array.isArray(value) ? this.begin(name, true) + json.slice(1, -1) : this.begin(name, false) + json;
    }
    return text;
  }

  /** What precedes the value of a field, or the next value of a list. */
  begin(name: string, isListed: boolean): string {
    if (isListed && name === this.#list) return ',';
    const text = `${this.#closeList()}${this.#isEmpty ? '{' : ','}"${name}":${isListed ? '[' : ''}`;
    this.#isEmpty = false;
    this.#list = isListed ? name : undefined;
    return text;
  }

  end(): string {
    return `${this.#closeList()}${this.#isEmpty ? '{}' : '}'}`;
  }

  #closeList(): string {
    return this.#list === undefined ? '' : ']';
  }
}
