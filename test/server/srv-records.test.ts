import { expect, test } from 'vitest';
import { parse, type ServerConfig } from '../../src/config/index.ts';
import { bootstrapProblem } from '../../src/config/server-config.ts';
import { discovered } from '../../src/server/bootstrap/discovery.ts';
import { dnsWith, type Records } from '../support/dns-server.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const RECORDS: Records = {
  '_etcd-server._tcp.example.org SRV': ['2380 n2.example.org', '2380 n1.example.org', '2390 n1.example.org'],
  '_etcd-server-ssl-blue._tcp.example.org SRV': ['2380 n1.example.org'],
  'n1.example.org A': ['10.0.0.1'],
  'n2.example.org A': ['10.0.0.2'],
};

async function found(records: Records, ...flags: string[]): Promise<ServerConfig> {
  const parsed = parse(['--discovery-srv=example.org', ...flags], {}, () => '', {
    node: '',
    platform: '',
    architecture: '',
    version: '',
    commit: undefined,
  });
  if (parsed.kind !== 'serve') throw new Error(JSON.stringify(parsed));
  using dns = await dnsWith(records);
  const { resolver } = dns;
  return await discovered(parsed.config, {
    clock: new SimulatedClock(),
    logger: new MemoryLogger(),
    resolver: {
      resolveSrv: (name) => resolver.resolveSrv(name),
      addressesOf: (host) => resolver.resolve4(host),
    },
  });
}

test('SRV records name the members, and this member finds itself by its address', async () => {
  for (const own of ['http://n1.example.org:2380', 'http://10.0.0.1:2380']) {
    const config = await found(RECORDS, '--name=a', `--initial-advertise-peer-urls=${own}`);
    expect(config.initialCluster).toEqual([
      { name: 'a', peerUrls: ['http://n1.example.org:2380'] },
      { name: 'http://n1.example.org:2390', peerUrls: ['http://n1.example.org:2390'] },
      { name: 'http://n2.example.org:2380', peerUrls: ['http://n2.example.org:2380'] },
    ]);
    expect(config.advertisePeerUrls).toEqual(['http://n1.example.org:2380']);
    expect(bootstrapProblem(config)).toBeUndefined();
  }
});

test('one domain may have several clusters, and members with TLS', async () => {
  const config = await found(
    RECORDS,
    '--discovery-srv-name=blue',
    '--initial-advertise-peer-urls=https://n1.example.org:2380',
  );
  expect(config.initialCluster).toEqual([{ name: 'default', peerUrls: ['https://n1.example.org:2380'] }]);
});

test('a member that is not in the records does not begin a cluster of its own', async () => {
  await expect(found(RECORDS, '--initial-advertise-peer-urls=http://10.0.0.3:2380')).rejects.toThrow(
    /none of the SRV records \(http:.*\) is this member: --initial-advertise-peer-urls=http:\/\/10\.0\.0\.3:2380/,
  );
  await expect(found(RECORDS, '--initial-advertise-peer-urls=http://n3.example.org:2380')).rejects.toThrow(
    /is this member: .*Failed lookups: .*ENOTFOUND n3\.example\.org/,
  );
  await expect(found({})).rejects.toThrow(
    /no SRV record names a member \(_etcd-server-ssl\._tcp\.example\.org: .*ENOTFOUND/,
  );
});
