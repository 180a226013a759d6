/** An upstream whose name is unknown ends only a replica that has nothing to serve. */

import dns from 'node:dns';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { replicaConfig } from '../../src/config/replica-config.ts';
import { LogThrottle } from '../../src/peer/index.ts';
import { openUpstream } from '../../src/server/open-upstream.ts';

const RUNTIME = { node: 'v20.20.2', platform: 'linux', architecture: 'x64', version: '0.1.0', commit: undefined };

function notFound(_host: string, _options: object, done: (error: Error) => void): void {
  setImmediate(done, new Error('ENOTFOUND in the mock'));
}

test.each([true, false])('an unknown host; the replica has a copy: %s', async (hasCopy) => {
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation(notFound as never);
  const config = replicaConfig(['--upstream=db.invalid:2379'], RUNTIME, { environment: {}, readFile: () => '' });
  const clock = new RealClock();
  let hasEnded = false;
  const fatal = (): void => void (hasEnded = true);
  const upstream = openUpstream({ config, clock, logger: SILENT_LOGGER, logThrottle: new LogThrottle(clock), fatal });
  onTestFinished(() => {
    upstream.link.close();
    lookup.mockRestore();
  });
  if (hasCopy) upstream.expect(7n);
  upstream.link.connected().catch(() => undefined);
  await expect.poll(() => upstream.link.problem).toContain('ENOTFOUND in the mock');
  expect(hasEnded).toBe(!hasCopy);
});
