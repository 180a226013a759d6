/**
 * The gateway's responses: a message as protobuf's JSON, or an error. Fields with default values are left out. A
 * message in a message is written even if it is empty.
 */

import { type Bytes, Status } from '../../../base/index.ts';
import { type EncodedMessage, joined } from '../../../codec/index.ts';
import type { CallStatus } from '../../../wire/index.ts';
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

/** All others: 500. */
const HTTP_STATUS: ReadonlyMap<Status, number> = new Map([
  [Status.ok, 200],
  [Status.canceled, 499],
  [Status.invalidArgument, 400],
  [Status.deadlineExceeded, 504],
  [Status.notFound, 404],
  [Status.alreadyExists, 409],
  [Status.permissionDenied, 403],
  [Status.unauthenticated, 401],
  [Status.resourceExhausted, 429],
  [Status.failedPrecondition, 400],
  [Status.aborted, 409],
  [Status.outOfRange, 400],
  [Status.unimplemented, 501],
  [Status.unavailable, 503],
]);

/**
 * Errors over HTTP, with grpc-gateway's status for each gRPC code. The body has the text both as `error` and as
 * `message`, because versions of grpc-gateway differ.
 */
export function httpStatusOf({ code }: CallStatus): number {
  return HTTP_STATUS.get(code) ?? 500;
}

/** The whole response to a call that failed. */
export function errorBody({ code, message }: CallStatus): string {
  return JSON.stringify({ error: message, message, code, details: [] });
}

/** The last line of a stream that failed, and the only one if it had no response. */
export function errorLine(status: CallStatus): string {
  const { code, message } = status;
  const error = { code, grpc_code: code, http_code: httpStatusOf(status), message, details: [] };
  return `${JSON.stringify({ error })}\n`;
}
