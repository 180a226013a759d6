/** Replicas and the console: each shows the cluster behind it, and members show the replicas that follow them. */

import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { replicaOf } from '../replica/replicas.ts';
import { takePorts } from '../support/ports.ts';
import { etcd, hasEtcd, running, watchraft } from '../support/servers.ts';
import { hasTools } from '../support/tools.ts';
import { Chromium } from './browser.ts';

const MEMBER = takePorts();
const REPLICA = takePorts();
const PASSWORD = 'the-password-of-root';

const urlOf = (port: number): string => `http://127.0.0.1:${port}/console/`;

describe.skipIf(!hasTools('chromium'))('the console of a replica', () => {
  let chromium: Chromium;

  beforeAll(async () => {
    chromium = await Chromium.start();
  });

  afterAll(async () => {
    await chromium[Symbol.asyncDispose]();
  });

  const rowOf = (page: Page, port: number): Locator =>
    page.getByRole('table', { name: 'Members' }).getByRole('row', { name: `http://127.0.0.1:${port}` });

  test.each([watchraft, ...(hasEtcd() ? [etcd] : [])])(
    'a replica of $name shows the cluster and all keys, also those that it does not copy',
    async (target) => {
      await using member = await running(target, MEMBER);
      await using replica = await running(replicaOf([`http://127.0.0.1:${MEMBER}`], ['--prefix=/jobs/']), REPLICA);
      await using client = connect({ endpoints: [member.server.endpoint] });
      const lease = await client.leaseGrant(600);
      await client.put('/jobs/1', 'from the member', { lease: lease.id });
      await client.put('/other/1', 'not copied');

      const page = await chromium.open(urlOf(REPLICA));
      await rowOf(page, REPLICA).getByText('replica', { exact: true }).waitFor();
      await page.getByRole('table', { name: 'Members' }).getByText('leader', { exact: true }).waitFor();
      await page.getByRole('status').getByText('default leads').waitFor();

      await page.goto(`${urlOf(REPLICA)}#/keys`);
      await page.getByRole('treeitem', { name: 'other/' }).click();
      await page.getByRole('treeitem', { name: '1', exact: true }).click();
      await page.getByRole('tabpanel', { name: 'Value' }).getByText('not copied').waitFor();

      await page.goto(`${urlOf(REPLICA)}#/leases`);
      await page.getByRole('link', { name: '/jobs/1' }).click();
      await page.getByRole('tabpanel', { name: 'Value' }).getByText('from the member').waitFor();
      await page.getByRole('button', { name: 'Edit' }).click();
      await page.getByRole('textbox', { name: 'Value' }).fill('through the replica');
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByRole('tabpanel', { name: 'Value' }).getByText('through the replica').waitFor();

      const raise = { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: String((await client.status()).leader) };
      await fetch(`http://127.0.0.1:${MEMBER}/v3/maintenance/alarm`, { method: 'POST', body: JSON.stringify(raise) });
      await page.goto(urlOf(REPLICA));
      await page.getByRole('alert').getByText('The store of default has reached its quota').waitFor();

      if (target === watchraft) {
        const other = await chromium.open(urlOf(MEMBER));
        await rowOf(other, REPLICA).getByText('replica', { exact: true }).waitFor();
        await replica.server.kill('SIGKILL');
        await rowOf(other, REPLICA).waitFor({ state: 'detached' });
        await other.context().close();
      } else {
        await member.server.kill('SIGKILL');
        await page.getByText('The cluster is unreachable').waitFor();
      }
      expect(chromium.pageErrors).toEqual([]);
      await page.context().close();
    },
  );

  test('with auth on, visitors log in at the cluster, and see what their roles allow', async () => {
    await using member = await running(watchraft, MEMBER);
    await using client = connect({ endpoints: [member.server.endpoint] });
    for (const [name, role] of [
      ['root', 'root'],
      ['reader', 'readers'],
    ] as const) {
      await client.auth.userAdd(name, PASSWORD);
      if (name !== 'root') await client.auth.roleAdd(role);
      await client.auth.userGrantRole(name, role);
    }
    await client.auth.roleGrantPermission('readers', 'read', '/public/', { prefix: true });
    await client.put('/public/notice', 'open to all');
    await client.put('/secret', 'not for you');
    await client.auth.enable();
    const flags = [`--upstream-user=root:${PASSWORD}`];
    await using _replica = await running(replicaOf([`http://127.0.0.1:${MEMBER}`], flags), REPLICA);

    const page = await chromium.open(`${urlOf(REPLICA)}#/keys`);
    const signIn = async (name: string): Promise<void> => {
      await page.getByLabel('Name').fill(name);
      await page.getByLabel('Password').fill(PASSWORD);
      await page.getByRole('button', { name: 'Log in' }).click();
    };
    await signIn('reader');
    await page.getByRole('treeitem', { name: '/public/' }).click();
    await page.getByRole('treeitem', { name: 'notice' }).click();
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('open to all').waitFor();
    expect(await page.getByRole('treeitem').allTextContents()).not.toContain('secret');
    await page.getByRole('link', { name: 'Watchers' }).click();
    await page.getByRole('alert').getByText('Your user may not do this').waitFor();
    await page.getByRole('button', { name: 'Log out' }).click();
    await signIn('root');
    await page.getByText('0 watchers on this member, none behind').waitFor();
    await page.getByRole('link', { name: 'Users' }).click();
    await page.getByRole('table', { name: 'Users' }).getByText('reader', { exact: true }).waitFor();
    expect(chromium.pageErrors).toEqual([]);
    await page.context().close();
  });
});
