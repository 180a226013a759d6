import { expect, test, vi } from 'vitest';
import { HealthProbe, SILENCE_MS } from '../../src/client/transport/health-probe.ts';
import { signal } from '../support/signal.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

test('a member whose health gets no answer hangs only if nothing else comes', async () => {
  const clock = new SimulatedClock();
  const health = signal<boolean>();
  const healthProbe = new HealthProbe(clock, () => health.promise);
  const hangs = vi.fn<() => void>();
  healthProbe.wait(hangs);
  clock.advance(SILENCE_MS + 1);
  healthProbe.heard();
  health.resolve(false);
  await health.promise;
  expect(hangs).not.toHaveBeenCalled();
  clock.advance(SILENCE_MS);
  await health.promise;
  expect(hangs).toHaveBeenCalledOnce();
});
