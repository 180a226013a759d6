/** etcdserverpb.Maintenance.Status, and what is wrong with a member. */

import { ERRORS, SERVER_VERSION, STORAGE_VERSION } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { MemoryStatus, StoreReader } from '../node/index.ts';
import type { Message } from '../wire/index.ts';
import { headerOf } from './header.ts';
import { encodeMessage, headerFields } from './message.ts';

export function status(member: StoreReader): Message {
  const now = member.status();
  // The trailing space is part of protobuf's text format, and so of etcd's response.
  const errors = now.alarms.map(({ memberId, type }) => `memberID:${memberId} alarm:${type.toUpperCase()} `);
  if (now.memory?.isFull === true) errors.push(memoryError(now.memory));
  const space = now.repairs?.blocked.find(({ repair }) => repair === 'space');
  if (space !== undefined && now.alarms.some(({ type }) => type === 'nospace')) errors.push(`${space.reason} `);
  if (now.leader === 0n) errors.unshift(ERRORS.noLeader.text);
  if (now.behind !== undefined) errors.push(now.behind);
  return encodeMessage(pb.StatusResponse, {
    header: headerFields(headerOf(member)),
    version: SERVER_VERSION,
    dbSize: now.sizeBytes,
    leader: now.leader,
    raftIndex: now.committedIndex,
    raftTerm: now.term,
    raftAppliedIndex: now.appliedIndex,
    errors,
    dbSizeInUse: now.sizeInUseBytes,
    isLearner: now.isLearner,
    storageVersion: STORAGE_VERSION,
    dbSizeQuota: now.quotaBytes,
    downgradeInfo: { enabled: false, targetVersion: '' },
  });
}

function memoryError({ bytes, quotaBytes, heapBytes, heapQuotaBytes }: MemoryStatus): string {
  return bytes >= quotaBytes
    ? `keys and revisions take ${bytes} bytes of memory, --quota-memory-bytes is ${quotaBytes} `
    : `very long keys take ${heapBytes} bytes of Node's heap, of which they may take ${heapQuotaBytes} `;
}
