import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { notifyReady } from '../../src/ops/readiness.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

/**
 * A service manager: prints a line when it listens at the path, then each datagram. systemd-notify sends a second one
 * and fails if nobody takes it.
 */
const MANAGER = `
import socket, sys
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1])
print("listens", flush=True)
while True:
    print(manager.recv(100).decode(), flush=True)
`;

test('the service manager is notified that the member is ready', async () => {
  await withTemporaryDirectory(async (directory) => {
    const path = join(directory, 'notify');
    const manager = spawn('python3', ['-c', MANAGER, path], { stdio: ['ignore', 'pipe', 'inherit'] });
    const lines = createInterface(manager.stdout);
    const logger = new MemoryLogger();
    try {
      await once(lines, 'line');
      const received = once(lines, 'line');
      await notifyReady({ NOTIFY_SOCKET: path }, logger);
      expect(await received).toEqual(['READY=1']);
      expect(logger.entries).toEqual([]);
    } finally {
      manager.kill();
    }
  });
});

test('without a service manager nothing happens; one that does not respond is logged', async () => {
  const logger = new MemoryLogger();
  await notifyReady({}, logger);
  expect(logger.entries).toEqual([]);
  await notifyReady({ NOTIFY_SOCKET: '/none' }, logger);
  expect(logger.entries).toMatchObject([{ level: 'warn', fields: { 'notify-socket': '/none' } }]);
});
