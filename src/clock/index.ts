/** Real time, for the server and the client. Start at real-clock.ts. */

import { RealClock } from './real-clock.ts';

export { backgroundTimer, RealClock } from './real-clock.ts';

/** For the client, whose public interface takes no clock. */
export const REAL_CLOCK: RealClock = new RealClock();
