/** Long responses are encoded in slices, between which other work runs. */

import type { Clock } from '../base/index.ts';
import { Slices } from '../scheduler/index.ts';

/**
 * Visits the items from last to first, because messages are written backwards. There may be a million. It looks at the
 * clock after every `perLook` of them.
 */
export async function inSlices<T>(
  clock: Clock,
  items: readonly T[],
  perLook: number,
  visit: (item: T) => void,
): Promise<void> {
  const slices = new Slices(clock);
  for (let i = items.length - 1; i >= 0; i--) {
    visit(items[i] as T);
    if (i % perLook === 0 && slices.isOver) await slices.next();
  }
}
