/** The memory and CPU time of a process in any language, from Linux's /proc. */

import { readFileSync } from 'node:fs';

/**
 * The kernel counts CPU time in hundredths of a second for programs (USER_HZ), on every architecture that Node
 * runs on.
 */
const TICK_MS = 10;

/** CPU time of all its threads, milliseconds. */
export function cpuMs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  // The name of the program stands in parentheses and may hold spaces; utime and stime are the 14th and 15th fields.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

/** Bytes that it has caused to be written to storage, counted when a page becomes dirty. */
export function writtenBytes(pid: number): number {
  const bytes = /^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1];
  if (bytes === undefined) throw new Error(`/proc/${pid}/io has no write_bytes`);
  return Number(bytes);
}

/** Memory of its own that is in RAM, without mapped files and shared memory: RssAnon, bytes. */
export function memoryBytes(pid: number): number {
  const kilobytes = /^RssAnon:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
  if (kilobytes === undefined) throw new Error(`/proc/${pid}/status does not say RssAnon`);
  return Number(kilobytes) * 1024;
}
