/** The next file of a log is made slowly, but in time. */

import { setImmediate as nextTick } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Wal } from '../../src/storage/wal/wal.ts';
import { ZEROS_PAUSE_MS } from '../../src/storage/wal/wal-zeros.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const MB = 1024 * 1024;

/** A log with files of 4 MB that has just begun to make its next one. */
async function halfFull() {
  const disk = new MemoryDisk();
  const clock = new SimulatedClock();
  await disk.makeDirectory('/wal');
  const wal = await Wal.create(disk, '/wal', { nodeId: 1n, clusterId: 1n }, { clock, segmentBytes: 4 * MB });
  const append = (megabytes: number): Promise<void> =>
    wal.append([{ type: 'normal', term: 1, index: wal.lastIndex + 1, data: new Uint8Array(megabytes * MB) }]);
  const spareMegabytes = async (): Promise<number> => {
    for (let turns = 0; turns < 50; turns++) await nextTick();
    return (await (await disk.open('/wal/spare-1.tmp')).sizeBytes()) / MB;
  };
  await append(2);
  return { wal, clock, append, spareMegabytes };
}

test('it grows a little after each pause, and keeps ahead of the log', async () => {
  const { wal, clock, append, spareMegabytes } = await halfFull();
  expect(await spareMegabytes()).toBe(1);
  clock.advance(ZEROS_PAUSE_MS);
  expect(await spareMegabytes()).toBe(1.125);
  await append(0.5);
  expect(await spareMegabytes()).toBe(2.125);
  await append(0.5);
  expect(await spareMegabytes()).toBe(4);
  await wal.close();
});

test('neither a write that needs it nor the end waits for a pause', async () => {
  const { wal, append, spareMegabytes } = await halfFull();
  await spareMegabytes();
  await append(2.5);
  await wal.close();
  expect(wal.lastIndex).toBe(2);
});

test('the end does not finish it', async () => {
  const { wal, spareMegabytes } = await halfFull();
  await spareMegabytes();
  await wal.close();
  expect(await spareMegabytes()).toBeLessThanOrEqual(2);
});
