/** Ranges of any size, read page by page at one revision. */

import type { ClientCalls } from '../calls.ts';
import type { KeyValue } from '../message.ts';
import { checkNames, type Names } from '../options.ts';
import type { CallOptions } from '../transport/transport.ts';
import type { BytesInput } from './key-input.ts';
import { WHOLE_STORE } from './keyspace.ts';
import type { GetOptions } from './kv.ts';
import { GET } from './kv-wire.ts';

/** Options of `client.scan`. */
export interface ScanOptions extends GetOptions, CallOptions {
  /** Keys in a page. Default: 1000. With a `sort` by anything but ascending keys, the range is one page. */
  readonly pageKeys?: number | undefined;
}

const SCAN: Names<ScanOptions> = { pageKeys: true, ...GET };

const PAGE_KEYS_DEFAULT = 1000;

export async function* scan(
  client: ClientCalls,
  key: BytesInput,
  options: ScanOptions,
): AsyncGenerator<KeyValue, void, undefined> {
  checkNames('scan', options, SCAN);
  const { pageKeys = PAGE_KEYS_DEFAULT, ...readOptions } = options;
  const { limit = 0, sort } = options;
  const isByKey = sort === undefined || (sort.by === 'key' && sort.order === 'ascend');
  // As for etcd, 0 is no limit.
  let left = limit > 0 ? limit : Infinity;
  const nextLimit = (): number => {
    const most = isByKey && pageKeys > 0 ? Math.min(left, pageKeys) : left;
    return most === Infinity ? 0 : most;
  };
  let page = await client.get(key, { ...readOptions, limit: nextLimit() });
  const revision = options.revision || page.revision;
  const { range_end: end } = WHOLE_STORE.range(key, options);
  for (;;) {
    yield* page.kvs;
    left -= page.kvs.length;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined || left <= 0) return;
    const next = Buffer.concat([last.key, Uint8Array.of(0)]);
    page = await client.get(next, { ...readOptions, prefix: false, fromKey: false, end, revision, limit: nextLimit() });
  }
}
