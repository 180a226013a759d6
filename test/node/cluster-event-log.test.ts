import { expect, test } from 'vitest';
import type { Alarm, ClusterMember } from '../../src/machine/index.ts';
import { ClusterEventLog } from '../../src/node/membership/cluster-event-log.ts';
import { MemoryLogger } from '../support/memory-logger.ts';

const member = (id: bigint, more: Partial<ClusterMember> = {}): ClusterMember => ({
  id,
  name: `n${id}`,
  peerUrls: [`http://n${id}:2380`],
  clientUrls: [],
  isLearner: false,
  ...more,
});

const state = (
  members: readonly ClusterMember[],
  alarms: readonly Alarm[] = [],
): ConstructorParameters<typeof ClusterEventLog>[2] => ({ membership: { list: () => members }, alarms: () => alarms });

/** The messages for each state after the first, as `message id`. */
function linesOf(...states: readonly ReturnType<typeof state>[]): string[][] {
  const logger = new MemoryLogger();
  const [first = state([]), ...later] = states;
  const news = new ClusterEventLog(logger, { clusterId: 0xcn, memberId: 1n }, first);
  return later.map((next) => {
    logger.entries.length = 0;
    news.logChanges(next);
    return logger.entries.map(({ message, fields }) => {
      const { 'cluster-id': _cluster, 'local-member-id': _member, ...own } = fields;
      return `${message} ${Object.values(own).join(' ')}`;
    });
  });
}

test('joins, promotions, new addresses and removals are logged once', () => {
  const both = [member(1n), member(2n, { isLearner: true })];
  const promoted = [member(1n), member(2n)];
  const moved = [member(1n), member(2n, { peerUrls: ['http://new:2380'] })];
  const seen = linesOf(
    state([member(1n)]),
    state(both),
    state(both),
    state(promoted),
    state(moved),
    state([member(1n)]),
  );
  expect(seen).toEqual([
    ['added member 2 http://n2:2380 true'],
    [],
    ['promote member 2'],
    ['updated member 2 http://new:2380'],
    ['removed member 2 n2 http://new:2380'],
  ]);
});

test('each alarm is logged as a warning when it is raised and disarmed', () => {
  const nospace: Alarm = { memberId: 0xabn, type: 'nospace' };
  const corrupt: Alarm = { memberId: 0xabn, type: 'corrupt' };
  const members = [member(1n)];
  const seen = linesOf(state(members), state(members, [nospace]), state(members, [nospace, corrupt]), state(members));
  expect(seen).toEqual([
    ['alarm raised NOSPACE 171'],
    ['alarm raised CORRUPT 171'],
    ['alarm disarmed NOSPACE 171', 'alarm disarmed CORRUPT 171'],
  ]);
});

test('the state at the start is logged as such', () => {
  const logger = new MemoryLogger();
  const alarm: Alarm = { memberId: 1n, type: 'nospace' };
  const own = { clusterId: 0xcn, memberId: 1n };
  const news = new ClusterEventLog(logger, own, state([member(1n), member(2n)], [alarm]));
  news.logChanges(state([member(1n), member(2n)], [alarm]));
  expect(logger.entries.map(({ level, message }) => `${level} ${message}`)).toEqual([
    'info recovered/added member from store',
    'info recovered/added member from store',
    'warn an alarm is still raised',
  ]);
  expect(logger.entries[1]?.fields).toEqual({
    'cluster-id': 0xcn,
    'local-member-id': 1n,
    'recovered-remote-peer-id': 2n,
    'recovered-remote-peer-name': 'n2',
    'recovered-remote-peer-urls': ['http://n2:2380'],
    'recovered-remote-peer-is-learner': false,
  });
});
