/**
 * Reads Debian's package index from `apt-cache dumpavail`, stanza by stanza. It is 50 MB of text and never in memory as
 * a whole.
 *
 *     Package: 0ad
 *     Version: 0.0.26-3
 *     Description: Real-time strategy game of ancient warfare
 *     Tag: game::strategy, interface::graphical,
 *      uitoolkit::sdl                                      a line that begins with a space continues the one before
 *     Section: games                                       -> key /debian/games/0ad
 *                                                          an empty line ends the stanza
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';

export interface Package {
  readonly key: string;
  /** The stanza without the empty line at its end. */
  readonly stanza: string;
}

export const PREFIX = '/debian/';

/** The section of packages without one. */
const NO_SECTION = 'none';

/** A stanza has some kilobytes. A longer one means that this is not a package index. */
const STANZA_CHARACTERS_MAX = 1024 * 1024;

/** The key of a stanza; undefined if it names no package. */
export function keyOfStanza(stanza: string): string | undefined {
  const name = field(stanza, 'Package');
  return name === undefined ? undefined : `${PREFIX}${field(stanza, 'Section') ?? NO_SECTION}/${name}`;
}

function field(stanza: string, name: string): string | undefined {
  const start = stanza.startsWith(`${name}:`) ? 0 : stanza.indexOf(`\n${name}:`) + 1;
  if (start === 0 && !stanza.startsWith(`${name}:`)) return undefined;
  const end = stanza.indexOf('\n', start);
  const value = stanza.slice(start + name.length + 1, end === -1 ? undefined : end).trim();
  return value === '' ? undefined : value;
}

/** Divides text, which may come in chunks of any length, into packages. Stanzas that name no package are left out. */
export async function* parsePackages(chunks: AsyncIterable<string>): AsyncGenerator<Package, void, undefined> {
  let rest = '';
  for await (const chunk of chunks) {
    rest += chunk;
    for (let end = rest.indexOf('\n\n'); end !== -1; end = rest.indexOf('\n\n')) {
      const stanza = rest.slice(0, end);
      rest = rest.slice(end + 2);
      const key = keyOfStanza(stanza.trimStart());
      if (key !== undefined) yield { key, stanza: stanza.trimStart() };
    }
    if (rest.length > STANZA_CHARACTERS_MAX) throw new Error('this is no package index: a stanza without an end');
  }
  const key = keyOfStanza(rest.trim());
  if (key !== undefined) yield { key, stanza: rest.trim() };
}

/**
 * The index of this machine, at most `packagesMax` packages. If there is none, throws an error that says what to do.
 */
export async function* dumpAvail(packagesMax: number): AsyncGenerator<Package, void, undefined> {
  // Its standard error is ignored: it complains when this program has enough and stops reading.
  const child = spawn('apt-cache', ['dumpavail'], { stdio: ['ignore', 'pipe', 'ignore'] });
  const failed = once(child, 'error').then(([error]: unknown[]) => {
    throw new Error('apt-cache cannot be run: this demonstration needs a Debian', { cause: error });
  });
  // The failure is handled where the text ends. Until then it must not count as unhandled.
  failed.catch(() => {});
  let count = 0;
  try {
    child.stdout.setEncoding('utf8');
    for await (const found of parsePackages(child.stdout)) {
      if (count === packagesMax) return;
      count++;
      yield found;
    }
    if (child.pid === undefined) await failed;
    if (count === 0) throw new Error('apt-cache dumpavail knows no packages: run apt-get update first');
  } finally {
    child.kill();
  }
}
