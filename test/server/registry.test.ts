import { expect, test, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { startServer } from '../../src/embedded/index.ts';
import { discovered } from '../../src/server/bootstrap/discovery.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { serve } from '../support/parsed-flags.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

test('a member does not wait for a registry that rejects it', async () => {
  await using registry = await startServer({ bcryptCost: 4 });
  await using client = connect(registry);
  for (const name of ['root', 'guest']) await client.auth.userAdd(name, 'right');
  await client.auth.userGrantRole('root', 'root');
  await client.auth.enable();
  const clock = new SimulatedClock();
  vi.spyOn(clock, 'after').mockImplementation(() => expect.unreachable('it waits'));
  const flags = ['--discovery-token=t', `--discovery-endpoints=${registry.endpoints.join()}`];
  for (const user of ['', 'root:wrong', 'guest:right']) {
    const { config } = serve([...flags, `--discovery-user=${user}`]);
    await expect(discovered(config, { clock, logger: new MemoryLogger() })).rejects.toThrow('check --discovery-user');
  }
});
