/**
 * Reads the command line as Go's flag package does:
 *
 *     --name=n1   --name n1   -name n1     the same
 *     --pre-vote  --pre-vote=false         a boolean takes a value only after '='
 *     --                                   ends the flags; so does the first word that is not a flag
 */

import { unquoted } from './environment.ts';
import type { Flag } from './flag.ts';
import { flagCalled, meantBy } from './flag-table.ts';
import type { Settings } from './settings.ts';
import { ValueError } from './url.ts';

export type CommandLine =
  | { readonly kind: 'read' }
  | { readonly kind: 'help' }
  /** The line is invalid. `problem` says why, in Go's words. */
  | { readonly kind: 'unreadable'; readonly problem: string }
  /** A word that is neither a flag nor a value. */
  | { readonly kind: 'stray'; readonly word: string };

const WORD = /^--?(?<name>[^-=][^=]*)(?:=(?<given>[\s\S]*))?$/;

/** Reads `argv` (without the program) into `settings`. If a flag is repeated, the last one counts. */
export function readCommandLine(argv: readonly string[], settings: Settings): CommandLine {
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? '';
    const isEnd = word === '--';
    if (isEnd || !/^-./.test(word)) {
      const stray = argv[isEnd ? at + 1 : at];
      return stray === undefined ? { kind: 'read' } : { kind: 'stray', word: stray };
    }
    const { name, given } = WORD.exec(word)?.groups ?? {};
    if (name === undefined) return { kind: 'unreadable', problem: `bad flag syntax: ${word}` };
    if (name === 'help' || name === 'h') return { kind: 'help' };
    const flag = flagCalled(name);
    if (flag === undefined) {
      const meant = meantBy(name);
      const hint = meant === undefined ? '' : ` (did you mean --${meant.name}?)`;
      return { kind: 'unreadable', problem: `flag provided but not defined: -${name}${hint}` };
    }
    let text = given ?? (isSwitch(flag) ? 'true' : undefined);
    if (text === undefined) {
      at += 1;
      text = argv[at];
    }
    const problem = text === undefined ? `flag needs an argument: -${name}` : problemOf(flag, unquoted(text), settings);
    if (problem !== undefined) return { kind: 'unreadable', problem };
  }
  return { kind: 'read' };
}

const isSwitch = (flag: Flag): boolean => flag.type === 'boolean' || flag.isSwitch === true;

/** Sets the flag. Returns what is wrong with its value, if anything. */
function problemOf(flag: Flag, text: string, settings: Settings): string | undefined {
  try {
    settings.set(flag, text, 'flag');
    return undefined;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return flag.type === 'boolean'
      ? `invalid boolean value "${text}" for -${flag.name}: ${error.message}`
      : `invalid value "${text}" for flag -${flag.name}: ${error.message}`;
  }
}
