/**
 * Encodings, a file for each kind of message. Hot paths and files on disk are encoded by hand (proto-reader.ts,
 * proto-writer.ts, strict.ts); other messages use the generated classes (generated.ts).
 */

export * from './auth-request.ts';

export * from './chunk-pool.ts';
export * from './configuration.ts';
export * from './generated.ts';
export * from './internal-request.ts';
export * from './kv-request.ts';
export * from './kv-response.ts';
export * from './lease-request.ts';
export * from './list-writer.ts';
export type { BlockedRepair, MemberReport, RepairEvent } from './member-report.ts';
export * from './member-request.ts';
export * from './peer-frame.ts';
export * from './peer-members.ts';
export * from './peer-request.ts';
export * from './proto-reader.ts';
export * from './proto-writer.ts';
export { quickCrc32c } from './quick-crc32c.ts';
export * from './raft-entry.ts';
export * from './raft-message.ts';
export * from './response-header.ts';
export * from './wal-record.ts';
export * from './watch-request.ts';
