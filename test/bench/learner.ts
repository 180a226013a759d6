/** A learner that joins a cluster of one, and gets all of its data. */

import { connect } from '../../src/client/index.ts';
import { revisionOf, statusOf } from './raw-call.ts';
import { ALONE, BenchServer, peerUrlOf, type ServerOptions } from './server-process.ts';

const NAME = 'learner';

/** It runs on the core of `member`. After `use` it is ended and removed. */
export async function withLearner<T>(
  member: BenchServer,
  { dataDir, clientPort }: Pick<ServerOptions, 'dataDir' | 'clientPort'>,
  use: (learner: BenchServer) => Promise<T>,
): Promise<T> {
  const revision = await revisionOf(member.port);
  await using client = connect({ endpoints: [`127.0.0.1:${member.port}`] });
  const { added } = await client.memberAdd([peerUrlOf(clientPort)], { isLearner: true });
  const initialCluster = `${ALONE}=${peerUrlOf(member.port)},${NAME}=${peerUrlOf(clientPort)}`;
  const learner = await BenchServer.start({
    ...member.options,
    dataDir,
    clientPort,
    membership: { name: NAME, initialCluster, joins: true },
    isReady: (port) =>
      statusOf(port).then(
        (status) => status.revision >= revision,
        () => false,
      ),
  });
  try {
    return await use(learner);
  } finally {
    await learner.kill();
    await client.memberRemove(added.id);
  }
}
