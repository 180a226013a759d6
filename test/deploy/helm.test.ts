/** The Helm chart: linted, rendered, and read as the member reads its configuration. */

import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments, parse as parseYaml } from 'yaml';
import { present, WATCHRAFT_VERSION } from '../../src/base/index.ts';
import { archiveConfig } from '../../src/config/archive-config.ts';
import { parse } from '../../src/config/parse.ts';
import { readReplicaFlags } from '../../src/config/replica-config.ts';
import { bootstrapProblem, type ServerConfig } from '../../src/config/server-config.ts';
import { hasTools } from '../support/tools.ts';
import { TOP, textOf } from './project.ts';

const CHART = 'deploy/helm/watchraft';
const RULES = 'deploy/prometheus/rules/watchraft.yml';

interface Container {
  readonly args?: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: { readonly template?: { readonly spec: { readonly containers: readonly [Container] } } };
}

function helm(args: readonly string[], values: unknown = {}): string {
  const input = JSON.stringify(values);
  const { status, stdout, stderr } = spawnSync('helm', [...args, '--values=-'], { cwd: TOP, encoding: 'utf8', input });
  if (status !== 0) throw new Error(`${stdout}${stderr}`);
  return stdout;
}

/** By kind and name. */
function manifestsIn(text: string): Readonly<Record<string, Manifest>> {
  const all = parseAllDocuments(text).flatMap((document) => (document.toJS() as Manifest | null) ?? []);
  return Object.fromEntries(all.map((manifest) => [`${manifest.kind}/${manifest.metadata.name}`, manifest]));
}

const containerOf = (manifest: Manifest | undefined): Container =>
  present(manifest?.spec.template?.spec.containers[0], 'a container');

const environmentOf = ({ env }: Container, pod: string): Record<string, string> => ({
  // From the image.
  ETCD_DATA_DIR: '/var/lib/watchraft',
  ...Object.fromEntries(env.map(({ name, value = pod }) => [name, value.replaceAll('$(ETCD_NAME)', pod)])),
});

function configOf(flags: readonly string[], environment: Record<string, string>): ServerConfig {
  const runtime = { node: '', platform: '', architecture: '', version: '', commit: undefined };
  const parsed = parse(flags, environment, () => '', runtime);
  if (parsed.kind === 'exit') throw new Error(parsed.stderr);
  expect(parsed.notes.filter(({ level }) => level !== 'info')).toEqual([]);
  return parsed.config;
}

const EVERYTHING = {
  size: 5,
  image: { repository: 'example.org/watchraft', tag: '0.3.0', pullPolicy: 'Always', pullSecrets: ['registry'] },
  storage: { size: '50Gi', className: 'fast' },
  resources: { limits: { memory: '8Gi' } },
  repair: { promoteLearners: false },
  env: { ETCD_QUOTA_BACKEND_BYTES: 8_589_934_592 },
  tls: { client: { secretName: 'for-clients' }, peer: { secretName: 'for-peers' } },
  replicas: { count: 2 },
  archive: { to: 's3://bucket/prod', secretName: 'aws', env: { WATCHRAFT_RETENTION: '30d' } },
  monitoring: { enabled: true, labels: { release: 'prometheus' } },
  nodeSelector: { disk: 'ssd' },
};

test('the chart has the version of the release', () => {
  expect(parseYaml(textOf(`${CHART}/Chart.yaml`))).toMatchObject({ appVersion: WATCHRAFT_VERSION });
});

describe.skipIf(!hasTools('helm'))('helm', () => {
  test('finds nothing wrong, with the default values and with all others', () => {
    for (const values of [{}, EVERYTHING])
      expect(helm(['lint', '--strict', CHART], values)).toContain('0 chart(s) failed');
  });

  test('renders the plain manifests from the default values', () => {
    const plain = ['watchraft', 'monitor'].map((name) => textOf(`deploy/kubernetes/${name}.yaml`)).join('---\n');
    const rendered = helm(['template', 'watchraft', CHART], { monitoring: { enabled: true } });
    expect(manifestsIn(rendered)).toEqual(manifestsIn(plain));
  });

  test('renders members, replicas and monitoring from the values', () => {
    const all = manifestsIn(helm(['template', 'kv', CHART, `--set-file=monitoring.rules=${RULES}`], EVERYTHING));
    const container = {
      image: 'example.org/watchraft:0.3.0',
      resources: { limits: { memory: '8Gi' } },
      readinessProbe: { httpGet: { port: 'metrics' } },
    };
    const volumes = [{ secret: { secretName: 'for-clients' } }, { secret: { secretName: 'for-peers' } }];
    expect(all['StatefulSet/kv']?.spec).toMatchObject({
      replicas: 5,
      template: { spec: { containers: [container], volumes, nodeSelector: { disk: 'ssd' } } },
      volumeClaimTemplates: [{ spec: { storageClassName: 'fast', resources: { requests: { storage: '50Gi' } } } }],
    });
    expect(all['PodDisruptionBudget/kv']?.spec).toMatchObject({ minAvailable: 4 });
    expect(all['PrometheusRule/kv']?.spec).toEqual(parseYaml(textOf(RULES)));
    for (const name of ['kv', 'kv-replicas', 'kv-archive']) {
      expect(all[`ServiceMonitor/${name}`]?.spec).toMatchObject({ endpoints: [{ port: 'metrics' }] });
    }

    const member = containerOf(all['StatefulSet/kv']);
    const config = configOf([], environmentOf(member, 'kv-4'));
    expect(bootstrapProblem(config)).toBeUndefined();
    expect(config).toMatchObject({
      advertisePeerUrls: ['https://kv-4.kv-members:2380'],
      quotaBytes: 8_589_934_592,
      repair: { rejoin: true, promoteLearners: false },
    });
    const replica = containerOf(all['Deployment/kv-replicas']);
    const environment = environmentOf(replica, 'kv-replicas-x');
    const { endpoints, rest } = readReplicaFlags(replica.args?.slice(1) ?? [], environment, () => '');
    expect(endpoints).toEqual(config.initialCluster.map(({ name }) => `https://${name}.kv-members:2379`));
    expect(configOf(rest, environment).listenClientUrls).toMatchObject([{ scheme: 'https' }]);
    for (const { args, env, volumeMounts } of [member, replica]) {
      const directories = JSON.stringify([args, env]).match(/\/etc\/watchraft\/\w+/g);
      expect(volumeMounts.map(({ mountPath }) => mountPath).slice(1)).toEqual([...new Set(directories)]);
    }
  });

  test('renders an archiver, and rejects a directory that is on no volume', () => {
    const all = manifestsIn(helm(['template', 'kv', CHART], EVERYTHING));
    const archiver = containerOf(all['Deployment/kv-archive']);
    const runtime = { node: '', platform: '', architecture: '', version: '', commit: undefined };
    const sources = { environment: environmentOf(archiver, 'kv-archive-x'), readFile: () => '' };
    expect(archiveConfig(archiver.args?.slice(1) ?? [], runtime, sources)).toMatchObject({
      to: 's3://bucket/prod',
      retentionMs: 30 * 86_400_000,
      endpoints: [0, 1, 2, 3, 4].map((n) => `https://kv-${n}.kv-members:2379`),
      server: { listenMetricsUrls: [{ port: 2381 }] },
    });
    expect(archiver).toMatchObject({ envFrom: [{ secretRef: { name: 'aws' } }] });
    const onClaim = helm(['template', 'kv', CHART], { archive: { to: '/archive/prod', claimName: 'backups' } });
    expect(containerOf(manifestsIn(onClaim)['Deployment/kv-archive']).volumeMounts[1]?.mountPath).toBe('/archive');
    expect(() => helm(['template', 'kv', CHART], { archive: { to: '/archive/prod' } })).toThrow('archive.claimName');
  });

  test('rejects a value that it does not know', () => {
    expect(() => helm(['template', 'kv', CHART], { replicaCount: 3 })).toThrow('replicaCount');
  });
});
