/**
 * Watchers whose user may not read their range any more are ended, before they get anything more; the others
 * continue.
 */

import { expect, test } from 'vitest';
import type { AuthRequest } from '../../../src/auth/index.ts';
import { PermissionReview } from '../../../src/rpc/watch/watch-service.ts';
import { Scheduler } from '../../../src/scheduler/index.ts';
import { FakeMember } from '../../support/fake-member.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { people, tokenOf } from '../../support/test-auth.ts';
import { Conversation, microtasks } from './conversation.ts';

const DENIED = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';

function change(member: FakeMember, request: AuthRequest): void {
  member.auth.apply(request);
  member.authTracker.applied(request, 1);
}

async function watching(): Promise<{ member: FakeMember; talk: Conversation }> {
  const member = new FakeMember();
  people(member, {
    alice: [
      { type: 'read', key: 'a', rangeEnd: 'f' },
      { type: 'read', key: 'm', rangeEnd: '' },
    ],
  });
  const talk = new Conversation({ member, token: tokenOf('alice') });
  talk.create({ key: 'b', watch_id: 1 });
  talk.create({ key: 'm', watch_id: 2 });
  talk.create({ key: 'a', range_end: 'f', watch_id: 3 });
  await talk.receives();
  return { member, talk };
}

const revoke: AuthRequest = { kind: 'authRoleRevokePermission', role: 'alice', range: { key: 'a', rangeEnd: 'f' } };

test('a revoked permission ends its watchers, and their queued events are not sent', async () => {
  const { member, talk } = await watching();
  talk.write('b=1', 'm=1');
  change(member, revoke);
  expect(await talk.receives()).toEqual([
    `w1 rev=2 canceled '${DENIED}'`,
    `w3 rev=2 canceled '${DENIED}'`,
    'w2 rev=2 put m=1@2',
  ]);
  talk.write('b=2', 'm=2');
  expect(await talk.receives()).toEqual(['w2 rev=3 put m=2@3']);
});

test('a deleted user ends the watchers', async () => {
  const { member, talk } = await watching();
  change(member, { kind: 'authUserDelete', name: 'alice' });
  expect(await talk.receives()).toEqual([1, 2, 3].map((id) => `w${id} rev=1 canceled '${DENIED}'`));
});

test('after a token has expired its watchers continue, but no new ones begin', async () => {
  const { member, talk } = await watching();
  member.authTracker.tokens.forgetAll();
  change(member, { kind: 'authUserAdd', name: 'bob', passwordHash: '', noPassword: false });
  talk.write('b=1');
  talk.create({ key: 'c' });
  expect((await talk.receives()).sort()).toEqual([
    "w-1 rev=2 created canceled 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token'",
    'w1 rev=2 put b=1@2',
    'w3 rev=2 put b=1@2',
  ]);
});

test('a stream that has an event before it was reviewed checks first', async () => {
  const { member, talk } = await watching();
  // Time passes at each reading of the clock, so no slice has any left.
  let now = talk.clock.now();
  talk.clock.now = () => (now += 10);
  change(member, revoke);
  talk.write('b=1', 'm=1');
  await microtasks();
  expect((await talk.receives()).sort()).toEqual([
    `w1 rev=2 canceled '${DENIED}'`,
    'w2 rev=2 put m=1@2',
    `w3 rev=2 canceled '${DENIED}'`,
  ]);
});

test('very many streams check their watchers in time slices, also when permissions change again meanwhile', () => {
  const clock = new SimulatedClock();
  let now = 0;
  clock.now = () => (now += 0.01);
  const review = new PermissionReview(new Scheduler(clock));
  const seen: number[] = Array.from({ length: 1000 }, () => 0);
  for (const at of seen.keys()) review.streams.add({ review: () => (seen[at] = review.changes) });
  const visited = (): number => seen.filter((changes) => changes === review.changes).length;
  review.changed();
  expect(visited()).toBeGreaterThan(0);
  expect(visited()).toBeLessThan(500);
  review.changed();
  let iterations = 0;
  for (; clock.nextAt() !== undefined; iterations++) clock.step();
  expect(visited()).toBe(1000);
  expect(iterations).toBeGreaterThan(5);
});

test('turning auth on ends the watchers without a user', async () => {
  const member = new FakeMember();
  const talk = new Conversation({ member });
  talk.create({ key: 'b', watch_id: 1 });
  await talk.receives();
  people(member, {});
  change(member, { kind: 'authRoleAdd', role: 'any' });
  expect(await talk.receives()).toEqual([
    "w1 rev=1 canceled 'rpc error: code = InvalidArgument desc = etcdserver: user name is empty'",
  ]);
});
