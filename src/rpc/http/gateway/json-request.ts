/**
 * Converts protobuf's JSON to the bytes of a message. Bytes are in base64, 64-bit integers are strings or numbers, enum
 * values are names or numbers.
 */

import type { Bytes } from '../../../base/index.ts';
import { isNumber, type Json, JsonError, JsonNumber, JsonObject, parseJson } from './json-text.ts';
import type { EnumType, Field, IntegerType, Shape } from './shape.ts';

/**
 * Encodes the message that the JSON text describes. Ignores unknown fields. Throws JsonError, also if a field is given
 * twice or two fields of one `oneof` are given.
 */
export function requestOf(shape: Shape, text: string): Bytes {
  const { messageClass } = shape;
  return messageClass.encode(messageClass.fromObject(fieldsOf(shape, parseJson(text), 'the request'))).finish();
}

function fieldsOf(shape: Shape, value: Json, where: string): Record<string, unknown> {
  if (!(value instanceof JsonObject)) throw new JsonError(`${where} must be an object`);
  const given = new Set<Field>();
  const chosen = new Map<string, string>();
  const fields: Record<string, unknown> = {};
  for (const [name, one] of value.members) {
    const field = shape.byName.get(name);
    if (field === undefined) continue;
    if (given.has(field)) throw new JsonError(`${field.name} is given twice`);
    given.add(field);
    if (one === null) continue;
    if (field.choice !== undefined) {
      const other = chosen.get(field.choice);
      if (other !== undefined) throw new JsonError(`only one of ${other} and ${field.name} can be given`);
      chosen.set(field.choice, field.name);
    }
    fields[field.name] = field.isRepeated ? listOf(field, one) : valueOf(field, one);
  }
  return fields;
}

function listOf(field: Field, value: Json): readonly unknown[] {
  if (!Array.isArray(value)) throw new JsonError(`${field.name} must be a list`);
  return (value as readonly Json[]).map((one) => valueOf(field, one));
}

function valueOf({ name, type }: Field, value: Json): unknown {
  if (type === 'bytes') return bytesFrom(name, value);
  if (type === 'string') {
    if (typeof value !== 'string') throw new JsonError(`${name} must be a string`);
    if (/\p{Surrogate}/u.test(value)) throw new JsonError(`${name} has half a character`);
    return value;
  }
  if (type === 'bool') {
    if (typeof value !== 'boolean') throw new JsonError(`${name} must be true or false`);
    return value;
  }
  if (type.kind === 'message') return fieldsOf(type, value, name);
  return type.kind === 'integer' ? integerFrom(name, type, value) : enumFrom(name, type, value);
}

/** Takes both base64 alphabets, with or without padding, and line breaks as base64(1) writes them. */
function bytesFrom(name: string, given: Json): Bytes {
  if (typeof given !== 'string') throw new JsonError(`${name} must be base64 in a string`);
  const value = given.replace(/[\r\n]/g, '');
  const digits = value.replace(/={1,2}$/, '');
  const isWhole = digits.length === value.length ? digits.length % 4 !== 1 : value.length % 4 === 0;
  if (!isWhole || !/^(?:[A-Za-z0-9+/]*|[A-Za-z0-9_-]*)$/.test(digits)) {
    // Most often the user has sent plain text instead of base64.
    const isText = value.length <= 64 && !value.includes('=');
    const hint = isText ? `: ${JSON.stringify(value)} is ${Buffer.from(value).toString('base64')}` : '';
    throw new JsonError(`illegal base64 data in ${name}${hint}`);
  }
  return Buffer.from(value, 'base64');
}

const INT32: IntegerType = { kind: 'integer', min: -(2n ** 31n), max: 2n ** 31n - 1n };

function integerFrom(name: string, { min, max }: IntegerType, value: Json): string {
  const text = value instanceof JsonNumber ? value.text : value;
  if (typeof text !== 'string' || !isNumber(text)) throw new JsonError(`${name} must be an integer`);
  const isPlain = /^-?\d+$/.test(text);
  if (!isPlain && !Number.isSafeInteger(Number(text))) throw new JsonError(`${name} must be an integer`);
  // BigInt takes long for very many digits. No integer of the protocol has more than 20 characters.
  const number = isPlain && text.length > 20 ? undefined : BigInt(isPlain ? text : Number(text));
  if (number === undefined || number < min || number > max) throw new JsonError(`${name} is out of range`);
  return String(number);
}

/**
 * Takes unknown numbers, as protobuf does. Rejects unknown names, so that a typing error does not pass as the default.
 */
function enumFrom(name: string, { numbers }: EnumType, value: Json): number {
  if (value instanceof JsonNumber) return Number(integerFrom(name, INT32, value));
  const number = typeof value === 'string' ? numbers.get(value) : undefined;
  if (number !== undefined) return number;
  const names = [...numbers.keys()].join(', ');
  throw new JsonError(`unknown value for ${name}: it can be ${names}`);
}
