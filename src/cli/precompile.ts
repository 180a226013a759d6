/** A program that saves the member's bytecode for the Node that runs it. `npm run build` ends with it. */

import { MEMBER_SCRIPT, saveBytecode } from './script.ts';

saveBytecode(MEMBER_SCRIPT);
