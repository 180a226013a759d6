/** Proposals that a leader cannot take yet wait for it, within a limit. */

import { expect, test } from 'vitest';
import type { Bytes, RequestError } from '../../src/base/index.ts';
import { ProposalQueue, type ProposalQueueOptions, WAITING_BYTES_MAX } from '../../src/node/propose/proposal-queue.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const LEADERLESS_MS = 5000;

/** A leader that takes proposals up to its capacity. */
class Leader {
  readonly isLeader = true;
  readonly isTransferring = false;
  readonly leader = '1';
  readonly term = 1;
  readonly taken: Bytes[] = [];
  hasRoom = true;

  propose(proposals: readonly Bytes[]): ReturnType<ProposalQueueOptions['raft']['propose']> {
    if (!this.hasRoom) return { kind: 'rejected', reason: 'tooManyUncommitted' };
    this.taken.push(...proposals);
    return { kind: 'appended', index: this.taken.length - proposals.length + 1, term: 1 };
  }
  proposeConfigurationChange(): ReturnType<ProposalQueueOptions['raft']['proposeConfigurationChange']> {
    return { kind: 'rejected', reason: 'tooManyUncommitted' };
  }
}

function setUp(): { queue: ProposalQueue; leader: Leader; clock: SimulatedClock; woken: () => number } {
  const clock = new SimulatedClock();
  const leader = new Leader();
  let woken = 0;
  const wake = (): void => void woken++;
  const queue = new ProposalQueue({ clock, raft: leader, isConnected: () => true, leaderlessMs: LEADERLESS_MS, wake });
  return { queue, leader, clock, woken: () => woken };
}

function proposed(codes: string[] = []): { isAwaited: boolean; failed: (error: RequestError) => void } {
  return { isAwaited: true, failed: ({ code }) => void codes.push(code) };
}

test('proposals wait, in their order, while too much is uncommitted', () => {
  const { queue, leader, clock, woken } = setUp();
  const codes: string[] = [];
  const [first, second, third] = [1, 2, 3].map((byte) => Uint8Array.of(byte)) as [Bytes, Bytes, Bytes];
  queue.add(first, proposed(codes));
  queue.handOver();
  leader.hasRoom = false;
  queue.add(second, proposed(codes));
  queue.handOver();
  queue.add(third, proposed(codes));
  clock.advance(2 * LEADERLESS_MS);
  queue.tick();
  queue.handOver();
  expect(leader.taken).toEqual([first]);
  leader.hasRoom = true;
  const before = woken();
  queue.applied(1, 1);
  expect(woken()).toBe(before + 1);
  queue.handOver();
  expect(leader.taken).toEqual([first, second, third]);
  expect(codes).toEqual([]);
});

test('a change of members does not wait for space', () => {
  const codes: string[] = [];
  setUp().queue.change({ kind: 'leaveJoint' }, new Uint8Array(), proposed(codes).failed);
  expect(codes).toEqual(['tooManyRequests']);
});

test('the bytes that wait are bounded, and those of proposals that nobody awaits are given back', () => {
  const { queue, leader } = setUp();
  leader.hasRoom = false;
  const codes: string[] = [];
  const large = new Uint8Array(WAITING_BYTES_MAX / 2);
  const given = proposed(codes);
  for (let count = 0; count < 3; count++) queue.add(large, given);
  expect(codes).toEqual(['tooManyRequests']);
  queue.handOver();
  given.isAwaited = false;
  queue.tick();
  queue.add(large, proposed(codes));
  queue.add(large, proposed(codes));
  expect(codes).toEqual(['tooManyRequests']);
});
