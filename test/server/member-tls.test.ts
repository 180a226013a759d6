import { expect, test } from 'vitest';
import { parseUrl } from '../../src/config/flags/url.ts';
import { memberTls } from '../../src/server/ports/member-tls.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { serve } from '../support/parsed-flags.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { authority, CertificateFiles } from '../support/tls-world.ts';

test.each(['http', 'https'] as const)('the files of a port are read if it has TLS: %s', async (scheme) => {
  const url = `${scheme}://127.0.0.1:1`;
  const { config } = serve([
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    '--cert-file=/nowhere/cert.pem',
    '--key-file=/nowhere/key.pem',
  ]);
  const made = memberTls({ config, clock: new SimulatedClock(), logger: new MemoryLogger() });
  if (scheme === 'http') await expect(made).resolves.toBeDefined();
  else await expect(made).rejects.toThrow('--cert-file /nowhere/cert.pem cannot be read');
});

test('a port with a certificate of its own making trusts the given CAs, not the public ones', async () => {
  await withTemporaryDirectory(async (directory) => {
    const url = 'https://127.0.0.1:1';
    const { config } = serve([
      `--data-dir=${directory}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      '--auto-tls',
      `--trusted-ca-file=${new CertificateFiles(directory).write('ca', (await authority()).cert).path}`,
    ]);
    const tls = await memberTls({ config, clock: new SimulatedClock(), logger: new MemoryLogger() });
    const policy = tls.policyOf('client', parseUrl(url));
    expect(policy?.requireCertificate).toBe(true);
    expect(policy?.credentials.current.options.ca).toHaveLength(1);
  });
});
