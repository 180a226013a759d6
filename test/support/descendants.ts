/** The processes that this one has started, and those that they have started. */

import { readdirSync, readFileSync } from 'node:fs';
import { setImmediate as nextTick } from 'node:timers/promises';

/** None where the system has no /proc. */
export function descendants(pid: number = process.pid): readonly number[] {
  try {
    const children = readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ').filter(Boolean).map(Number),
    );
    return children.flatMap((child) => [child, ...descendants(child)]);
  } catch {
    // It has ended.
    return [];
  }
}

/** Kills all but these, and resolves when they are gone. */
export async function killDescendants(spared: readonly number[]): Promise<void> {
  const others = descendants().filter((pid) => !spared.includes(pid));
  for (const pid of others) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It has exited already.
    }
  }
  while (descendants().some((pid) => others.includes(pid))) await nextTick();
}
