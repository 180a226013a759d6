/** Cases beside the traces and walks: limits, a start after a torn write, and wrong use. */

import { expect, test } from 'vitest';
import { bytesOf, SeededPrng } from '../../src/base/index.ts';
import {
  bootstrapped,
  configurationOf,
  type Entry,
  LIMITS_DEFAULT,
  type Limits,
  type Message,
  type MessageOf,
  Raft,
  type Stored,
} from '../../src/raft/index.ts';
import type { MessageBody } from '../../src/raft/message.ts';

const LIMITS: Limits = { ...LIMITS_DEFAULT, electionTicks: 10 };

function start(stored: Stored, limits: Partial<Limits> = {}, applied = 0): Raft {
  return new Raft({ id: '1', limits: { ...LIMITS, ...limits }, prng: new SeededPrng(7), stored, applied });
}

/** Does all there is to do, with a disk and a state machine that take no time. Returns what was sent. */
function settle(raft: Raft): Message[] {
  const sent: Message[] = [];
  while (raft.flush()) {
    const { write, messages, committed } = raft.ready();
    sent.push(...messages);
    if (write !== undefined) raft.persisted(write.number);
    const last = committed.at(-1);
    if (last !== undefined) raft.appliedTo(last.index);
  }
  return sent;
}

function deliver(raft: Raft, from: string, body: MessageBody, term = raft.term): Message[] {
  raft.step({ ...body, from, to: raft.id, term });
  return settle(raft);
}

const vote = (kind: 'requestVoteResponse' | 'requestPreVoteResponse') => ({ kind, granted: true }) as const;

/** Member 1 of 1 2 3, leading, with the followers' logs as far as the empty entry of its term. */
function leader(limits: Partial<Limits> = {}): Raft {
  const raft = start(bootstrapped(['1', '2', '3'], bytesOf('')), limits);
  raft.campaign();
  settle(raft);
  deliver(raft, '2', vote('requestPreVoteResponse'), raft.term + 1);
  deliver(raft, '2', vote('requestVoteResponse'));
  for (const id of ['2', '3']) deliver(raft, id, { kind: 'appendEntriesAccepted', index: 2 });
  expect(raft.isLeader).toBe(true);
  return raft;
}

function follower(limits: Partial<Limits> = {}): Raft {
  const raft = start(bootstrapped(['1', '2', '3'], bytesOf('')), limits);
  settle(raft);
  deliver(raft, '2', { kind: 'heartbeat', commit: 0, round: 0 }, 5);
  expect(raft.leader).toBe('2');
  return raft;
}

const ofKind = <Kind extends MessageBody['kind']>(messages: readonly Message[], kind: Kind): MessageOf<Kind>[] => {
  return messages.filter((message): message is MessageOf<Kind> => message.kind === kind);
};

function ticksToCampaign(raft: Raft): number {
  for (let ticks = 1; ; ticks++) {
    raft.tick();
    if (ofKind(settle(raft), 'requestPreVote').length > 0) return ticks;
  }
}

test('a follower says how many ticks may pass before one of them matters', () => {
  expect(leader().idleTicks).toBe(0);
  const raft = follower();
  const { idleTicks } = raft;
  expect(idleTicks).toBe(LIMITS.electionTicks - 1);
  for (let tick = 0; tick < idleTicks; tick++) raft.tick();
  expect([raft.flush(), raft.idleTicks]).toEqual([false, 0]);
  deliver(raft, '2', { kind: 'heartbeat', commit: 0, round: 0 });
  expect(raft.idleTicks).toBe(idleTicks);
  raft.readIndex();
  expect(raft.idleTicks, 'the request may time out').toBe(0);
});

test('a single voter leads, and commits what is on its disk', () => {
  const raft = start(bootstrapped(['1'], bytesOf('')));
  raft.campaign();
  settle(raft);
  expect(raft.isLeader).toBe(true);
  expect(raft.propose([bytesOf('x')])).toEqual({ kind: 'appended', index: 3, term: 2 });
  const { write, committed } = raft.ready();
  expect(committed).toEqual([]);
  expect(raft.flush()).toBe(false);
  raft.persisted(write?.number ?? 0);
  expect(raft.ready().committed.map(({ index }) => index)).toEqual([3]);
  const requestId = raft.readIndex();
  expect(raft.ready().reads).toEqual([{ requestId, index: 3 }]);
});

test('proposals beyond the uncommitted limit are rejected until something is committed; a single large one is taken', () => {
  const raft = leader({ uncommittedBytesMax: 90 });
  const large = bytesOf('.'.repeat(1000));
  expect(raft.propose([large]).kind).toBe('appended');
  settle(raft);
  expect(raft.propose([bytesOf('x')])).toEqual({ kind: 'rejected', reason: 'tooManyUncommitted' });
  deliver(raft, '2', { kind: 'appendEntriesAccepted', index: 3 });
  expect(raft.propose([bytesOf('x'), bytesOf('y')]).kind).toBe('appended');
  expect(raft.propose([bytesOf('z')]).kind).toBe('rejected');
});

test('append messages are bounded in bytes, and the window in messages', () => {
  const raft = leader({ appendBytesMax: 100, inflightMessagesMax: 3 });
  raft.propose(Array.from({ length: 20 }, () => bytesOf('0123456789')));
  const appends = ofKind(settle(raft), 'appendEntries').filter(({ to }) => to === '2');
  expect(appends.map(({ entries }) => entries.length)).toEqual([2, 2, 2]);
  const more = ofKind(deliver(raft, '2', { kind: 'appendEntriesAccepted', index: 6 }), 'appendEntries');
  expect(more.filter(({ to, entries }) => to === '2' && entries.length > 0).length).toBe(2);
});

test('the window is bounded in bytes too', () => {
  const raft = leader({ appendBytesMax: 50, inflightBytesMax: 90 });
  raft.propose(Array.from({ length: 20 }, () => bytesOf('0123456789')));
  expect(ofKind(settle(raft), 'appendEntries').filter(({ to }) => to === '2').length).toBe(3);
});

test('reads beyond the limit are rejected; one acknowledged heartbeat serves all that wait', () => {
  const raft = leader({ readsWaitingMax: 3 });
  const requestIds = [raft.readIndex(), raft.readIndex(), raft.readIndex()];
  expect(raft.readIndex()).toBeUndefined();
  const heartbeats = ofKind(settle(raft), 'heartbeat');
  expect(heartbeats.map(({ to, round }) => [to, round])).toEqual([
    ['2', 1],
    ['3', 1],
  ]);
  raft.step({ kind: 'heartbeatResponse', round: 1, from: '3', to: '1', term: raft.term });
  expect(raft.ready().reads).toEqual(requestIds.map((requestId) => ({ requestId, index: 2 })));
});

test('forwarded reads and proposals are bounded, and given up without a response', () => {
  const raft = follower({ readsWaitingMax: 1, forwardsWaitingMax: 1 });
  const read = raft.readIndex();
  expect(raft.readIndex()).toBeUndefined();
  const proposal = raft.propose([bytesOf('x')]);
  expect(proposal.kind).toBe('forwarded');
  expect(raft.propose([bytesOf('y')])).toEqual({ kind: 'rejected', reason: 'tooManyForwarded' });
  settle(raft);
  for (let i = 0; i < 10; i++) {
    raft.tick();
    deliver(raft, '2', { kind: 'heartbeat', commit: 0, round: 0 });
    if (i < 9) expect(raft.readIndex()).toBeUndefined();
  }
  // `settle` has taken the outcomes with it; what counts is that there is space again.
  expect(raft.readIndex()).not.toBe(read);
  expect(raft.propose([bytesOf('z')]).kind).toBe('forwarded');
});

test('after a change of the leader forwarded proposals are reported as lost, and reads must be repeated', () => {
  const raft = follower();
  const read = raft.readIndex();
  const proposal = raft.propose([bytesOf('x')]);
  raft.step({ kind: 'heartbeat', commit: 0, round: 0, from: '3', to: '1', term: 6 });
  const { reads, proposals } = raft.ready();
  expect(reads).toEqual([{ requestId: read, index: undefined }]);
  expect(proposal.kind === 'forwarded' && proposals).toEqual([
    { requestId: proposal.kind === 'forwarded' && proposal.requestId, verdict: { kind: 'unknown' } },
  ]);
});

test('a member that is not the leader rejects forwarded proposals definitely', () => {
  const raft = follower();
  const sent = deliver(raft, '3', {
    kind: 'propose',
    requestId: 9,
    proposals: [{ kind: 'normal', data: bytesOf('x') }],
  });
  expect(ofKind(sent, 'proposeResponse')).toMatchObject([
    { to: '3', requestId: 9, verdict: { kind: 'rejected', reason: 'noLeader' } },
  ]);
});

test('committed entries are returned in portions, and none while the state machine is behind', () => {
  const raft = leader({ committedBytesMax: 70, applyingBytesMax: 100 });
  raft.propose(Array.from({ length: 10 }, (_, i) => bytesOf(`${i}`)));
  settle(raft);
  raft.step({ kind: 'appendEntriesAccepted', index: 12, from: '2', to: '1', term: raft.term });
  expect(raft.ready().committed.map(({ index }) => index)).toEqual([3, 4]);
  expect(raft.ready().committed.map(({ index }) => index)).toEqual([5, 6]);
  expect(raft.ready().committed).toEqual([]);
  raft.appliedTo(4);
  expect(raft.ready().committed.map(({ index }) => index)).toEqual([7, 8]);
});

test('after a write that was torn before its hard state, the member has given no vote in the later term', () => {
  const stored = bootstrapped(['1', '2', '3'], bytesOf(''));
  const torn: Stored = {
    ...stored,
    hardState: { term: 3, vote: '2', commit: 1 },
    entries: [...stored.entries, { kind: 'normal', index: 2, term: 5, data: bytesOf('x') }],
  };
  const raft = start(torn);
  expect(raft.status()).toMatchObject({ term: 5, vote: undefined, lastIndex: 2 });
  expect(raft.ready().write?.hardState).toEqual({ term: 5, vote: undefined, commit: 1 });
});

test('a member starts from the commit index of its state machine, if that is higher', () => {
  const stored = bootstrapped(['1', '2', '3'], bytesOf(''));
  const more: Stored = {
    ...stored,
    entries: [...stored.entries, { kind: 'normal', index: 2, term: 1, data: bytesOf('x') }],
  };
  expect(start(more, {}, 2).status()).toMatchObject({ commit: 2, applied: 2 });
  expect(() => start(more, {}, 3)).toThrow("commit 3 is beyond the log's end 2");
});

test('fast forward leaves one tick of the election timeout, and has no effect with a leader', () => {
  const stored = bootstrapped(['1', '2', '3'], bytesOf(''));
  const usual = ticksToCampaign(start(stored));
  expect(usual).toBeGreaterThanOrEqual(10);
  expect(usual).toBeLessThan(20);
  const hastened = start(stored);
  hastened.fastForward(1000);
  expect(ticksToCampaign(hastened)).toBe(usual - 9);
  const led = follower();
  const twin = follower();
  led.fastForward(1000);
  expect(ticksToCampaign(led)).toBe(ticksToCampaign(twin));
});

test('election timeouts are spread over twice the election ticks', () => {
  const seen = new Set<number>();
  for (let seed = 0; seed < 200; seed++) {
    const stored = bootstrapped(['1', '2', '3'], bytesOf(''));
    const raft = new Raft({ id: '1', limits: LIMITS, prng: new SeededPrng(seed), stored, applied: 0 });
    settle(raft);
    let ticks = 0;
    while (raft.status().role === 'follower') {
      raft.tick();
      ticks++;
    }
    seen.add(ticks);
  }
  expect([...seen].sort((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
});

test('wrong use is an error', () => {
  const raft = leader();
  expect(() => raft.persisted(999)).toThrow('write 999 is not in flight');
  expect(() => raft.propose([])).toThrow('nothing to propose');
  expect(() => deliver(raft, '2', { kind: 'heartbeat', commit: 0, round: 0 })).toThrow('both lead term');
  expect(() => deliver(raft, '2', { kind: 'appendEntriesAccepted', index: 99 })).toThrow('accepted 99, beyond');
  expect(() => raft.step({ kind: 'timeoutNow', from: '2', to: '3', term: 1 })).toThrow('message for 3 came to 1');
  expect(() => start(bootstrapped(['1'], bytesOf('')), { electionTicks: 0 })).toThrow('electionTicks must be');
  expect(() => start(bootstrapped(['1'], bytesOf('')), { heartbeatTicks: 10 })).toThrow('must be above heartbeatTicks');
});

test('a member with lazy commits learns of a commit with the next entries, when it is due, or when it waits for it', () => {
  const raft = leader();
  const accept = (index: number, lazyCommit: boolean) => {
    return ofKind(deliver(raft, '2', { kind: 'appendEntriesAccepted', index, lazyCommit }), 'appendEntries')
      .filter(({ to }) => to === '2')
      .map(({ commit, entries }) => [commit, entries.length]);
  };
  const propose = () => {
    raft.propose([bytesOf('x')]);
    const sent = ofKind(settle(raft), 'appendEntries').filter(({ to }) => to === '2');
    return sent.map(({ commit, entries }) => [commit, entries.length]);
  };
  propose();
  expect(accept(3, true)).toEqual([]);
  expect([raft.commit, raft.owesCommit]).toEqual([3, true]);
  expect(propose()).toEqual([[3, 1]]);
  expect(raft.owesCommit).toBe(false);

  expect(accept(4, true)).toEqual([]);
  raft.sendCommit(4);
  expect(ofKind(settle(raft), 'appendEntries')).toMatchObject([{ to: '2', commit: 4, entries: [], quiet: true }]);
  expect(raft.owesCommit).toBe(false);

  propose();
  expect(accept(5, false)).toEqual([[5, 0]]);

  propose();
  expect(accept(6, true)).toEqual([]);
  deliver(raft, '2', { kind: 'readIndex', requestId: 1 });
  const response = deliver(raft, '3', { kind: 'heartbeatResponse', round: 1 });
  expect(ofKind(response, 'readIndexResponse')).toMatchObject([{ to: '2', index: 6 }]);
  const notified = ofKind(response, 'appendEntries').filter(({ to }) => to === '2');
  expect(notified).toMatchObject([{ commit: 6, entries: [] }]);
});

test('a removed member is served until it has learned of its removal', () => {
  const raft = leader();
  raft.proposeConfigurationChange({ kind: 'change', changes: [{ kind: 'remove', id: '3' }] }, bytesOf(''));
  const sent = ofKind(settle(raft), 'appendEntries');
  expect(sent.map(({ to, entries }) => [to, entries.length])).toEqual([
    ['2', 1],
    ['3', 1],
  ]);
  const notified = ofKind(deliver(raft, '2', { kind: 'appendEntriesAccepted', index: 3 }), 'appendEntries');
  expect(notified.map(({ to, commit }) => [to, commit])).toEqual([
    ['2', 3],
    ['3', 3],
  ]);
  expect(raft.status().configuration).toEqual(configurationOf(['1', '2']));
  for (let i = 0; i < 10; i++) {
    raft.tick();
    deliver(raft, '2', { kind: 'heartbeatResponse', round: 0 });
  }
  expect(raft.status().progress.map(({ id }) => id)).toEqual(['1', '2']);
});

/**
 * Member 1 with entries of term 1 at 1 to 4 on its disk, following 2 in term 5. Only the first is known to be
 * committed.
 */
function withTail(): Raft {
  const stored = bootstrapped(['1', '2', '3'], bytesOf(''));
  const tail = [2, 3, 4].map((index) => ({ kind: 'normal', index, term: 1, data: bytesOf('x') }) as const);
  const raft = start({ ...stored, entries: [...stored.entries, ...tail] });
  settle(raft);
  deliver(raft, '2', { kind: 'heartbeat', commit: 0, round: 0 }, 5);
  return raft;
}

const append = (prevIndex: number, entries: readonly Entry[], commit: number, quiet = false) => {
  return { kind: 'appendEntries', prevIndex, prevTerm: 1, entries, commit, quiet } as const;
};

test('a follower commits only entries that the message has confirmed', () => {
  const raft = withTail();
  const entry = { kind: 'normal', index: 2, term: 1, data: bytesOf('x') } as const;
  expect(ofKind(deliver(raft, '2', append(1, [entry], 4)), 'appendEntriesAccepted')).toMatchObject([{ index: 2 }]);
  expect(raft.status()).toMatchObject({ commit: 2, lastIndex: 4 });
});

/** The leader sends the entry at `index`, which is committed. */
function appendOne(raft: Raft, index: number): void {
  const entries: Entry[] = [{ kind: 'normal', index, term: 5, data: new Uint8Array(300) }];
  const prevTerm = index === 2 ? 1 : 5;
  const envelope = { from: '2', to: '1', term: 5 };
  raft.step({
    ...envelope,
    kind: 'appendEntries',
    prevIndex: index - 1,
    prevTerm,
    entries,
    commit: index,
    quiet: false,
  });
}

test('a follower whose disk hangs takes only so much, and continues when it writes again', () => {
  const raft = follower({ unwrittenBytesMax: 1000 });
  const writes: number[] = [];
  for (let index = 2; index < 10; index++) {
    appendOne(raft, index);
    while (raft.flush()) {
      const { write } = raft.ready();
      if (write !== undefined) writes.push(write.number);
    }
  }
  // Four entries are 1328 bytes.
  expect(raft.status().lastIndex).toBe(5);
  for (const number of writes) raft.persisted(number);
  expect(ofKind(settle(raft), 'appendEntriesAccepted').at(-1)?.index).toBe(5);
  appendOne(raft, 6);
  expect(raft.status().lastIndex).toBe(6);
});

test('a follower whose state machine is stuck takes only so much, and continues with it', () => {
  const raft = follower({ unappliedBytesMax: 1000 });
  for (let index = 2; index < 10; index++) {
    appendOne(raft, index);
    while (raft.flush()) {
      const { write } = raft.ready();
      if (write !== undefined) raft.persisted(write.number);
    }
  }
  expect(raft.status().lastIndex).toBe(5);
  raft.appliedTo(3);
  appendOne(raft, 6);
  appendOne(raft, 7);
  appendOne(raft, 8);
  expect(raft.status().lastIndex).toBe(7);
});

test('a quiet append moves the commit index and gets a response only where the logs do not agree', () => {
  const raft = withTail();
  expect(deliver(raft, '2', append(3, [], 3, true))).toEqual([]);
  expect(raft.status()).toMatchObject({ commit: 3 });
  expect(deliver(raft, '2', append(2, [], 2, true))).toEqual([]);
  expect(deliver(raft, '2', append(7, [], 7, true))).toMatchObject([{ kind: 'appendEntriesRejected', prevIndex: 7 }]);
});

test('an old append is acknowledged as far as the logs certainly agree, and removes nothing', () => {
  const raft = withTail();
  deliver(raft, '2', append(2, [], 2));
  expect(ofKind(deliver(raft, '2', append(1, [], 1)), 'appendEntriesAccepted')).toMatchObject([{ index: 2 }]);
  expect(raft.status()).toMatchObject({ commit: 2, lastIndex: 4 });
});
