/** Changes that vite.config.ts makes to the server's code, so that it is fast before V8 has optimized it. */

export { withLazyAssertions } from './lazy-assertions.ts';
export { withPlainMembers } from './plain-members.ts';
export { inAscii, withImportFunction } from './script-form.ts';
