import { expect, test } from 'vitest';
import { joined } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { status } from '../../src/rpc/maintenance.ts';
import { FakeMember } from '../support/fake-member.ts';

test.each([
  [{ bytes: 9, heapBytes: 1 }, 'keys and revisions take 9 bytes of memory, --quota-memory-bytes is 8 '],
  [{ bytes: 7, heapBytes: 5 }, "very long keys take 5 bytes of Node's heap, of which they may take 4 "],
])('the error names the limit that is reached: %o', (used, error) => {
  const member = new FakeMember();
  member.now = { ...member.now, memory: { ...used, quotaBytes: 8, heapQuotaBytes: 4, isFull: true } };
  expect(pb.StatusResponse.decode(joined(status(member))).errors).toEqual([error]);
});
