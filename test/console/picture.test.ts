/**
 * The cluster at work, as the console shows it: three members, a replica, and one watcher that does not read. The
 * picture in the README is made here:
 *
 *     WATCHRAFT_CONSOLE_PICTURE=docs/console.png npx vitest run test/console/picture.test.ts
 */

import { describe, expect, test } from 'vitest';
import type { Client } from '../../src/client/index.ts';
import { replicaOf } from '../replica/replicas.ts';
import { takePorts } from '../support/ports.ts';
import { running } from '../support/servers.ts';
import { hasTools } from '../support/tools.ts';
import { Chromium } from './browser.ts';
import { Members } from './members.ts';

const PICTURE = process.env['WATCHRAFT_CONSOLE_PICTURE'] ?? '';
/** Just less than the minute that the charts of the picture show. */
const WORK_MS = PICTURE === '' ? 3000 : 58_000;
const ROUND_MS = 50;

const SERVICES = ['auth', 'billing', 'cart', 'catalogue', 'checkout', 'mail', 'orders', 'payments', 'search', 'stock'];

/** A day in a minute: more and more to do, a break, and an evening. */
function putsIn(round: number): number {
  const hour = (24 * round * ROUND_MS) / WORK_MS;
  const bell = (middle: number, width: number): number => Math.exp(-(((hour - middle) / width) ** 2));
  return Math.round(3 + 22 * bell(10, 3.5) + 16 * bell(17, 3) + 2 * Math.sin(round / 3));
}

async function work(client: Client, begun: number): Promise<void> {
  for (let round = 0; Date.now() < begun + WORK_MS; round++) {
    const next = new Promise((resolve) => setTimeout(resolve, ROUND_MS));
    const names = Array.from({ length: putsIn(round) }, (_, n) => `/services/${SERVICES[n % 10]}/${round % 40}-${n}`);
    const value = JSON.stringify({ round, state: 'ready', address: `10.0.${round % 250}.7:8080` });
    await Promise.all([
      next,
      ...names.map((name) => client.put(name, value)),
      ...names.filter((_, n) => n % 3 === 0).map((name) => client.get(name)),
    ]);
  }
}

describe.skipIf(!hasTools('chromium'))('the console', () => {
  test(
    'the picture for the docs: a busy cluster with a replica and a slow watcher',
    async () => {
      await using members = await Members.start(takePorts(30), 3, ['--quota-backend-bytes=16777216']);
      const upstream = Array.from({ length: 3 }, (_, n) => `http://127.0.0.1:${members.port(n)}`);
      await using _replica = await running(replicaOf(upstream, ['--name=edge-1']), takePorts());
      await using chromium = await Chromium.start();
      const { client } = members;
      const page = await chromium.open(members.url(0), {
        deviceScaleFactor: 2,
        viewport: { width: 1400, height: 745 },
      });
      const begun = Date.now();

      const watches = SERVICES.map((name) => client.watch(`/services/${name}/`, { prefix: true }));
      const reading = watches.map(async (watch) => {
        for await (const _event of watch) continue;
      });
      const stuck = client.watchStream().watch('/reports/', { prefix: true, bufferBytesMax: 1 });
      const slow = page.getByRole('table', { name: 'Slow watchers' });
      for (let at = 0; (await slow.count()) === 0; at++) {
        await Promise.all(Array.from({ length: 40 }, (_, n) => client.put(`/reports/${n}`, `${at}`.padEnd(20_000))));
      }
      await work(client, begun);

      await page.getByText('All 3 members are up').waitFor();
      await page.getByRole('table', { name: 'Members' }).getByText('edge-1').waitFor();
      await slow.getByRole('row', { name: '/reports/' }).getByText('Waits for its client').waitFor();
      const charts = ['Puts', 'Reads', 'Events to watchers', 'Watch latency'].map((name) =>
        // Its number is above zero.
        page.getByRole('img', { name: new RegExp(`^${name}: [0.,]*[1-9]`) }),
      );
      const shown = async (): Promise<number> =>
        (await Promise.all(charts.map((chart) => chart.count()))).reduce((sum, count) => sum + count);
      while ((await shown()) < charts.length) {
        await Promise.all([client.put('/services/auth/a', 'x'), client.get('/services/auth/a')]);
      }
      if (PICTURE !== '') await page.screenshot({ path: PICTURE });
      for (const watch of [...watches, stuck]) watch.cancel();
      await Promise.all(reading);
      expect(chromium.pageErrors).toEqual([]);
    },
    WORK_MS + 120_000,
  );
});
