/**
 * A line of the audit log: one JSON object, in printable ASCII. So no key or name can begin a line, or send a control
 * sequence to a terminal.
 *
 *     {"time":"…"  ,"user":"…","address":"…","agent":"…","method":"  Put","keys":[…],"result":"ok","revision":7}
 *     once per ms  once per connection                               for each line
 */

import { isUtf8 } from 'node:buffer';
import { type Bytes, bytesOf, ERRORS, KEY_INFINITY, type Key, Status } from '../../base/index.ts';
import type { LineBuffer } from '../../ops/index.ts';
import type { CallStatus } from '../../wire/index.ts';
import type { KeyAccess, Subject } from './subject.ts';

/** Keys and names are cut after this many bytes. */
const TEXT_BYTES_MAX = 4096;

/** Needs no escapes. */
const PLAIN = /^[ !#-[\]-~]*$/;
const isPlain = (text: string): boolean => text.length <= TEXT_BYTES_MAX && PLAIN.test(text);

// Copying these is faster than writing them by character.
const FIRST_ACCESS = bytesOf('","keys":[{"op":"');
const KEY = bytesOf('","key":"');
const OK_AT_REVISION = bytesOf(',"result":"ok","revision":');

const DENIALS: readonly string[] = [
  ERRORS.permissionDenied.text,
  ERRORS.userEmpty.text,
  ERRORS.authFailed.text,
  ERRORS.invalidAuthToken.text,
  ERRORS.oldAuthRevision.text,
];

/** After these a write may still take effect. */
const INDEFINITE: ReadonlySet<Status> = new Set([
  Status.canceled,
  Status.deadlineExceeded,
  Status.unavailable,
  Status.internal,
  Status.unknown,
]);

/** By its text, which is all that a replica gets from its upstream, and that a rejected watch has. */
export function isDenial({ code, message }: CallStatus): boolean {
  return code !== Status.ok && DENIALS.some((text) => message.endsWith(text));
}

export const encodeTime = (wallMs: number): Bytes => bytesOf(`{"time":"${new Date(wallMs).toISOString()}"`);

export function encodeCaller(user: string, address: string, agent: string): Bytes {
  return bytesOf(`,"user":${quoted(user)},"address":${quoted(address)},"agent":${quoted(agent)},"method":"`);
}

export interface AuditLine {
  /** From encodeTime and encodeCaller. */
  readonly time: Bytes;
  readonly caller: Bytes;
  readonly method: string;
  readonly subject: Subject;
  readonly status: CallStatus;
  /** 0: none. */
  readonly revision: number;
}

export function encodeLine(out: LineBuffer, { time, caller, method, subject, status, revision }: AuditLine): void {
  const { keys, details } = subject;
  out.bytes(time);
  out.bytes(caller);
  out.text(method);
  for (let at = 0; at < keys.length; at++) {
    if (at === 0) out.bytes(FIRST_ACCESS);
    else out.text('},{"op":"');
    encodeAccess(out, keys[at] as KeyAccess);
  }
  out.text(keys.length === 0 ? '"' : '}]');
  if (details !== undefined) out.text(detailFields(details));
  if (status.code !== Status.ok) out.text(errorFields(status));
  else if (revision <= 0) out.text(',"result":"ok"');
  else {
    out.bytes(OK_AT_REVISION);
    out.integer(revision);
  }
  out.text('}\n');
}

function encodeAccess(out: LineBuffer, { op, range: { key, end }, lease = 0n, isConditional }: KeyAccess): void {
  out.text(op);
  if (isPlain(key)) {
    out.bytes(KEY);
    out.text(key);
    out.text('"');
  } else out.text(`"${bytesField('key', key)}`);
  if (end !== undefined) out.text(bytesField('rangeEnd', end === KEY_INFINITY ? '\0' : end));
  if (lease !== 0n) out.text(`,"lease":"${BigInt.asUintN(64, lease).toString(16)}"`);
  if (isConditional === true) out.text(',"conditional":true');
}

function detailFields(details: NonNullable<Subject['details']>): string {
  let text = '';
  for (const [name, value] of Object.entries(details)) {
    if (typeof value === 'string') text += bytesField(name, value);
    else text += `,"${name}":${Array.isArray(value) ? `[${value.map(quoted).join(',')}]` : value}`;
  }
  return text;
}

function errorFields(status: CallStatus): string {
  const result = isDenial(status) ? 'denied' : INDEFINITE.has(status.code) ? 'unknown' : 'failed';
  return `,"result":"${result}","error":${quoted(status.message)}`;
}

/** As text if the bytes are UTF-8, else as `<name>Base64`. If they are cut, `<name>Bytes` has their length. */
function bytesField(name: string, whole: Key): string {
  if (isPlain(whole)) return `,"${name}":"${whole}"`;
  const bytes = Buffer.from(whole.slice(0, TEXT_BYTES_MAX), 'latin1');
  const field = isUtf8(bytes)
    ? `,"${name}":${quoted(bytes.toString())}`
    : `,"${name}Base64":"${bytes.toString('base64')}"`;
  return whole.length > bytes.length ? `${field},"${name}Bytes":${whole.length}` : field;
}

function quoted(whole: string): string {
  const text = whole.slice(0, TEXT_BYTES_MAX);
  if (PLAIN.test(text)) return `"${text}"`;
  return JSON.stringify(text).replace(/[^ -~]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
