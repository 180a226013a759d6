/**
 * Continuous backup, point-in-time restore and revert. Start at catalog.ts for the model, write/archiver.ts for how an
 * archive is written, and read/live-records.ts for how a point is restored.
 */

export type { Gap } from './catalog.ts';
export { decryptWith, encryptTo } from './format/encryption.ts';
export { nameOf, type Point } from './format/file-name.ts';
export { type Archive, openArchive } from './read/archive.ts';
export { type OnProgress, withState } from './read/live-records.ts';
export { describePoint, type Wanted, withPoint } from './read/point.ts';
export { UNKNOWN_TTL_SECONDS, writeSnapshot } from './read/snapshot-writer.ts';
export { verify } from './read/verify.ts';
export * from './revert.ts';
export { ScratchFile } from './scratch-file.ts';
export { openTarget } from './target/open-target.ts';
export { formatTime, parseSpan, parseTime } from './time.ts';
export { Archiver, type ArchiverSettings } from './write/archiver.ts';
