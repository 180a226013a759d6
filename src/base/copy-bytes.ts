import type { Bytes } from './key.ts';

/** From this length on, set() is worth the view that it needs. */
const LONG_BYTES = 64;

/** Copies `from[at..end)` to `to[out..]`. A short copy allocates nothing, because there may be millions of them. */
export function copyBytes(from: Bytes, at: number, end: number, to: Bytes, out: number): void {
  if (end - at === from.length) to.set(from, out);
  else if (end - at >= LONG_BYTES) to.set(new Uint8Array(from.buffer, from.byteOffset + at, end - at), out);
  else for (let i = at, position = out; i < end; i++) to[position++] = from[i] as number;
}
