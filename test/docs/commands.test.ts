/**
 * The shell commands of the manual, run as they stand. A block that begins with "```sh run" is run; the blocks of a
 * page are one script, in an empty directory, with a network of its own, so that the ports that the page names are
 * free. A line that ends in "# prints X" must print X.
 */

import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasNamespaces, hasTools, NAMESPACES } from '../support/tools.ts';

const TOP = resolve(import.meta.dirname, '../..');
const MINUTES_MAX = 3;

interface Page {
  readonly name: string;
  readonly script: string;
  readonly prints: readonly string[];
}

function pageOf(name: string): Page {
  const text = readFileSync(join(TOP, 'docs', name), 'utf8');
  const blocks = Array.from(text.matchAll(/^```sh run\n(.*?)^```$/gms), ([, block = '']) => block);
  const script = blocks.join('\n');
  return { name, script, prints: Array.from(script.matchAll(/# prints (.*)$/gm), ([, what = '']) => what.trim()) };
}

const pages = readdirSync(join(TOP, 'docs'))
  .filter((name) => name.endsWith('.md'))
  .map(pageOf)
  .filter(({ script }) => script !== '');

function run({ script }: Page): { code: number | null; output: string; lines: readonly string[] } {
  const directory = mkdtempSync(join(tmpdir(), 'watchraft-docs-'));
  try {
    const program = join(directory, 'watchraft');
    writeFileSync(program, `#!/bin/sh\nexec '${process.execPath}' '${join(TOP, 'dist/cli/main.js')}' "$@"\n`);
    chmodSync(program, 0o755);
    const whole = `ip link set lo up\nset -eo pipefail\n${script}`;
    const { status, stdout, stderr } = spawnSync('unshare', [...NAMESPACES, 'bash', '-c', whole], {
      cwd: directory,
      encoding: 'utf8',
      env: { HOME: directory, PATH: `${directory}:${process.env['PATH'] ?? ''}` },
      timeout: MINUTES_MAX * 60_000,
    });
    return { code: status, output: `${stdout}\n${stderr}`, lines: stdout.split('\n') };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

describe.skipIf(!hasTools('etcdctl', 'ip') || !hasNamespaces())('the commands of the manual', () => {
  test('are there', () => expect(pages.length).toBeGreaterThan(0));

  test.each(pages)(
    '$name',
    (page) => {
      const { code, output, lines } = run(page);
      expect(code, output.slice(-4000)).toBe(0);
      let from = 0;
      for (const what of page.prints) {
        const at = lines.indexOf(what, from);
        expect(at, `prints ${what}\n${output.slice(-4000)}`).toBeGreaterThanOrEqual(0);
        from = at + 1;
      }
    },
    MINUTES_MAX * 60_000,
  );
});
