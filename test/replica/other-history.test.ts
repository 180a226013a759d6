/** A replica notices that its newest revision is another one upstream, and does not mistake a compaction for that. */

import { expect, test } from 'vitest';
import { finish } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { CopiedKeys } from '../../src/replica/copy/copied-keys.ts';
import { OtherHistoryError } from '../../src/replica/copy/history-check.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { loadState, replicatorOf } from './memory-copy.ts';
import { reject, respond, scriptedUpstream } from './scripted-upstream.ts';

const clock = new SteppedClock();
const FIRST = 'a1=1 a2=1 b1=1 b2=1';

/** Starts from the table and follows to the end of `history`: revisions from 2 on, 'k=v' a put, 'k' a delete. */
async function follow(table: MemoryTable, prefix: string, history: readonly string[], compacted = 0): Promise<void> {
  const state = await loadState(clock, table);
  const header = { revision: history.length + 1 };
  const changes = history.flatMap((text, at) =>
    (text.match(/\S+/g) ?? []).map((change) => {
      const [key, value] = change.split('=').map((part) => Buffer.from(part));
      return {
        type: value === undefined ? 1 : 0,
        kv: { key: key ?? null, mod_revision: at + 2, ...(value && { value, version: 1, create_revision: at + 2 }) },
      };
    }),
  );
  const upstream = scriptedUpstream(clock, {
    range: ({ revision }, listener) => {
      if (Number(revision) > 0 && Number(revision) < compacted) reject(listener, 'compacted');
      else respond(listener, pb.RangeResponse.encode({ header }).finish());
    },
    watch: (request, listener) => {
      const events = changes.filter(({ kv }) => kv.mod_revision >= Number(request.create_request?.start_revision));
      listener.message(pb.WatchResponse.encode({ header, created: true }).finish());
      listener.message(pb.WatchResponse.encode({ header, events }).finish());
    },
  });
  const replicator = replicatorOf({ upstream, clock, state, keys: new CopiedKeys([prefix]) });
  // The upstream responds within this tick, also when it has no new revision.
  await Promise.race([replicator.run(), new Promise((resolve) => void setImmediate(resolve))]);
  expect(state.currentRevision).toBe(header.revision);
  replicator.stop();
  await state.backend.checkpoint();
}

test.each([
  ['a', 'b3=1', 'b3=2'],
  ['a', 'b3=1', 'b4=1'],
  ['a', 'a3=1 b1', 'a3=1 b2'],
  ['a', 'a1', 'a2'],
  ['', 'a1', 'a2'],
  ['', 'a1', 'a1 a2'],
])('with prefix "%s", "%s" is distinguished from "%s"', async (prefix, copied, other) => {
  const table = new MemoryTable();
  await follow(table, prefix, [FIRST, copied]);
  await expect(follow(table, prefix, [FIRST, other, 'c=1'])).rejects.toThrow(OtherHistoryError);
  await follow(table, prefix, [FIRST, copied, 'c=1']);
});

test.each(['', 'a'])('with prefix "%s", a compaction may take deletes, but not change puts', async (prefix) => {
  const table = new MemoryTable();
  await follow(table, prefix, [FIRST, 'a1 a3=1 b1']);
  await expect(follow(table, prefix, [FIRST, 'a3=2', 'c=1'], 3)).rejects.toThrow(OtherHistoryError);
  await follow(table, prefix, [FIRST, 'a3=1', 'c=1'], 3);
});

test.each([false, true])('a revision without a digest is accepted (older digest: %s)', async (hasOlder) => {
  const table = new MemoryTable();
  if (hasOlder) await follow(table, 'a', ['b1=1']);
  const { store, backend } = await loadState(clock, table);
  finish(store.takeSteps(3, []));
  backend.commit({ index: 3, term: 0 });
  await backend.checkpoint();
  await follow(table, 'a', ['b1=1', 'b2=1']);
  await expect(follow(table, 'a', ['b1=1', 'b2=2', 'c=1'])).rejects.toThrow(OtherHistoryError);
});
