/** What `usage` and `top` share: the call to the server, and output in which users' text stays text. */

import { isUtf8 } from 'node:buffer';
import { Status } from '../../base/index.ts';
import { type Client, ClientError } from '../../client/index.ts';
import { methodFor } from '../../rpc/index.ts';
import { shownKey } from '../text.ts';

export async function fetchReport<T>(client: Client, name: string, fields: object, deadlineMs: number): Promise<T> {
  try {
    const response = await client.raw(methodFor(name), JSON.stringify(fields), { deadlineMs });
    return JSON.parse(Buffer.from(response).toString()) as T;
  } catch (cause) {
    if (!(cause instanceof ClientError) || cause.status !== Status.unimplemented) throw cause;
    const remedy =
      name === 'usage' ? 'use a replica in front of it, or a snapshot file' : 'use a replica in front of it';
    throw new Error(`the server is etcd, or a watchraft before 0.3.0: ${remedy}`, { cause });
  }
}

/** One line of printable ASCII. */
export function jsonLine(value: unknown): string {
  const escape = (c: string): string => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${JSON.stringify(value).replace(/[^ -~]/g, escape)}\n`;
}

/** A key as a field for JSON, as in the audit log: text if it is UTF-8, else `<name>Base64`. */
export function keyField(name: string, key: string): Record<string, string> {
  const bytes = Buffer.from(key, 'latin1');
  return isUtf8(bytes) ? { [name]: bytes.toString() } : { [`${name}Base64`]: bytes.toString('base64') };
}

export const keyText = (key: string): string => shownKey(Buffer.from(key, 'latin1'));

/** A name that may have spaces; '-' if it is empty. */
export function nameText(name: string): string {
  return name.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, (c) => `\\u{${c.codePointAt(0)?.toString(16)}}`) || '-';
}

export const countText = (count: number): string => Math.round(count).toLocaleString('en');

export interface TextColumn<T> {
  readonly title: string;
  readonly cell: (row: T) => string;
  /** Other columns are numbers, and are aligned at the right. */
  readonly isText?: boolean;
}

export function tableLines<T>(columns: readonly TextColumn<T>[], rows: readonly T[]): string[] {
  const padded = columns.map(({ title, cell, isText }, at) => {
    const cells = [title, ...rows.map(cell)];
    const width = Math.max(...cells.map(({ length }) => length));
    if (isText === true && at === columns.length - 1) return cells;
    return cells.map((text) => (isText === true ? text.padEnd(width) : text.padStart(width)));
  });
  return Array.from({ length: rows.length + 1 }, (_, line) => padded.map((cells) => cells[line]).join('  '));
}
