/**
 * The values that are written: the name of the write and filling, so that unread events take memory in the server. The
 * filling repeats the name, so a value with a lost or changed byte equals no written value.
 *
 *     w3-14.w3-14w3-14w3-14 ...
 */

const VALUE_BYTES = 500;

export function filled(name: string): string {
  return `${name}.`.padEnd(VALUE_BYTES, name);
}

/**
 * The name in the value, or the whole text if `filled` did not make it. The result is a copy, so it does not keep the
 * response in memory.
 */
export function nameIn(bytes: Uint8Array): string {
  const text = textOf(bytes);
  const name = text.slice(0, Math.max(0, text.indexOf('.')));
  return filled(name) === text ? name : text;
}

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}
