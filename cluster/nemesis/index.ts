/** Faults, their schedule, and how they are carried out. */

export { inject, restore, torment, type Victims } from './nemesis.ts';
export { untilAllVote } from './rejoin.ts';
export { type Fault, type Planned, planFaults, type Target, withRejoins } from './schedule.ts';
