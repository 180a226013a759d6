/**
 * A line of the audit log: one JSON object, in printable ASCII. So no key or name can begin a line, or send a control
 * sequence to a terminal. It is built as text, because JSON.stringify would cost more than all the rest.
 */

import { isUtf8 } from 'node:buffer';
import { ERRORS, KEY_INFINITY, type Key, Status } from '../../base/index.ts';
import type { CallStatus } from '../../wire/index.ts';
import type { KeyAccess, Subject } from './subject.ts';

/** Keys and names are cut after this many bytes. */
const TEXT_BYTES_MAX = 4096;

/** Needs no escapes. */
const PLAIN = /^[ !#-[\]-~]*$/;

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

/** The fields of a line, each with a comma before it. */
export function callerFields(user: string, address: string, agent: string): string {
  return `,"user":${quoted(user)},"address":${quoted(address)},"agent":${quoted(agent)}`;
}

export function subjectFields({ keys, details }: Subject): string {
  let text = '';
  for (const access of keys) text += `${text === '' ? ',"keys":[' : ','}${accessText(access)}`;
  if (text !== '') text += ']';
  if (details === undefined) return text;
  for (const [name, value] of Object.entries(details)) {
    if (typeof value === 'string') text += bytesField(name, value);
    else text += `,"${name}":${Array.isArray(value) ? `[${value.map(quoted).join(',')}]` : value}`;
  }
  return text;
}

export function resultFields(status: CallStatus, revision: number): string {
  if (status.code === Status.ok) return revision > 0 ? `,"result":"ok","revision":${revision}` : ',"result":"ok"';
  const result = isDenial(status) ? 'denied' : INDEFINITE.has(status.code) ? 'unknown' : 'failed';
  return `,"result":"${result}","error":${quoted(status.message)}`;
}

function accessText({ op, range: { key, end }, lease = 0n, isConditional }: KeyAccess): string {
  let text = `{"op":"${op}"${bytesField('key', key)}`;
  if (end !== undefined) text += bytesField('rangeEnd', end === KEY_INFINITY ? '\0' : end);
  if (lease !== 0n) text += `,"lease":"${BigInt.asUintN(64, lease).toString(16)}"`;
  return isConditional === true ? `${text},"conditional":true}` : `${text}}`;
}

/** As text if the bytes are UTF-8, else as `<name>Base64`. If they are cut, `<name>Bytes` has their length. */
function bytesField(name: string, whole: Key): string {
  if (whole.length <= TEXT_BYTES_MAX && PLAIN.test(whole)) return `,"${name}":"${whole}"`;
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
