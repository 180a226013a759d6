/** `watchraft revert`: prints how a prefix differs from an earlier point, and with --apply writes it back. */

import {
  applyRevert,
  clusterIdOf,
  describePoint,
  keysInArchive,
  keysInCluster,
  planRevert,
  type RevertPlan,
  readPresent,
  transactionsFor,
  withPoint,
  withState,
} from '../../archive/index.ts';
import { type Client, ClientError, connect } from '../../client/index.ts';
import { REVERT_USAGE, type RevertConfig, revertConfig } from '../../config/index.ts';
import { EXIT_ERROR, type ProgramIo, runCommand } from '../command.ts';
import { counted, shownKey } from '../text.ts';
import { archiveAt, wantedPoint, withProgress } from './open-archive.ts';

const LINES_PER_WRITE = 1000;

/** `argv` begins after the word `revert`. Resolves to the exit code. */
export function revertCommand(argv: readonly string[], io: ProgramIo): Promise<number> {
  return runCommand({ name: 'revert', usage: REVERT_USAGE, argv, io }, async () => {
    const config = revertConfig(argv, io);
    const client = connect(config.connection);
    try {
      const { plan, revision } = await planFor(client, config, io);
      printPlan(plan, io);
      if (plan.writes.length + plan.leaseEnded.length + plan.unchanged === 0) {
        io.err(`Warning: no key has the prefix ${shownKey(config.prefix)}, neither now nor at that point\n`);
      }
      if (plan.writes.length === 0) io.out('Nothing to change.\n');
      else if (config.applies) return await apply(client, plan, { ...config, toRevision: revision }, io);
      else {
        const transactions = counted(transactionsFor(plan, config.operationsMax), 'transaction');
        io.out(`Nothing was changed. --apply would write ${counted(plan.writes.length, 'key')} in ${transactions}.\n`);
      }
      return 0;
    } finally {
      client.close();
    }
  });
}

async function planFor(
  client: Client,
  config: RevertConfig,
  io: ProgramIo,
): Promise<{ readonly plan: RevertPlan; readonly revision: number }> {
  const { prefix, from } = config;
  const wanted = wantedPoint('to', config);
  const present = await withProgress(io, (progress) => readPresent(client, prefix, progress));
  if (from === undefined && wanted.kind === 'revision') {
    const { revision } = wanted;
    const plan = await planRevert(client, present, keysInCluster(client, prefix, revision)).catch((cause: unknown) => {
      if (!(cause instanceof ClientError) || cause.code !== 'compacted') throw cause;
      throw new Error(`the cluster has compacted revision ${revision}: give an archive with --from`, { cause });
    });
    io.out(`Reverting ${shownKey(prefix)} to revision ${revision} of the cluster.\n`);
    return { plan, revision };
  }
  const archive = await archiveAt(from ?? '', config.identity, io);
  const warn = (message: string): void => io.err(`Warning: ${message}\n`);
  const [archived, live] = [archive.manifest.clusterId, await clusterIdOf(client, prefix)];
  // A cluster that was restored has a new id, so this is no error.
  if (archived !== live) warn(`--from is the archive of cluster ${archived}, and --endpoints is cluster ${live}`);
  const { plan, point } = await withProgress(io, (progress) =>
    withPoint(archive, wanted, warn, (chosen) =>
      withState(archive, chosen, progress, async (state) => ({
        point: chosen,
        plan: await planRevert(client, present, keysInArchive(state, prefix)),
      })),
    ),
  );
  io.out(`Reverting ${shownKey(prefix)} to ${describePoint(point)} of the archive.\n`);
  return { plan, revision: point.revision };
}

function printPlan({ writes, leaseEnded }: RevertPlan, io: ProgramIo): void {
  printEach(writes, ({ action, key }) => `${action} ${shownKey(key)}`, io);
  printEach(leaseEnded, (key) => `skip   ${shownKey(key)} (its lease has ended)`, io);
}

function printEach<T>(items: readonly T[], lineOf: (item: T) => string, io: ProgramIo): void {
  for (let from = 0; from < items.length; from += LINES_PER_WRITE) {
    io.out(
      `${items
        .slice(from, from + LINES_PER_WRITE)
        .map(lineOf)
        .join('\n')}\n`,
    );
  }
}

async function apply(
  client: Client,
  plan: RevertPlan,
  { operationsMax, toRevision }: { readonly operationsMax: number; readonly toRevision: number },
  io: ProgramIo,
): Promise<number> {
  const applying = withProgress(io, (progress) => applyRevert(client, plan, operationsMax, progress));
  const { written, transactions, revision, conflicts } = await applying.catch((cause: unknown) => {
    if (!(cause instanceof ClientError)) throw cause;
    const remedy = `Some keys may have been written. To finish, run the command again with --to-revision ${toRevision}`;
    throw new Error(`${cause.message}. ${remedy}`, { cause });
  });
  const keys = counted(written, 'key');
  if (transactions === 1) io.out(`Wrote ${keys} in one transaction, at revision ${revision}.\n`);
  if (transactions > 1)
    io.out(`Wrote ${keys} in ${transactions} transactions, not atomically, up to revision ${revision}.\n`);
  if (conflicts.length === 0) return 0;
  printEach(conflicts, (key) => `conflict ${shownKey(key)}`, io);
  io.err(`Error: ${counted(conflicts.length, 'key')} changed during the revert and kept the new state\n`);
  return EXIT_ERROR;
}
