/**
 * The options of an embedded server are the flags. `src/embedded/flags.ts` is written from their table:
 * `npx vitest run test/tidy -u` does it again after a change.
 */

import { expect, test } from 'vitest';
import { FLAGS, type Flag } from '../../src/config/index.ts';
import { optionOf } from '../../src/embedded/options.ts';

const COLUMNS = 120;

/**
 * Flags of the command line alone, and options whose defaults are others than those of the flags (server-options.ts).
 */
const ELSEWHERE: ReadonlySet<string> = new Set([
  'version',
  'config-file',
  'data-dir',
  'listen-client-urls',
  'advertise-client-urls',
  'listen-peer-urls',
  'initial-advertise-peer-urls',
  'log-level',
  'unsafe-no-fsync',
]);

const HEADER = `/**
 * The flags of the server as options. Written from their table: see test/tidy/server-options.test.ts.
 *
 * A list is an array, or text with commas. A time is a number of milliseconds, or text with a unit: '5m'.
 */
`;

function typeOf({ type, choices }: Flag): string {
  if (choices !== undefined) {
    const words = choices.filter((choice) => choice !== 'true' && choice !== 'false').map((choice) => `'${choice}'`);
    return (words.length < choices.length ? ['boolean', ...words] : words).join(' | ');
  }
  switch (type) {
    case 'string':
      return 'string';
    case 'boolean':
      return 'boolean';
    case 'integer':
    case 'unsigned':
    case 'unsigned32':
      return 'number';
    case 'duration':
      return 'number | string';
    case 'urls':
    case 'list':
      return 'string | readonly string[]';
    default:
      return type satisfies never;
  }
}

function optionText(flag: Flag): string {
  const initial = flag.initial === '' ? '' : ` Default: ${flag.initial}.`;
  const text = `${flag.help}${initial}`;
  const line = `  /** ${text} */`;
  const comment = line.length <= COLUMNS ? line : `  /**\n   * ${flag.help}\n   *${initial}\n   */`;
  return `${comment}\n  readonly ${optionOf(flag.name)}?: ${typeOf(flag)} | undefined;\n`;
}

test('every flag that does something is an option, with its type and help', async () => {
  const flags = [...FLAGS.values()].filter(
    ({ name, use, successor }) => use === 'used' && successor === undefined && !ELSEWHERE.has(name),
  );
  const text = `${HEADER}export interface ServerFlags {\n${flags.map(optionText).join('')}}\n`;
  await expect(text).toMatchFileSnapshot('../../src/embedded/flags.ts');
});
