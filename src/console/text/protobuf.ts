/**
 * Shows a protobuf message without its description: fields by their numbers. The type of a bytes field is guessed: a
 * message if it can be read as one, else text, else bytes. Kubernetes writes four letters before its messages.
 *
 *     08 96 01 12 02 68 69    ->    1: 150
 *                                   2: "hi"
 */

import { asText, type Key } from './bytes.ts';

const KUBERNETES = 'k8s\0';

/** Messages within messages; what lies deeper is shown as bytes. */
const DEPTH_MAX = 12;

type MessageField =
  | { readonly number: number; readonly value: string }
  | { readonly number: number; readonly bytes: Key };

/** Undefined: it is no protobuf. */
export function unknownMessage(bytes: Key): string | undefined {
  const message = bytes.startsWith(KUBERNETES) ? bytes.slice(KUBERNETES.length) : bytes;
  const fields = fieldsOf(message);
  return fields === undefined || fields.length === 0 ? undefined : linesOf(fields, 0).join('\n');
}

export const isKubernetes = (bytes: Key): boolean => bytes.startsWith(KUBERNETES);

function linesOf(fields: readonly MessageField[], depth: number): string[] {
  const indent = '  '.repeat(depth);
  return fields.flatMap((field) => {
    if ('value' in field) return [`${indent}${field.number}: ${field.value}`];
    const text = asText(field.bytes);
    const isReadable = text !== undefined && !/[\p{Cc}]/u.test(text.replace(/[\n\t\r]/g, ''));
    const inner = isReadable || depth === DEPTH_MAX ? undefined : fieldsOf(field.bytes);
    if (inner !== undefined && inner.length > 0) {
      return [`${indent}${field.number} {`, ...linesOf(inner, depth + 1), `${indent}}`];
    }
    if (isReadable) return [`${indent}${field.number}: ${JSON.stringify(text)}`];
    const hex = Array.from(field.bytes, (character) => character.charCodeAt(0).toString(16).padStart(2, '0'));
    return [`${indent}${field.number}: ${hex.join(' ')}`];
  });
}

/** Undefined: these bytes are no message. */
function fieldsOf(bytes: Key): readonly MessageField[] | undefined {
  const fields: MessageField[] = [];
  let at = 0;
  const varint = (): bigint | undefined => {
    let value = 0n;
    for (let shift = 0n; shift < 70n && at < bytes.length; shift += 7n) {
      const byte = bytes.charCodeAt(at++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    return undefined;
  };
  const take = (length: number): Key | undefined => {
    const taken = bytes.slice(at, at + length);
    at += length;
    return taken.length === length ? taken : undefined;
  };
  while (at < bytes.length) {
    const tag = varint();
    const number = Number((tag ?? 0n) >> 3n);
    if (tag === undefined || number === 0 || number >= 2 ** 29) return undefined;
    const field = fieldOf(number, Number(tag & 7n), varint, take);
    if (field === undefined) return undefined;
    fields.push(field);
  }
  return fields;
}

function fieldOf(
  number: number,
  wireType: number,
  varint: () => bigint | undefined,
  take: (length: number) => Key | undefined,
): MessageField | undefined {
  if (wireType === 0) {
    const value = varint();
    return value === undefined ? undefined : { number, value: String(value) };
  }
  if (wireType === 2) {
    const length = varint();
    const bytes = length === undefined ? undefined : take(Number(length));
    return bytes === undefined ? undefined : { number, bytes };
  }
  const fixed = wireType === 1 ? take(8) : wireType === 5 ? take(4) : undefined;
  if (fixed === undefined) return undefined;
  const hex = Array.from(fixed, (character) => character.charCodeAt(0).toString(16).padStart(2, '0'));
  return { number, value: `0x${hex.toReversed().join('')}` };
}
