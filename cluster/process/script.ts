/**
 * Shared by the npm scripts: --help prints the usage. A wrong option prints an error and the usage, and exits with 2.
 */

import { messageOf } from '../../src/base/index.ts';

/** The options that `parse` finds. It throws for a wrong one, and may return undefined for --help. */
export function parsedOrUsage<T>(parse: () => T | undefined, usage: string): T {
  if (process.argv.includes('--help')) return ended(process.stdout, 0, usage);
  try {
    return parse() ?? ended(process.stdout, 0, usage);
  } catch (error) {
    return ended(process.stderr, 2, `${messageOf(error)}\n\n${usage}`);
  }
}

/** The value of an option. Throws if it is no whole number from `least` to `most`. */
export function wholeNumber(flag: string, text: string, least = 0, most: number = Number.MAX_SAFE_INTEGER): number {
  const number = Number(text);
  if (/^\d{1,16}$/.test(text) && number >= least && number <= most) return number;
  const limit = most === Number.MAX_SAFE_INTEGER ? 'on' : `to ${most}`;
  throw new TypeError(`${flag}: a whole number from ${least} ${limit} is wanted, not '${text}'`);
}

/** How long to continue, such as 0.5. */
export function minutesOf(text: string, most: number = Number.POSITIVE_INFINITY): number {
  const minutes = Number(text);
  if (minutes > 0 && minutes <= most) return minutes;
  const limit = Number.isFinite(most) ? ` and ${most} at most` : '';
  throw new TypeError(`--minutes: a number above 0${limit} is wanted, not '${text}'`);
}

/** Ends the process with the code that `run` resolves with. An error is printed, and the code is 1. */
export async function exitAfter(run: () => Promise<number>): Promise<never> {
  try {
    return process.exit(await run());
  } catch (error) {
    return ended(process.stderr, 1, `${messageOf(error)}\n`);
  }
}

function ended(stream: NodeJS.WriteStream, code: number, text: string): never {
  stream.write(text);
  return process.exit(code);
}
