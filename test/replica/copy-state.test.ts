/** A copy gets past large values that follow many small ones. */

import { expect, test } from 'vitest';
import { Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { CopiedKeys } from '../../src/replica/copy/copied-keys.ts';
import { copyState } from '../../src/replica/copy/copy-state.ts';
import { RESPONSE_MS_MAX } from '../../src/replica/upstream/upstream.ts';
import { RecordBackend } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { UNGATHERED } from '../support/ungathered.ts';
import { answer, scriptedUpstream } from './scripted-upstream.ts';

const LARGE = new Uint8Array(1024 * 1024);
const PAIRS = Array.from({ length: 108 }, (_, i) => ({
  key: Buffer.from(`k${1000 + i}`),
  value: i < 100 ? new Uint8Array(1) : LARGE,
  mod_revision: 2 + i,
  version: 1,
}));

/** Resolves to the number of copied pairs. A page with more than `largeMax` large values fails. */
async function copied(failure: 'large' | 'slow', largeMax: number): Promise<number> {
  const clock = new SteppedClock();
  const upstream = scriptedUpstream(clock, {
    range: (request, listener) => {
      const rest = PAIRS.filter(({ key }) => key.compare(request.key) >= 0);
      const kvs = rest.slice(0, Number(request.limit));
      if (kvs.filter(({ value }) => value === LARGE).length <= largeMax) {
        answer(listener, pb.RangeResponse.encode({ kvs, more: kvs.length < rest.length }).finish());
      } else if (failure === 'slow') clock.advance(RESPONSE_MS_MAX);
      else listener.ended({ code: Status.resourceExhausted, message: 'an answer that is too large' });
    },
    watch: (_, listener) => listener.message(pb.WatchResponse.encode({}).finish()),
  });
  const backend = await RecordBackend.open(new MemoryTable(), {
    ...UNGATHERED,
    onFailure: (error) => expect.fail(String(error)),
  });
  const connection = await upstream.link.connected();
  await copyState({ upstream, connection, clock, keys: new CopiedKeys([]) }, 200, backend);
  return backend.totals.count;
}

test.each(['large', 'slow'] as const)('a page that is too %s is read again, smaller', async (failure) => {
  expect(await copied(failure, 3)).toBe(PAIRS.length);
});

test('the copy fails if a single pair cannot be read', async () => {
  await expect(copied('large', 0)).rejects.toThrow('too large');
  await expect(copied('slow', 0)).rejects.toThrow('has not answered');
});
