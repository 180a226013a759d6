/**
 * The JSON of a large message, piece by piece. All at once, a million keys would hold the event loop for seconds.
 *
 * A run of a message's fields is a message of the same type. So the message is cut between fields, each part becomes
 * JSON by itself, and the texts are joined:
 *
 *     header kv kv | kv kv | kv more      {"header":{..},"kvs":[{..},{..}   ,{..},{..}   ,{..}],"more":true}
 *
 * The values of a list must follow each other, as all encoders write them. A message within the message is cut in the
 * same way if it is large.
 */

import type { Bytes } from '../../../base/index.ts';
import { ProtoReader } from '../../../codec/index.ts';
import { jsonValueOf } from './json-response.ts';
import type { Field, Shape } from './shape.ts';

/** Bytes of the message that become one piece: about a millisecond, if they are small fields. */
export const CHUNK_BYTES: number = 16 * 1024;

export function* jsonChunks(shape: Shape, bytes: Bytes, pieceBytes: number = CHUNK_BYTES): Generator<string, void> {
  const text = new ObjectText();
  const reader = new ProtoReader(bytes);
  /** The fields from here on are not in the text yet. */
  let from = 0;
  for (let at = 0; reader.next(); at = reader.position) {
    const field = shape.fields.find(({ number }) => number === reader.field);
    reader.skip();
    const end = reader.position;
    if (field !== undefined && isMessage(field.type) && end - at > pieceBytes) {
      yield text.fields(jsonValueOf(shape, bytes.subarray(from, at))) + text.begin(field.name, field.isRepeated);
      yield* jsonChunks(field.type, valueOf(bytes.subarray(at, end)), pieceBytes);
      from = end;
    } else if (end - from >= pieceBytes) {
      yield text.fields(jsonValueOf(shape, bytes.subarray(from, end)));
      from = end;
    }
  }
  yield text.fields(jsonValueOf(shape, bytes.subarray(from))) + text.end();
}

function isMessage(type: Field['type']): type is Shape {
  return typeof type === 'object' && type.kind === 'message';
}

/** The bytes behind the field's tag and length. */
function valueOf(field: Bytes): Bytes {
  const reader = new ProtoReader(field);
  reader.next();
  return reader.bytes();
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
