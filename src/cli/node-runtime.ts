/** What the program needs of Node: a supported version, and its compile cache. */

import module from 'node:module';
import { join } from 'node:path';
/**
 * Why the server cannot run on this version of Node; undefined if it can. `engines` is that of package.json, in the
 * form `^20.19 || >=22.3`. Debian 12 has Node 18, where the server would exit with an error that does not say why.
 */
export function versionProblem(node: string, engines: string): string | undefined {
  const [major = 0, minor = 0] = numbersOf(node);
  const ranges = engines.split(' || ').map((range) => ({ isOpen: range.startsWith('>='), from: numbersOf(range) }));
  const isSupported = ranges.some(({ isOpen, from: [fromMajor = 0, fromMinor = 0] }) =>
    major === fromMajor ? minor >= fromMinor : isOpen && major > fromMajor,
  );
  if (isSupported) return undefined;
  const wanted = ranges.map(({ isOpen, from }) => `${from.join('.')} or ${isOpen ? 'newer' : `a later ${from[0]}`}`);
  return `watchraft needs Node ${wanted.join(', or ')}, and this is ${node}: ${process.execPath}`;
}

const numbersOf = (version: string): number[] => version.replace(/^\D+/, '').split('.').map(Number);

/**
 * Node's compile cache, in dist/compile-cache. It shortens a start. Node has it from 22.8 on.
 *
 * Node writes the cache when the process exits, if the directory is writable. NODE_COMPILE_CACHE takes precedence.
 */
export function enableCompileCache(): void {
  const directory = join(import.meta.dirname, '../compile-cache');
  (module as { enableCompileCache?: (directory: string) => unknown }).enableCompileCache?.(directory);
}
