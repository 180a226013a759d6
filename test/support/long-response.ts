/** Calls whose responses are so long that they are made in slices. */

import { expect } from 'vitest';
import type { Clock } from '../../src/base/index.ts';
import { collected, joined } from '../../src/codec/index.ts';
import type { CallContext, Method } from '../../src/wire/index.ts';
import { SimulatedClock } from './simulated-clock.ts';

/** Each look at it takes a millisecond. */
class SlowClock extends SimulatedClock {
  #looks = 0;
  slices = 0;

  override now(): number {
    return super.now() + this.#looks++;
  }
  override after(delayMs: number, fire: () => void) {
    this.slices++;
    return super.after(delayMs, fire);
  }
}

/** Makes a call and expects it to take several slices. `meanwhile` runs between them. */
export async function longResponse(
  methodsOn: (clock: Clock) => readonly (readonly [string, Method])[],
  name: string,
  request: Uint8Array,
  { token = '', meanwhile = () => {} }: { readonly token?: string; readonly meanwhile?: () => void } = {},
): Promise<Uint8Array> {
  const clock = new SlowClock();
  const method = new Map(methodsOn(clock)).get(name);
  if (method?.kind !== 'unary') throw new Error('unary');
  const metadata = new Map(token === '' ? [] : [['token', token]]);
  const response = Promise.resolve(
    method.handler(request, { metadata, onCancelled: () => undefined } as unknown as CallContext),
  );
  for (let i = 0; i < 200; i++) {
    await new Promise(setImmediate);
    meanwhile();
    clock.advance(1);
  }
  expect(clock.slices).toBeGreaterThan(5);
  return joined(await collected(await response));
}
