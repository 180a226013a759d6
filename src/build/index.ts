/** Changes that vite.config.ts makes to the server's code, so that it starts soon and is fast from the first call. */

export { withLazyAssertions } from './lazy-assertions.ts';
export { withPlainMembers } from './plain-members.ts';
export { inAscii, withImportFunction } from './script-form.ts';
