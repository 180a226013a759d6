/** A mutant of the simulation is a changed text of src, so a change of src may remove the text that it replaces. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MUTANTS } from '../sim/mutants.ts';

test.each(MUTANTS)('$name fits into the code once', ({ patches }) => {
  for (const { file, from } of patches) {
    const text = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');
    expect(text.split(from)).toHaveLength(2);
  }
});
