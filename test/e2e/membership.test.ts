/**
 * Membership changes through a follower, with Debian's etcdctl 3.4: it gets the same responses as from etcd. The same
 * commands are run against three members of each, and what was printed is compared, ids and ports aside.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { LocalCluster } from '../../cluster/local/index.ts';
import { commandOf } from '../../cluster/process/index.ts';
import { present } from '../../src/base/index.ts';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { hasEtcd } from '../support/servers.ts';
import { startCluster } from '../support/test-cluster.ts';

const FIRST_PORT = takePorts();
/** etcd rejects changes until all members have been connected for five seconds. */
const LOOK_AGAIN_MS = 250;

type Session = (line: string) => Promise<string>;

/** Talks to the first member that follows, in etcdctl's words; ids are replaced by names. */
async function sessionWith(cluster: LocalCluster): Promise<Session> {
  const { members, leader } = await cluster.untilReady();
  const follower = present(
    members.find(({ name }) => name !== leader),
    'a follower',
  );
  await using client = connect({ endpoints: [follower.endpoint] });
  const ids = new Map((await client.memberList()).members.map(({ id, name }) => [name, id.toString(16)]));
  const env = { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: follower.endpoint };
  return async (line) => {
    const words = line.split(' ').map((word) => ids.get(word) ?? word);
    const { stdout, stderr } = await runProgram('etcdctl', ['--command-timeout=20s', ...words], { env });
    const added = /^Member +([0-9a-f]+) added/.exec(stdout)?.[1];
    if (added !== undefined) ids.set('n4', added);
    const errors = stderr.replace(/^\{.*"error":"rpc error: code = (\w+) desc = (.*)"\}$/gm, '$1 $2');
    return `${stdout}${errors}`.replaceAll(/ +[0-9a-f]{13,16}\b/g, ' ID').replace(/CLUSTER="(.*)"/, inOrder);
  };
}

/** Members come in the order of their ids, which are drawn again each time. */
const inOrder = (_: string, members: string): string => `CLUSTER="${members.split(',').sort().join()}"`;

/** Tried again while the response is this one, which only time will change. */
async function retrying(session: Session, line: string, unlike: RegExp): Promise<string> {
  for (;;) {
    const response = await session(line);
    if (!unlike.test(response)) return response;
    await sleep(LOOK_AGAIN_MS);
  }
}

/** Two of the first voters: one that neither leads nor is the client's endpoint, and the leader. */
async function rolesOf(cluster: LocalCluster, learner: string): Promise<readonly string[]> {
  const { members, leader = '' } = await cluster.untilReady();
  const following = members.filter(({ name }) => name !== leader && name !== learner).map(({ name }) => name);
  return [following[1] ?? '', leader];
}

const url = (number: number): string => `http://127.0.0.1:${FIRST_PORT + 2 * number - 1}`;

const REJECTED_AT_FIRST: readonly string[] = [
  'member promote 123',
  'member promote n1',
  'member remove 123',
  `member update 123 --peer-urls=${url(9)}`,
  `member update n1 --peer-urls=${url(2)}`,
  'member add n9 --peer-urls=nonsense',
];

async function transcript(server: string | undefined): Promise<readonly string[]> {
  await using cluster = await startCluster({ command: commandOf(server), firstPort: FIRST_PORT });
  const session = await sessionWith(cluster);
  const outputs: string[] = [];
  const say = async (line: string): Promise<void> => void outputs.push(`${line}: ${await session(line)}`);
  for (const line of REJECTED_AT_FIRST) await say(line);
  outputs.push(await retrying(session, `member add n9 --peer-urls=${url(2)}`, /unhealthy/));
  outputs.push(await retrying(session, `member add n4 --learner --peer-urls=${url(7)}`, /unhealthy/));
  await say('member promote n4');
  await say(`member add n5 --learner --peer-urls=${url(5)}`);
  await say('member remove n4');
  await say(`member update n3 --peer-urls=${url(3)},${url(6)}`);
  const learner = await cluster.add({ isLearner: true });
  await using client = connect({ endpoints: cluster.endpoints });
  const { id } = present(
    (await client.memberList()).members.find(({ isLearner }) => isLearner),
    'the learner',
  );
  outputs.push(`promoted: ${await retrying(session, `member promote ${id.toString(16)}`, /in sync with leader/)}`);
  outputs.push(`once more: ${await session(`member promote ${id.toString(16)}`)}`);
  // A learner can be promoted before it has published its name. Until then it counts as not started, not as down.
  await expect.poll(async () => (await client.memberList()).members.map(({ name }) => name)).toContain(learner);
  await cluster.kill(learner);
  // Three voters of four are there: one may go, and then no other whose going would leave one of two.
  const [bystander = '', leads = ''] = await rolesOf(cluster, learner);
  outputs.push(`one goes: ${await session(`member remove ${bystander}`)}`);
  outputs.push(`and another: ${await session(`member remove ${leads}`)}`);
  return outputs;
}

test.skipIf(!hasEtcd())("a follower responds to etcdctl's member commands as etcd does", async () => {
  const ours = await transcript(undefined);
  expect(ours).toEqual(await transcript('etcd'));
});

test('a cluster of one grows, member by member', async () => {
  await using cluster = await startCluster({ size: 1 });
  for (const name of ['n2', 'n3']) {
    expect(await cluster.add()).toBe(name);
    await cluster.untilReady();
  }
  await using client = connect({ endpoints: cluster.endpoints });
  expect((await client.memberList()).members.map((member) => member.name).sort()).toEqual(['n1', 'n2', 'n3']);
});
