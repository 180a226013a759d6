import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { replayed } from './trace.ts';

const FOLDER = new URL('./testdata/', import.meta.url);
const REWRITE = process.env['RAFT_REWRITE'] === '1';

/**
 * RAFT_REWRITE=1 rewrites the expected output instead of comparing. Review the whole diff afterwards.
 */
test.each(readdirSync(FOLDER).sort())('%s', (name) => {
  const path = new URL(name, FOLDER);
  const document = readFileSync(path, 'utf8');
  const notified = replayed(document);
  if (REWRITE) writeFileSync(path, notified);
  else expect(notified).toBe(document);
});
