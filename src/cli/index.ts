/**
 * The programs. main.ts chooses one. Start at member-command.ts, which reads the flags (flag-table.ts, parse.ts), then
 * at server.ts, which puts a member together. `replica-*` and `snapshot-*` are the other commands.
 */

/** @public For deploy/health.mjs. */
export { readCredential } from '../tls/index.ts';
export { Ending } from './ending.ts';
export type { Flag } from './flag.ts';
export { FLAGS } from './flag-table.ts';
export { clusterIdOf, memberIdOf } from './member-id.ts';
export { ConfigError, type Note } from './note.ts';
export { configured, type Parsed, parse } from './parse.ts';
export { type Host, runServer } from './server.ts';
export { bootstrapProblem, type ServerConfig } from './server-config.ts';
export { Settings } from './settings.ts';
export { type MemberUrl, parseUrls } from './url.ts';
