import { describe, expect, test } from 'vitest';
import type { PeerMember, RejoinRequest, RejoinVerdict } from '../../src/codec/index.ts';
import type { ClusterMember, Replacement } from '../../src/machine/index.ts';
import { type ClusterView, decide, judge, type Round } from '../../src/node/repair/rejoin-rules.ts';

const member = (n: number, more: Partial<ClusterMember> = {}): ClusterMember => ({
  id: BigInt(n),
  name: `n${n}`,
  peerUrls: [`http://n${n}`],
  clientUrls: [],
  isLearner: false,
  ...more,
});

const NOW_MS = 1e12;
const REQUEST: RejoinRequest = { name: 'n3', peerUrls: ['http://n3'], loss: 'empty', formerId: 0n };
const RECORD: Replacement = { name: 'n3', formerIds: ['a'], wasVoter: true, atMs: NOW_MS, streak: 1 };

/** n1 leads n2 and the third member, which is down. */
function viewWith(third: Partial<ClusterMember> = {}, more: Partial<ClusterView> = {}): ClusterView {
  const members = more.members ?? [member(1), member(2), member(3, third)];
  return {
    self: 1n,
    isEnabled: true,
    isConfirmedLeader: true,
    isBlank: false,
    members,
    voters: members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
    hasHadLog: (id) => members.some((one) => one.id === id && one.name !== ''),
    isConnected: (id) => id !== 3n,
    wallMs: NOW_MS,
    electionMs: 1000,
    ...more,
  };
}

describe('judge', () => {
  test('replaces a member that has had a log, and records what it was', () => {
    expect(judge(REQUEST, viewWith())).toEqual({
      kind: 'replace',
      old: member(3),
      replacement: { ...RECORD, formerIds: ['3'] },
    });
    expect(judge(REQUEST, viewWith({ isLearner: true }))).toMatchObject({ replacement: { wasVoter: false } });
    const unpromoted = viewWith({ isLearner: true, replacement: RECORD }, { wallMs: NOW_MS + 10_000 });
    expect(judge(REQUEST, unpromoted)).toMatchObject({ replacement: { wasVoter: true, formerIds: ['a', '3'] } });
  });

  test('hands out an unused id, also without the flag, but only as a confirmed leader', () => {
    expect(judge(REQUEST, viewWith({ name: '' }, { isEnabled: false }))).toEqual({ kind: 'join', id: 3n });
    expect(judge(REQUEST, viewWith({ name: '' }, { isConfirmedLeader: false }))).toEqual({ kind: 'notLeader' });
    expect(judge(REQUEST, viewWith({ name: '' }, { hasHadLog: () => true })).kind).toBe('replace');
  });

  test('lets the second of two voters start without a leader, unless it has had a log', () => {
    const pair = (name: string): ClusterView =>
      viewWith({}, { members: [member(1), member(3, { name })], isConfirmedLeader: false });
    expect(judge(REQUEST, pair(''))).toEqual({ kind: 'join', id: 3n });
    expect(judge(REQUEST, pair('n3'))).toEqual({ kind: 'notLeader' });
  });

  const pending = member(4, { isLearner: true, replacement: { ...RECORD, name: 'n4' } });
  test.each<[string, Partial<ClusterView>]>([
    ['is still connected', { isConnected: () => true }],
    ['without --auto-rejoin', { isEnabled: false }],
    ['no majority', { isConnected: () => false }],
    ['replacement of n4 has not finished', { members: [member(1), member(2), member(3), pending] }],
  ])('waits: %s', (reason, more) => {
    expect(judge(REQUEST, viewWith({}, more))).toEqual({ kind: 'wait', reason: expect.stringContaining(reason) });
  });

  test.each([
    [1, 10_000],
    [3, 40_000],
    [30, 1_800_000],
  ])('backs off after %i replacements for %i ms, and forgets them after an hour', (streak, backoffMs) => {
    const after = (ms: number): unknown =>
      judge(REQUEST, viewWith({ replacement: { ...RECORD, streak } }, { wallMs: NOW_MS + ms }));
    expect(after(backoffMs - 1)).toMatchObject({ kind: 'wait' });
    expect(after(backoffMs)).toMatchObject({ replacement: { streak: streak + 1 } });
    expect(after(3_600_000)).toMatchObject({ replacement: { streak: 1 } });
  });

  test('rejects strangers, and members that an operator has removed', () => {
    const old = viewWith({ replacement: RECORD }, { wallMs: 0 });
    expect(judge({ ...REQUEST, peerUrls: ['http://n9'] }, old).kind).toBe('notMember');
    expect(judge({ ...REQUEST, name: 'n9' }, old).kind).toBe('notMember');
    expect(judge({ ...REQUEST, name: 'n9' }, viewWith({ name: '', replacement: RECORD })).kind).toBe('notMember');
    expect(judge({ ...REQUEST, loss: 'removed', formerId: 0xbn }, old).kind).toBe('notMember');
    expect(judge({ ...REQUEST, loss: 'removed', formerId: 0xan }, viewWith({ name: '' })).kind).toBe('notMember');
    expect(judge({ ...REQUEST, loss: 'removed', formerId: 0xan }, old).kind).toBe('replace');
  });
});

describe('decide', () => {
  /** A verdict; or the members that an older release lists; or silence. */
  type Response = RejoinVerdict['kind'] | readonly PeerMember[] | undefined;

  function decisionOn(responses: readonly Response[], isBlank = true): string {
    const initial = responses.map((_, i) => [`http://n${i + 1}`]);
    const round: Round = {
      request: REQUEST,
      isBlank,
      initial,
      responses: responses.flatMap((response, i) => {
        const common = { from: initial[i] ?? [], clusterId: 1n, members: [] };
        if (typeof response === 'string') return [{ ...common, verdict: { kind: response, id: 4n, reason: '' } }];
        return response === undefined ? [] : [{ ...common, members: response }];
      }),
    };
    return decide(round).kind;
  }

  const unnamed = [1, 2, 3].map((n) => member(n, { name: '' }));
  const added = [member(1), member(2), member(3, { name: '' })];
  const started = [member(1), member(2), member(3)];
  test.each<[readonly Response[], string]>([
    [['blank', 'blank'], 'bootstrap'],
    [['blank', undefined], 'wait'],
    [[undefined, undefined], 'wait'],
    [['blank', 'lost'], 'wait'],
    [['blank', 'notLeader'], 'wait'],
    [['notLeader', 'join'], 'join'],
    [[undefined, 'notMember'], 'notMember'],
    // The first address belongs to another cluster by now.
    [['notMember', 'join'], 'join'],
    [['notMember', 'wait'], 'wait'],
    [['wait', 'join'], 'join'],
    [['blank', unnamed], 'bootstrap'],
    [[added, added], 'join'],
    [[added, undefined], 'wait'],
    [[added, 'blank'], 'wait'],
    [[added, started], 'wait'],
    [[started, 'join'], 'join'],
  ])('%#', (responses, expected) => {
    expect(decisionOn(responses)).toBe(expected);
  });

  test('a member that knows of earlier data never bootstraps', () => {
    expect(decisionOn(['blank', 'blank'], false)).toBe('wait');
  });
});
