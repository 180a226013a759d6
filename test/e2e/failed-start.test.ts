/**
 * A start that fails, or that is cancelled, ends the process: a supervisor can only then start it again.
 */

import { writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandOf } from '../../cluster/process/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram, type Said } from '../support/run-program.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

const FIRST_PORT = takePorts();
const url = (number: number): string => `http://127.0.0.1:${FIRST_PORT + number}`;
const TAKEN = url(9);

/** Runs a server that writes its log to the standard output. */
function serve(
  directory: string,
  flags: readonly string[],
  until?: (log: string) => boolean,
  env: Readonly<Record<string, string>> = {},
): Promise<Said> {
  const [program, ...first] = commandOf(undefined);
  const usual = [
    `--data-dir=${join(directory, 'data')}`,
    `--listen-client-urls=${url(0)}`,
    `--advertise-client-urls=${url(0)}`,
    `--listen-peer-urls=${url(1)}`,
    `--initial-advertise-peer-urls=${url(1)}`,
    `--initial-cluster=default=${url(1)}`,
    '--log-outputs=stdout',
  ];
  return runProgram(program, [...first, ...usual, ...flags], until === undefined ? { env } : { until, env });
}

async function withTakenPort(work: () => Promise<void>): Promise<void> {
  const server: Server = createServer();
  await new Promise<void>((resolve) => void server.listen(FIRST_PORT + 9, '127.0.0.1', resolve));
  try {
    await work();
  } finally {
    server.close();
  }
}

test.each(['listen-client-urls', 'listen-peer-urls', 'listen-metrics-urls'])(
  'the second address of --%s is in use: it says so and exits with 1',
  async (flag) => {
    await withTakenPort(() =>
      withTemporaryDirectory(async (directory) => {
        const first = { 'listen-client-urls': url(0), 'listen-peer-urls': url(1), 'listen-metrics-urls': url(2) }[flag];
        const { code, stdout } = await serve(directory, [`--${flag}=${first},${TAKEN}`]);
        expect(stdout).toContain(`cannot listen on ${TAKEN} (--${flag}): the address is in use`);
        expect(stdout).not.toContain('ready to serve client requests');
        expect(code).toBe(1);
      }),
    );
  },
);

const ALONE = `--initial-cluster=default=${url(1)},other=${url(3)},another=${url(5)}`;

test('a member that is stopped while it waits for a leader exits with 0', async () => {
  await withTemporaryDirectory(async (directory) => {
    const { code, stdout } = await serve(directory, [ALONE], (log) => log.includes('waiting for a leader'));
    expect(stdout).toContain('shutting down');
    expect(stdout).not.toContain('ready to serve client requests');
    expect(code).toBe(0);
  });
});

test('--force-new-cluster without data is rejected', async () => {
  await withTemporaryDirectory(async (directory) => {
    const { code, stdout } = await serve(directory, [ALONE, '--force-new-cluster']);
    expect(stdout).toContain('--force-new-cluster goes on with the data of one member, and there is none');
    expect(code).toBe(1);
  });
});

test('a member stops on a signal, although the service manager has not accepted its readiness notification', async () => {
  await withTemporaryDirectory(async (directory) => {
    const program = join(directory, 'systemd-notify');
    await writeFile(program, '#!/bin/sh\nwhile kill -0 $PPID; do sleep 0.1; done\n', { mode: 0o755 });
    const env = { NOTIFY_SOCKET: join(directory, 'socket'), PATH: `${directory}:${process.env['PATH']}` };
    const isServing = (log: string): boolean => log.includes('ready to serve client requests');
    expect(await serve(directory, [], isServing, env)).toMatchObject({ code: 0 });
  });
});
