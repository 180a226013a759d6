/**
 * Converts Raft's configurations and entries to and from their form in the log.
 *
 * A configuration is a raftpb.ConfState. A configuration entry has the type EntryConfChangeV2, and its data is
 *
 *     1 conf_state   the configuration from this entry on
 *     2 data         for the node: the members with their names and addresses
 *
 * (etcd logs the change, not the resulting configuration. With the result in the entry, a member knows the voters
 * without having applied anything.)
 */

import { type Bytes, EMPTY_BYTES } from '../base/index.ts';
import type { Configuration, MemberId, Entry as RaftEntry, HardState as RaftHardState } from '../raft/index.ts';
import { formsOf } from './member-name.ts';
import { ProtocolError, ProtoReader } from './proto-reader.ts';
import { joined, ProtoWriter } from './proto-writer.ts';
import type { WalEntry, WalHardState } from './raft-entry.ts';

/** A member's id in Raft, from its 64-bit id in the API. */
export function raftId(id: bigint): MemberId {
  return BigInt.asUintN(64, id).toString(16);
}

/** The member's 64-bit id in the API. */
export function memberIdOf(name: MemberId): bigint {
  return formsOf(name).id;
}

const CONF_STATE = { voters: 1, learners: 2, votersOutgoing: 3, learnersNext: 4 } as const;
const AUTO_LEAVE = 5;

/** From the last field to the first, because the writer works backwards. */
const LISTS = ['learnersNext', 'votersOutgoing', 'learners', 'voters'] as const;

export function encodeConfiguration(configuration: Configuration): Bytes {
  const writer = new ProtoWriter();
  writer.boolField(AUTO_LEAVE, configuration.autoLeave);
  for (const list of LISTS) {
    for (const id of configuration[list].toReversed()) writer.bigintField(CONF_STATE[list], memberIdOf(id));
  }
  return joined(writer.finish());
}

/** Throws ProtocolError if the bytes are not a ConfState. */
export function decodeConfiguration(bytes: Bytes): Configuration {
  const ids = { voters: [], learners: [], votersOutgoing: [], learnersNext: [] } as Record<
    keyof typeof CONF_STATE,
    MemberId[]
  >;
  let autoLeave = false;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    const list = LISTS.find((name) => CONF_STATE[name] === reader.field);
    if (list !== undefined) ids[list].push(raftId(reader.uint64()));
    else if (reader.field === AUTO_LEAVE) autoLeave = reader.bool();
    else reader.skip();
  }
  return { ...ids, autoLeave };
}

/** Converts an entry to its form in the log. */
export function storedEntry(entry: RaftEntry): WalEntry {
  const { index, term } = entry;
  if (entry.kind === 'normal') return { type: 'normal', index, term, data: entry.data };
  const writer = new ProtoWriter();
  writer.bytesField(2, entry.data);
  writer.bytesField(1, encodeConfiguration(entry.configuration));
  return { type: 'confChangeV2', index, term, data: joined(writer.finish()) };
}

/** Converts an entry from its form in the log. Throws ProtocolError for entries of other programs. */
export function raftEntry({ type, index, term, data }: WalEntry): RaftEntry {
  if (type === 'normal') return { kind: 'normal', index, term, data };
  if (type === 'confChange') throw new ProtocolError(`entry ${index} is a change of membership in etcd's own encoding`);
  let configuration: Configuration | undefined;
  let owned: Bytes = EMPTY_BYTES;
  const reader = new ProtoReader(data);
  while (reader.next()) {
    if (reader.field === 1) configuration = decodeConfiguration(reader.bytes());
    else if (reader.field === 2) owned = reader.bytes();
    else reader.skip();
  }
  if (configuration === undefined) throw new ProtocolError(`entry ${index} changes the membership to nothing`);
  return { kind: 'configuration', index, term, configuration, data: owned };
}

export function storedHardState({ term, vote, commit }: RaftHardState): WalHardState {
  return { term, vote: vote === undefined ? 0n : memberIdOf(vote), commit };
}

export function raftHardState({ term, vote, commit }: WalHardState): RaftHardState {
  return { term, vote: vote === 0n ? undefined : raftId(vote), commit };
}
