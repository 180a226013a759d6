/** docs/configuration.md has every flag, as the table of flags has it. */

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { Flag } from '../../src/config/flags/flag.ts';
import { FLAGS } from '../../src/config/flags/flag-table.ts';

const page = readFileSync(resolve(import.meta.dirname, '../../docs/configuration.md'), 'utf8');

/** '| `--max-wals` | `5` | Log files to keep. No effect: those that are needed are kept. |' */
function rowOf({ name, initial, help, use, reason }: Flag): string {
  const why = use === 'used' ? '' : ` ${use === 'idle' ? 'No effect' : 'Rejected'}: ${reason}.`;
  return `| \`--${name}\` | ${initial === '' ? '' : `\`${initial}\``} | ${help}${why} |`;
}

test('the page has a row for each flag, with its default and its meaning, and no other', () => {
  const rows = page.split('\n').filter((line) => line.startsWith('| `--') && line.split(' | ').length === 3);
  const inReference = rows.slice(rows.findIndex((row) => row.startsWith('| `--name` |')));
  // A flag that has moved is reported once.
  const expected = [...FLAGS.values()].filter(({ name, successor }) => successor === undefined && !isGeneral(name));
  expect(inReference).toEqual(expected.map(rowOf));
});

const isGeneral = (name: string): boolean => name === 'version' || name === 'config-file';
