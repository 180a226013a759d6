import { expect, test } from 'vitest';
import { RequestError } from '../../src/base/index.ts';
import { Membership } from '../../src/machine/index.ts';
import { publishAttributes } from '../../src/node/membership/publish.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const THREE = new Membership({
  members: [1n, 2n, 3n].map((id) => ({ id, name: '', peerUrls: [], clientUrls: [], isLearner: false })),
  removed: [],
});

test('a member without a leader logs that again and again, but more and more rarely', async () => {
  const clock = new SimulatedClock();
  const logger = new MemoryLogger();
  const tries = 10_000;
  let tried = 0;
  const publishing = publishAttributes({
    clock,
    logger,
    identity: { clusterId: 1n, memberId: 1n, name: 'n1', peerUrls: [], clientUrls: [] },
    membership: () => THREE,
    proposer: { propose: () => Promise.reject(new RequestError('noLeader')) },
    readIndex: () => {
      tried++;
      return Promise.reject(new RequestError('noLeader'));
    },
    isStopped: () => tried === tries,
    failpoints: undefined,
  });
  for (let tick = 0; tick < tries; tick++) {
    await new Promise((resolve) => setImmediate(resolve));
    clock.advance(100);
  }
  await publishing;
  const said = logger.entries.map(({ message, fields }) => [message, fields['tries']]);
  expect(logger.entries[0]?.fields['needed']).toBe('2 of 3 members that reach each other');
  expect(said).toEqual(Array.from({ length: 14 }, (_, power) => ['waiting for a leader', 2 ** power]));
});
