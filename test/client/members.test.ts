/** The client's calls that change the members. */

import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { running, watchraft } from '../support/servers.ts';

const PORT = takePorts();

test('a learner is added, moved and removed', async () => {
  await using server = await running(watchraft, PORT);
  await using client = connect({ endpoints: [server.server.endpoint] });
  // Nothing listens on these.
  const [before, after] = [`http://127.0.0.1:${PORT + 2}`, `http://127.0.0.1:${PORT + 3}`];
  const { added } = await client.memberAdd([before], { isLearner: true });
  expect(added).toMatchObject({ peerUrls: [before], isLearner: true });

  const moved = expect.objectContaining({ id: added.id, peerUrls: [after], isLearner: true });
  expect((await client.memberUpdate(added.id, [after])).members).toContainEqual(moved);
  expect((await client.memberList()).members).toContainEqual(moved);

  expect((await client.memberRemove(added.id)).members).toHaveLength(1);
  await expect(client.memberUpdate(added.id, [before])).rejects.toThrow('member not found');
});
