/**
 * The data directories that embedded members use. LevelDB's lock keeps only other processes out. Within a process it
 * compares paths as text, and when it rejects one, it closes the lock's file: that frees the first member's lock.
 */

import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { DataDirectoryError } from '../storage/index.ts';

const inUse = new Set<string>();

/** `path` is absolute. Returns the function that frees the directory. Throws DataDirectoryError if it is in use. */
export function holdDirectory(path: string): () => void {
  const real = withoutLinks(path);
  if (inUse.has(real)) throw new DataDirectoryError(path, 'it is in use by another server in this process');
  inUse.add(real);
  return () => void inUse.delete(real);
}

/** The end of the path need not exist. */
function withoutLinks(path: string): string {
  const parent = dirname(path);
  return existsSync(path) || parent === path ? realpathSync.native(path) : join(withoutLinks(parent), basename(path));
}
