import { expect, test } from 'vitest';
import { takePorts } from '../support/ports.ts';
import { hasTools } from '../support/tools.ts';
import { Chromium, faultsOf } from './browser.ts';
import { Members } from './members.ts';

test.skipIf(!hasTools('chromium'))(
  'a prefix that one client floods comes to the top of Usage and Clients',
  async () => {
    await using members = await Members.start(takePorts(), 1);
    await using chromium = await Chromium.start();
    const { client } = members;
    for (let i = 0; i < 3; i++) await client.put(`/large/${i}`, 'x'.repeat(1_000_000));
    const usage = await chromium.open(`${members.url(0)}#/usage`);
    const clients = await chromium.open(`${members.url(0)}#/clients`);
    const firstRow = (page: typeof usage, name: string): ReturnType<typeof usage.locator> =>
      page.getByRole('table', { name }).getByRole('row').nth(1);
    await firstRow(usage, 'Largest prefixes').getByRole('link', { name: '/large/' }).waitFor();

    // Another client is there first, and continues at a tenth of the flood's throughput.
    const putSteady = async (): Promise<void> => {
      const body = JSON.stringify({ key: btoa('/steady/1') });
      const headers = { 'Content-Type': 'application/json', 'User-Agent': 'steady' };
      await (await fetch(new URL('/v3/kv/put', members.url(0)), { method: 'POST', headers, body })).text();
    };
    for (let i = 0; i < 10; i++) await putSteady();

    const flood = new AbortController();
    const flooding = (async (): Promise<void> => {
      for (let i = 0; !flood.signal.aborted; i++) {
        await client.put(`/flood/${i % 50}`, 'x'.repeat(100));
        if (i % 10 === 0) await putSteady();
      }
    })();
    try {
      await firstRow(usage, 'Growing now').getByRole('link', { name: '/flood/' }).waitFor();
      await firstRow(clients, 'Busiest clients').getByRole('link', { name: '/flood/' }).waitFor();
      await usage.getByRole('table', { name: 'Growing now' }).getByRole('link', { name: '/steady/' }).waitFor();
      await clients.getByRole('table', { name: 'Busiest clients' }).getByRole('link', { name: '/steady/' }).waitFor();
    } finally {
      flood.abort();
      await flooding;
    }
    for (const page of [usage, clients]) expect(await faultsOf(page)).toEqual([]);

    await usage.getByRole('link', { name: '/large/', exact: true }).click();
    await usage.getByText('3 keys with 2.9 MiB').waitFor();
    await usage.getByRole('link', { name: 'Keys', exact: true }).click();
    await usage.getByRole('treeitem', { name: 'large/' }).getByText('3 keys · 2.9 MiB').waitFor();
    expect(chromium.pageErrors).toEqual([]);
  },
);
