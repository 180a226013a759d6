/** HashKV in one go, for tests of the store without a backend. */

import { assert, crc32c } from '../../src/base/index.ts';
import { type HashedRecords, RecordsHash, type Store } from '../../src/mvcc/index.ts';
import type { HashAt } from '../../src/node/index.ts';
import type { RecordMap } from './record-map.ts';

export function hashOf(store: Store, records: RecordMap, revision = 0): HashAt {
  const reading = store.hashKv(revision);
  while (!reading.step(7));
  reading.close();
  return hashRecords(reading.result(), records);
}

export function hashRecords(hashed: HashedRecords, records: RecordMap): HashAt {
  const hash = new RecordsHash(hashed, crc32c);
  for (const { main, sub, tombstone, keyValue } of records.scan()) {
    hash.add(main, sub, tombstone, keyValue, 0, keyValue.length);
  }
  assert(hash.missing === undefined, 'every record that the index names is there');
  return { hash: hash.hash, compactRevision: hashed.compactRevision, hashRevision: hashed.revision };
}
