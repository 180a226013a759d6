/** Finds files that were not closed. */

import { readdir, readlink } from 'node:fs/promises';

/** The files below `directory` that this process has open, also deleted ones. None on a system without /proc. */
export async function openFilesIn(directory: string): Promise<string[]> {
  const numbers = await readdir('/proc/self/fd').catch(() => []);
  const paths = await Promise.all(numbers.map((number) => readlink(`/proc/self/fd/${number}`).catch(() => '')));
  return paths.filter((path) => path.startsWith(`${directory}/`));
}
