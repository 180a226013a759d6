/**
 * Raft's messages between members: RaftMessage of proto/peer.proto, one flat message for all kinds. The two switches
 * below define which fields a kind has.
 */

import { type Bytes, EMPTY_BYTES, unreachable } from '../base/index.ts';
import {
  addressed,
  type Configuration,
  type ConfigurationChange,
  type Entry,
  type LeaderVerdict,
  type MemberId,
  type Message,
  type MessageBody,
  type RaftProposal,
  REJECTIONS,
} from '../raft/index.ts';
import { decodeConfiguration, encodeConfiguration, raftEntry, storedEntry } from './configuration.ts';
import { formsOf, nameOf } from './member-name.ts';
import { ProtocolError, ProtoReader } from './proto-reader.ts';
import { joined, PART_BYTES_MIN, ProtoWriter } from './proto-writer.ts';
import { ENTRY_TYPES, entryMemory } from './raft-entry.ts';

/** In order of their numbers, from 1. */
const KINDS: readonly MessageBody['kind'][] = [
  'requestVote',
  'requestPreVote',
  'requestVoteResponse',
  'requestPreVoteResponse',
  'appendEntries',
  'appendEntriesAccepted',
  'appendEntriesRejected',
  'heartbeat',
  'heartbeatResponse',
  'installSnapshot',
  'timeoutNow',
  'transferLeadership',
  'propose',
  'proposeResponse',
  'readIndex',
  'readIndexResponse',
];
const CHANGE_KINDS: readonly ConfigurationChange['kind'][] = ['change', 'enterJoint', 'leaveJoint'];
const MEMBER_CHANGE_KINDS = ['addVoter', 'addLearner', 'remove'] as const;

/** Space for all fields but the entries. */
const HEAD_BYTES_EXPECTED = 64;
/** An entry without its data. */
const ENTRY_BYTES_EXPECTED = 32;

const FIELD = {
  kind: 1,
  from: 2,
  to: 3,
  term: 4,
  index: 5,
  indexTerm: 6,
  commit: 7,
  round: 8,
  requestId: 9,
  flag: 10,
  agreeIndex: 11,
  agreeTerm: 12,
  target: 13,
  entries: 14,
  confState: 15,
  proposals: 16,
  rejection: 17,
} as const;

/** All fields as read. Missing ones are zero or empty. */
class MessageFields {
  kind = 0;
  from = '';
  to = '';
  term = 0;
  index = 0;
  indexTerm = 0;
  commit = 0;
  round = 0;
  requestId = 0;
  flag = false;
  agreeIndex = 0;
  agreeTerm = 0;
  target = '';
  readonly entries: Entry[] = [];
  confState: Bytes | undefined = undefined;
  readonly proposals: RaftProposal[] = [];
  rejection = '';
}

export function encodeRaftMessage(message: Message): Bytes {
  const writer = new ProtoWriter(bytesExpected(message));
  writeBody(writer, message);
  writer.numberField(FIELD.term, message.term);
  writeMember(writer, FIELD.to, message.to);
  writeMember(writer, FIELD.from, message.from);
  writer.numberField(FIELD.kind, KINDS.indexOf(message.kind) + 1);
  return joined(writer.finish());
}

/** An estimate from above: a message that outgrows its first chunk is copied once more. */
function bytesExpected(message: Message): number {
  let bytes = HEAD_BYTES_EXPECTED;
  if (message.kind !== 'appendEntries') return bytes;
  for (const { data } of message.entries) {
    bytes += ENTRY_BYTES_EXPECTED + (data.length < PART_BYTES_MIN ? data.length : 0);
  }
  return bytes;
}

function writeMember(writer: ProtoWriter, field: number, name: MemberId): void {
  const { low, high } = formsOf(name);
  writer.halvesField(field, low, high);
}

/** From the last field to the first. */
function writeBody(writer: ProtoWriter, message: Message): void {
  switch (message.kind) {
    case 'requestVote':
    case 'requestPreVote':
      writer.boolField(FIELD.flag, message.transfer);
      writer.numberField(FIELD.indexTerm, message.lastTerm);
      writer.numberField(FIELD.index, message.lastIndex);
      return;
    case 'requestVoteResponse':
    case 'requestPreVoteResponse':
      writer.boolField(FIELD.flag, message.granted);
      return;
    case 'appendEntries':
      for (const entry of message.entries.toReversed()) writeEntry(writer, entry);
      writer.boolField(FIELD.flag, message.quiet);
      writer.numberField(FIELD.commit, message.commit);
      writer.numberField(FIELD.indexTerm, message.prevTerm);
      writer.numberField(FIELD.index, message.prevIndex);
      return;
    case 'appendEntriesAccepted':
      writer.boolField(FIELD.flag, message.lazyCommit ?? false);
      writer.numberField(FIELD.index, message.index);
      return;
    case 'appendEntriesRejected':
      writer.numberField(FIELD.agreeTerm, message.agreeTerm);
      writer.numberField(FIELD.agreeIndex, message.agreeIndex);
      writer.numberField(FIELD.index, message.prevIndex);
      return;
    case 'heartbeat':
      writer.numberField(FIELD.round, message.round);
      writer.numberField(FIELD.commit, message.commit);
      return;
    case 'heartbeatResponse':
      writer.numberField(FIELD.round, message.round);
      return;
    case 'installSnapshot':
      writer.bytesField(FIELD.confState, encodeConfiguration(message.snapshot.configuration));
      writer.numberField(FIELD.indexTerm, message.snapshot.term);
      writer.numberField(FIELD.index, message.snapshot.index);
      return;
    case 'timeoutNow':
      return;
    case 'transferLeadership':
      writeMember(writer, FIELD.target, message.target);
      return;
    case 'propose':
      for (const proposal of message.proposals.toReversed()) writeProposal(writer, proposal);
      writer.numberField(FIELD.requestId, message.requestId);
      return;
    case 'proposeResponse':
      writeVerdict(writer, message.verdict);
      writer.numberField(FIELD.requestId, message.requestId);
      return;
    case 'readIndex':
      writer.numberField(FIELD.requestId, message.requestId);
      return;
    case 'readIndexResponse':
      writer.boolField(FIELD.flag, message.index !== undefined);
      writer.numberField(FIELD.requestId, message.requestId);
      writer.numberField(FIELD.index, message.index ?? 0);
      return;
    default:
      return unreachable(message);
  }
}

/** Throws ProtocolError if the bytes are not a RaftMessage. */
export function decodeRaftMessage(bytes: Bytes): Message {
  const fields = readFields(bytes);
  const { from, to, term } = fields;
  if (from === '' || to === '') throw new ProtocolError('a Raft message from or to nobody');
  return addressed(bodyOf(fields), from, to, term);
}

function bodyOf(fields: MessageFields): MessageBody {
  const { index, indexTerm, commit, round, requestId, flag, agreeIndex, agreeTerm, target, entries, proposals } =
    fields;
  const kind = KINDS[fields.kind - 1];
  switch (kind) {
    case 'requestVote':
    case 'requestPreVote':
      return { kind, lastIndex: index, lastTerm: indexTerm, transfer: flag };
    case 'requestVoteResponse':
    case 'requestPreVoteResponse':
      return { kind, granted: flag };
    case 'appendEntries':
      return { kind, prevIndex: index, prevTerm: indexTerm, entries, commit, quiet: flag };
    case 'appendEntriesAccepted':
      return { kind, index, lazyCommit: flag };
    case 'appendEntriesRejected':
      return { kind, prevIndex: index, agreeIndex, agreeTerm };
    case 'heartbeat':
      return { kind, commit, round };
    case 'heartbeatResponse':
      return { kind, round };
    case 'installSnapshot': {
      if (fields.confState === undefined) throw new ProtocolError('a snapshot without a configuration');
      return { kind, snapshot: { index, term: indexTerm, configuration: decodeConfiguration(fields.confState) } };
    }
    case 'timeoutNow':
      return { kind };
    case 'transferLeadership':
      return { kind, target };
    case 'propose':
      return { kind, requestId, proposals };
    case 'proposeResponse':
      return { kind, requestId, verdict: verdictOf(fields) };
    case 'readIndex':
      return { kind, requestId };
    case 'readIndexResponse':
      return { kind, requestId, index: flag ? index : undefined };
    case undefined:
      throw new ProtocolError(`a Raft message of kind ${fields.kind}`);
    default:
      return unreachable(kind);
  }
}

function readFields(bytes: Bytes): MessageFields {
  const fields = new MessageFields();
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    const { field } = reader;
    if (field === FIELD.kind) fields.kind = reader.number();
    else if (field === FIELD.from) fields.from = reader.halves(nameOf);
    else if (field === FIELD.to) fields.to = reader.halves(nameOf);
    else if (field === FIELD.term) fields.term = reader.number();
    else if (field === FIELD.index) fields.index = reader.number();
    else if (field === FIELD.indexTerm) fields.indexTerm = reader.number();
    else if (field === FIELD.commit) fields.commit = reader.number();
    else if (field === FIELD.round) fields.round = reader.number();
    else if (field === FIELD.requestId) fields.requestId = reader.number();
    else if (field === FIELD.flag) fields.flag = reader.bool();
    else if (field === FIELD.agreeIndex) fields.agreeIndex = reader.number();
    else if (field === FIELD.agreeTerm) fields.agreeTerm = reader.number();
    else if (field === FIELD.target) fields.target = reader.halves(nameOf);
    else if (field === FIELD.entries) fields.entries.push(readEntry(reader.message()));
    else if (field === FIELD.confState) fields.confState = reader.bytes();
    else if (field === FIELD.proposals) fields.proposals.push(readProposal(reader.bytes()));
    else if (field === FIELD.rejection) fields.rejection = reader.text();
    else reader.skip();
  }
  return fields;
}

/** raftpb.Entry, as in the log. */
function writeEntry(writer: ProtoWriter, entry: Entry): void {
  const { type, term, index, data } = storedEntry(entry);
  const end = writer.length;
  if (data.length > 0) writer.bytesField(4, data);
  writer.numberField(3, index);
  writer.numberField(2, term);
  writer.numberField(1, ENTRY_TYPES.indexOf(type));
  writer.messageField(FIELD.entries, end);
}

function readEntry(reader: ProtoReader): Entry {
  let type = 0;
  let term = 0;
  let index = 0;
  let data = EMPTY_BYTES;
  while (reader.next()) {
    if (reader.field === 1) type = reader.number();
    else if (reader.field === 2) term = reader.number();
    else if (reader.field === 3) index = reader.number();
    // Copied, because the log keeps entries and must not keep the whole received frame.
    else if (reader.field === 4) data = entryMemory.copy(reader.bytes());
    else reader.skip();
  }
  const known = ENTRY_TYPES[type];
  if (known === undefined) throw new ProtocolError(`an entry of type ${type}`);
  return raftEntry({ type: known, term, index, data });
}

function writeProposal(writer: ProtoWriter, proposal: RaftProposal): void {
  const end = writer.length;
  if (proposal.kind === 'configuration') {
    const { change } = proposal;
    const changeEnd = writer.length;
    if (change.kind !== 'leaveJoint') {
      if (change.basis !== undefined) writer.bytesField(3, encodeConfiguration(change.basis));
      for (const { kind, id } of change.changes.toReversed()) {
        const memberEnd = writer.length;
        writeMember(writer, 2, id);
        writer.numberField(1, MEMBER_CHANGE_KINDS.indexOf(kind) + 1);
        writer.messageField(2, memberEnd);
      }
    }
    writer.numberField(1, CHANGE_KINDS.indexOf(change.kind) + 1);
    writer.messageField(2, changeEnd);
  }
  writer.bytesField(1, proposal.data);
  writer.messageField(FIELD.proposals, end);
}

function readProposal(bytes: Bytes): RaftProposal {
  let data = EMPTY_BYTES;
  let change: ConfigurationChange | undefined;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) data = entryMemory.copy(reader.bytes());
    else if (reader.field === 2) change = readChange(reader.bytes());
    else reader.skip();
  }
  return change === undefined ? { kind: 'normal', data } : { kind: 'configuration', change, data };
}

function readChange(bytes: Bytes): ConfigurationChange {
  let kind = 0;
  const changes: { kind: (typeof MEMBER_CHANGE_KINDS)[number]; id: string }[] = [];
  let basis: Configuration | undefined;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) kind = reader.number();
    else if (reader.field === 2) changes.push(readMemberChange(reader.bytes()));
    else if (reader.field === 3) basis = decodeConfiguration(reader.bytes());
    else reader.skip();
  }
  const known = CHANGE_KINDS[kind - 1];
  if (known === undefined) throw new ProtocolError(`a change of configuration of kind ${kind}`);
  return known === 'leaveJoint' ? { kind: known } : { kind: known, changes, basis };
}

function readMemberChange(bytes: Bytes): { kind: (typeof MEMBER_CHANGE_KINDS)[number]; id: string } {
  let kind = 0;
  let id = '0';
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) kind = reader.number();
    else if (reader.field === 2) id = reader.halves(nameOf);
    else reader.skip();
  }
  const known = MEMBER_CHANGE_KINDS[kind - 1];
  if (known === undefined) throw new ProtocolError(`a change of a member of kind ${kind}`);
  return { kind: known, id };
}

function writeVerdict(writer: ProtoWriter, response: LeaderVerdict): void {
  if (response.kind === 'rejected') {
    writer.bytesField(FIELD.rejection, Buffer.from(response.reason, 'utf8'));
    return;
  }
  writer.numberField(FIELD.indexTerm, response.term);
  writer.numberField(FIELD.index, response.index);
}

function verdictOf({ rejection, index, indexTerm }: MessageFields): LeaderVerdict {
  if (rejection === '') return { kind: 'appended', index, term: indexTerm };
  // An unknown reason, from a newer version, is still a rejection.
  return { kind: 'rejected', reason: REJECTIONS.find((known) => known === rejection) ?? 'noLeader' };
}
