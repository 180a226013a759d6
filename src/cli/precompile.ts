/** Fills the compile cache for this Node and this user. `npm run build` ends with it. */

import { enableCompileCache } from './node-runtime.ts';

enableCompileCache();
await import('./member-command.ts');
await import('./replica-command.ts');
