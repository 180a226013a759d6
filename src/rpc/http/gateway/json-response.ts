/**
 * Converts the bytes of a message to protobuf's JSON. Fields with default values are left out. A message in a message
 * is written even if it is empty.
 */

import type { Bytes } from '../../../base/index.ts';
import { type EncodedMessage, joined } from '../../../codec/index.ts';
import type { Field, Shape } from './shape.ts';

const AS_TEXT = { longs: String, bytes: String };

export function jsonOf(shape: Shape, message: EncodedMessage): string {
  return JSON.stringify(jsonValueOf(shape, joined(message)));
}

/** What JSON.stringify takes. */
export function jsonValueOf(shape: Shape, bytes: Bytes): Readonly<Record<string, unknown>> {
  const { messageClass } = shape;
  return objectOf(shape, messageClass.toObject(messageClass.decode(bytes), AS_TEXT));
}

function objectOf(shape: Shape, fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const object: Record<string, unknown> = {};
  for (const field of shape.fields) {
    const value = fields[field.name];
    if (value === undefined || value === null) continue;
    if (Array.isArray(value)) {
      if (value.length > 0) object[field.name] = value.map((one: unknown) => valueOf(field, one));
    } else if (!isDefault(field, value)) object[field.name] = valueOf(field, value);
  }
  return object;
}

function valueOf({ type }: Field, value: unknown): unknown {
  if (typeof type === 'string' || type.kind === 'integer') return value;
  if (type.kind === 'enum') return type.names.get(Number(value)) ?? value;
  return objectOf(type, value as Readonly<Record<string, unknown>>);
}

/** 64-bit integers are strings here. */
function isDefault({ type }: Field, value: unknown): boolean {
  return value === '' || (value === '0' && type !== 'string') || value === 0 || value === false;
}
