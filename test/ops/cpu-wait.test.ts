import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import { cpuWait } from '../../src/ops/metrics/loop-delay.ts';

test('a thread that waits for a core is measured', async () => {
  const waitedMs = cpuWait();
  if (process.platform !== 'linux') {
    expect(waitedMs()).toBe(0);
    return;
  }
  const spin = 'for (;;);';
  const others = Array.from({ length: 2 * availableParallelism() }, () => spawn(process.execPath, ['-e', spin]));
  try {
    const before = waitedMs();
    // Ends as soon as it has been kept waiting, which with twice as many others as cores it is.
    while (waitedMs() <= before) await new Promise((resolve) => setImmediate(resolve));
    expect(waitedMs()).toBeGreaterThan(before);
  } finally {
    for (const other of others) other.kill('SIGKILL');
  }
});
