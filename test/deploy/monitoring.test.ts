/**
 * Prometheus with the project's own configuration, beside three members as processes: whatever the alerts and the
 * dashboard query is there, and its result is no error and not empty.
 */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ServerProcess } from '../../cluster/process/index.ts';
import { connect } from '../../src/client/index.ts';
import { archiveRoutes } from '../../src/server/archive-server.ts';
import { archiving } from '../archive/archiving.ts';
import { replicaOf } from '../replica/replicas.ts';
import { takePorts } from '../support/ports.ts';
import { startCluster, type TestCluster } from '../support/test-cluster.ts';
import { hasTools } from '../support/tools.ts';
import { alerts, panels, TOP, textOf } from './project.ts';
import { labelsIn, metricsIn, withoutVariables } from './promql.ts';

const PROMETHEUS_PORT = takePorts();
const REPLICA_PORT = takePorts();
const READY_WITHIN_MS = 120_000;

const RULES = 'deploy/prometheus/rules/watchraft.yml';
const RULE_TESTS = 'deploy/prometheus/tests/watchraft.test.yml';

function promtool(...args: readonly string[]): { status: number | null; text: string } {
  const { status, stdout, stderr } = spawnSync('promtool', args, { cwd: TOP, encoding: 'utf8' });
  return { status, text: `${stdout}${stderr}` };
}

describe.skipIf(!hasTools('promtool'))('promtool', () => {
  test.each([
    ['the configuration', ['check', 'config', 'deploy/prometheus/prometheus.yml']],
    ['the rules', ['check', 'rules', RULES]],
    ['the tests of the rules', ['test', 'rules', RULE_TESTS]],
  ])('finds nothing wrong with %s', (_what, args) => {
    const { status, text } = promtool(...args);
    expect(status, text).toBe(0);
  });
});

describe('the alerts', () => {
  const all = alerts();

  test('have names of their own, and a test each', () => {
    expect(new Set(all.map(({ alert }) => alert)).size).toBe(all.length);
    const tests = textOf(RULE_TESTS);
    for (const { alert } of all) expect(tests).toContain(`alertname="${alert}"`);
  });

  test('have a summary and a link to the runbook', () => {
    const headings = [...textOf('docs/alerts.md').matchAll(/^#+ (.*)$/gm)].map(([, text = '']) => text.toLowerCase());
    for (const { alert, annotations, labels } of all) {
      expect(Object.keys(annotations).sort()).toEqual(['description', 'runbook', 'summary']);
      expect(annotations['runbook']).toBe(`docs/alerts.md#${alert.toLowerCase()}`);
      expect(headings).toContain(alert.toLowerCase());
      expect(['warning', 'critical']).toContain(labels['severity']);
    }
  });
});

describe('the dashboard', () => {
  test('has unique numbers and positions for its panels', () => {
    const all = panels();
    expect(new Set(all.map(({ id }) => id)).size).toBe(all.length);
    const taken = new Map<string, string>();
    for (const { title, gridPos } of all) {
      expect(gridPos.x + gridPos.w, title).toBeLessThanOrEqual(24);
      for (let y = gridPos.y; y < gridPos.y + gridPos.h; y++) {
        for (let x = gridPos.x; x < gridPos.x + gridPos.w; x++) {
          expect(taken.get(`${x},${y}`), `${title} lies on`).toBeUndefined();
          taken.set(`${x},${y}`, title);
        }
      }
    }
  });
});

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/**
 * Prometheus with the project's rules, and its configuration except for the targets and the scrape interval.
 */
async function startPrometheus(directory: string, endpoints: readonly string[]): Promise<ChildProcess> {
  cpSync(resolve(TOP, 'deploy/prometheus'), directory, { recursive: true });
  const config = textOf('deploy/prometheus/prometheus.yml')
    .replaceAll(/(scrape|evaluation)_interval: 5s/g, '$1_interval: 500ms')
    // These names exist only in Compose.
    .replaceAll(/dns_sd_configs:\n.*/g, 'static_configs: []')
    .replace('[n1:2379, n2:2379, n3:2379]', JSON.stringify(endpoints));
  writeFileSync(join(directory, 'prometheus.yml'), config);
  const flags = [
    `--config.file=${join(directory, 'prometheus.yml')}`,
    `--storage.tsdb.path=${join(directory, 'data')}`,
    `--web.listen-address=127.0.0.1:${PROMETHEUS_PORT}`,
  ];
  return spawn('prometheus', flags, { stdio: 'ignore' });
}

async function query(expression: string): Promise<readonly Sample[]> {
  const url = `http://127.0.0.1:${PROMETHEUS_PORT}/api/v1/query?query=${encodeURIComponent(expression)}`;
  const response = (await (await fetch(url)).json()) as { status: string; error?: string; data: { result: Sample[] } };
  if (response.status !== 'success') throw new Error(`${expression}: ${response.error}`);
  return response.data.result;
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const giveUpAt = Date.now() + READY_WITHIN_MS;
  while (!(await holds().catch(() => false))) {
    if (Date.now() > giveUpAt) throw new Error(`not within ${READY_WITHIN_MS} ms: ${what}`);
    await sleep(100);
  }
}

describe.skipIf(!hasTools('prometheus'))('beside three members', () => {
  const directory = mkdtempSync(join(tmpdir(), 'watchraft-monitoring-'));
  let cluster: TestCluster;
  let prometheus: ChildProcess;
  let replica: ServerProcess | undefined;
  let exposed = '';

  beforeAll(async () => {
    cluster = await startCluster();
    const { endpoints } = cluster;
    prometheus = await startPrometheus(join(directory, 'prometheus'), endpoints);
    const client = connect({ endpoints });
    const watch = client.watch('k');
    await watch.created;
    await client.put('k', 'v');
    await client.get('k');
    await until('three members scraped twice', async () => {
      // Something to count between two scrapes.
      await client.put('k', 'v');
      if ((await query('sum(rate(grpc_server_handled_total{grpc_method="Put"}[1m])) > 0')).length === 0) return false;
      const scraped = await query('count_over_time(up{job="etcd"}[1m]) > 3');
      return scraped.length === 3 && (await query('sum(etcd_debugging_mvcc_events_total) > 0')).length === 1;
    });
    // A replica has some of its own.
    replica = await replicaOf(endpoints).start(REPLICA_PORT, join(directory, 'replica'));
    for (const endpoint of [endpoints[0], replica.endpoint]) {
      exposed += await (await fetch(`http://${endpoint}/metrics`)).text();
    }
    await using backup = await archiving(endpoints.join(), join(directory, 'archive'));
    const request = { method: 'GET', path: '/metrics', query: new URLSearchParams() };
    exposed += (await archiveRoutes(backup.archiver, 0).get('/metrics')?.(request))?.body ?? '';
    client.close();
  });

  afterAll(async () => {
    if (prometheus?.kill('SIGKILL')) await once(prometheus, 'exit');
    await replica?.kill('SIGKILL');
    await cluster?.[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true, force: true });
  });

  /** Metrics of Prometheus itself. */
  const OF_PROMETHEUS = new Set(['up', 'ALERTS']);

  const expressions = [
    ...alerts().map(({ alert, expr }) => [alert, expr] as const),
    ...panels().flatMap(({ title, targets = [] }) => targets.map(({ expr }) => [title, expr] as const)),
  ];

  test.each(expressions)('%s: every metric and label that it names is exposed', (_name, expression) => {
    const families = new Map(
      [...exposed.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name = '', type = '']) => [name, type]),
    );
    const series = new Set(
      [...families].flatMap(([name, type]) =>
        type === 'histogram' ? ['_bucket', '_sum', '_count'].map((end) => name + end) : [name],
      ),
    );
    // Beside those of /metrics: what Prometheus adds, what only a raised alarm or a blocked repair has, and what only a
    // certificate has.
    const labels = new Set(['job', 'instance', 'server_id', 'alarm_type', 'repair', 'flag']);
    for (const [, list = ''] of exposed.matchAll(/^\w+\{(.*)\} /gm)) {
      for (const [, label = ''] of list.matchAll(/(\w+)="/g)) labels.add(label);
    }
    const named = metricsIn(expression);
    expect(named).not.toEqual([]);
    expect(named.filter((name) => !series.has(name) && !OF_PROMETHEUS.has(name))).toEqual([]);
    expect(labelsIn(expression).filter((label) => !labels.has(label))).toEqual([]);
  });

  const targets = panels().flatMap(({ title, targets: all = [] }) => all.map(({ expr }) => [title, expr] as const));
  test.each(targets)('the panel %s shows something', async (_title, expression) => {
    // A member that does not respond within one interval has no values until the next.
    await expect.poll(() => query(withoutVariables(expression))).not.toEqual([]);
  });

  test('a healthy cluster has no firing and no pending alert', async () => {
    // Except for those that show how busy this machine is.
    const ofTimes = new Set(
      alerts().flatMap(({ alert, expr }) => (expr.includes('histogram_quantile') ? [alert] : [])),
    );
    const raised = async (): Promise<readonly string[]> =>
      (await query('ALERTS')).map(({ metric }) => metric['alertname'] ?? '').filter((alert) => !ofTimes.has(alert));
    // After one interval without a response the alert is pending until the next.
    await expect.poll(raised).toEqual([]);
  });

  test('a killed member is pending as down, by its address', async () => {
    await cluster.kill('n3');
    const ofTheMember = `ALERTS{alertname="MemberDown", instance="${cluster.endpoints[2]}"}`;
    await until('an alert', async () => (await query(ofTheMember)).length === 1);
  });
});
