/** Node's compile cache, in dist/compile-cache. It shortens a start. Node has it from 22.8 on. */

import module from 'node:module';
import { join } from 'node:path';

/** Node writes the cache when the process exits, if the directory is writable. NODE_COMPILE_CACHE takes precedence. */
export function enableCompileCache(): void {
  const directory = join(import.meta.dirname, '../compile-cache');
  (module as { enableCompileCache?: (directory: string) => unknown }).enableCompileCache?.(directory);
}
