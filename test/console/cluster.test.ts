/** The console as people see it: a real browser, and a cluster of three. */

import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { present } from '../../src/base/index.ts';
import { takePorts } from '../support/ports.ts';
import { hasTools } from '../support/tools.ts';
import { Chromium, faultsOf } from './browser.ts';
import { Members } from './members.ts';

const VIEWS = ['Cluster', 'Watchers', 'Keys', 'Live', 'Leases', 'Users'];

describe.skipIf(!hasTools('chromium'))('the console', () => {
  let members: Members;
  let chromium: Chromium;

  beforeAll(async () => {
    [members, chromium] = await Promise.all([
      Members.start(takePorts(30), 3, ['--quota-backend-bytes=67108864', '--auto-recover-space']),
      Chromium.start(),
    ]);
  });

  afterAll(async () => {
    await chromium[Symbol.asyncDispose]();
    await members[Symbol.asyncDispose]();
  });

  /** Pages must have had nothing to complain of. */
  const close = async (page: Page): Promise<void> => {
    await page.context().close();
    expect(chromium.pageErrors).toEqual([]);
  };
  const follow = async (page: Page, name: string): Promise<void> => {
    await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name }).click();
    await page.getByRole('heading', { level: 1, name }).waitFor();
  };

  test('every view can be reached by its name, and fits a screen of 360 pixels', async () => {
    const page = await chromium.open(members.url(0), { viewport: { width: 360, height: 700 } });
    await page.getByText('All 3 members are up').waitFor();
    for (const view of VIEWS) {
      await follow(page, view);
      await page.getByRole('main', { name: view }).waitFor();
      expect(await page.evaluate('document.documentElement.scrollWidth'), view).toBe(360);
    }
    await close(page);
  });

  test.each(['light', 'dark'] as const)(
    'every view has names, roles and contrast for everybody: %s',
    async (colorScheme) => {
      await members.client.put('/view/a', '{"a":1}');
      const page = await chromium.open(members.url(0), { colorScheme });
      await page.getByText('All 3 members are up').waitFor();
      for (const view of VIEWS) {
        await follow(page, view);
        expect(await faultsOf(page), view).toEqual([]);
      }
      await page.goto(`${members.url(0)}#/keys?key=/view/a`);
      await page.getByRole('tabpanel', { name: 'Value' }).waitFor();
      expect(await faultsOf(page)).toEqual([]);
      await close(page);
    },
  );

  test('a watcher whose client does not read is at the top of the list', async () => {
    // Two that keep up, and one that takes nothing.
    const watches = [members.client.watch('/quick/'), members.client.watch('/jobs/', { prefix: true })];
    const stuck = members.client.watchStream().watch('/stuck/', { prefix: true, bufferBytesMax: 1 });
    const page = await chromium.open(`${members.url(0)}#/watchers`);
    const value = 'x'.repeat(10_000);
    const rows = page.getByRole('table', { name: 'Watchers' }).getByRole('row');
    const first = rows.nth(1).filter({ hasText: 'Waits for its client' });
    for (let i = 0; (await first.count()) === 0; i++) {
      await Promise.all(Array.from({ length: 50 }, (_, n) => members.client.put(`/stuck/${i}/${n}`, value)));
    }
    expect(await rows.nth(1).textContent()).toContain('/stuck/');
    // A key shows who watches it.
    await members.client.put('/jobs/1', 'watched');
    await page.goto(`${members.url(0)}#/keys?key=/jobs/1`);
    await page.getByRole('definition').getByRole('link', { name: '1', exact: true }).click();
    await page.getByText('Show all').waitFor();
    await expect.poll(() => rows.count()).toBe(2);
    expect(await rows.nth(1).textContent()).toContain('/jobs/');
    for (const watch of [...watches, stuck]) watch.cancel();
    await close(page);
  });

  test('an automatic repair is listed with its reason', async () => {
    const body = JSON.stringify({ action: 'ACTIVATE', memberID: '1', alarm: 'NOSPACE' });
    expect((await fetch(new URL('/v3/maintenance/alarm', members.url(0)), { method: 'POST', body })).ok).toBe(true);
    const page = await chromium.open(members.url(0));
    const row = page.getByRole('table', { name: 'Automatic repairs' }).getByRole('row', { name: /disarmed NOSPACE/ });
    expect(await row.textContent()).toContain('every member has free space again');
    expect(await faultsOf(page)).toEqual([]);
    await close(page);
  });

  test('keys and values are shown as plain text', async () => {
    const name = '/text/<img src=x onerror=alert(1)>';
    const texts = ['<script>alert(1)</script><b>bold</b>', '=HYPERLINK("http://x","y")', '\u202egnp.exe'];
    for (const [at, text] of texts.entries()) await members.client.put(`${name}${at}`, text);
    const page = await chromium.open(`${members.url(0)}#/keys`);
    await page.getByRole('treeitem', { name: 'text/' }).click();
    for (const [at, text] of texts.entries()) {
      await page.getByRole('treeitem', { name: `${name.slice('/text/'.length)}${at}` }).click();
      await page.getByRole('heading', { name: `${name}${at}` }).waitFor();
      await expect.poll(() => page.getByRole('tabpanel', { name: 'Value' }).textContent()).toBe(text);
    }
    // Any part of a name finds it.
    await page.getByRole('searchbox', { name: 'Find a key' }).fill('ONERROR');
    await page.getByRole('treeitem', { name: `${name}0` }).click();
    await page.getByRole('heading', { name: `${name}0` }).waitFor();
    expect(await page.locator('main img, main b, main script').count()).toBe(0);
    await close(page);
  });

  test('an edit that was left is there again', async () => {
    await members.client.put('/left/a', 'old');
    await members.client.put('/left/b', 'other');
    const page = await chromium.open(`${members.url(0)}#/keys?key=%2Fleft%2Fa`);
    const value = page.getByRole('textbox', { name: 'Value' });
    await page.getByRole('button', { name: 'Edit' }).click();
    await value.fill('new');
    await page.getByRole('treeitem', { name: 'b', exact: true }).click();
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('other').waitFor();
    await page.getByRole('treeitem', { name: 'a', exact: true }).click();
    await expect.poll(() => value.inputValue()).toBe('new');
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('old').waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    expect(await value.inputValue()).toBe('old');
    await close(page);
  });

  test('a conflicting edit is rejected and shows both values', async () => {
    const { client } = members;
    await client.put('/config/colour', 'red');
    const valueNow = async (): Promise<string> =>
      Buffer.from(present((await client.get('/config/colour')).kvs[0], 'the key').value).toString();
    const url = `${members.url(0)}#/keys?key=%2Fconfig%2Fcolour`;
    const [one, other] = await Promise.all([chromium.open(url), chromium.open(url)]);
    for (const page of [one, other]) await page.getByRole('button', { name: 'Edit' }).click();
    await one.getByRole('textbox', { name: 'Value' }).fill('green');
    await one.getByRole('button', { name: 'Save' }).click();
    await one.getByRole('tabpanel', { name: 'Value' }).getByText('green').waitFor();
    await other.getByRole('textbox', { name: 'Value' }).fill('blue');
    await other.getByRole('button', { name: 'Save' }).click();
    await other.getByRole('alert').getByText('Nothing was written').waitFor();
    expect(await faultsOf(other)).toEqual([]);
    expect(await valueNow()).toBe('green');
    expect(await other.getByLabel('Difference').textContent()).toBe('- green\n+ blue\n');
    await other.getByRole('button', { name: 'Save mine over it' }).click();
    await other.getByRole('tabpanel', { name: 'Value' }).getByText('blue').waitFor();
    expect(await valueNow()).toBe('blue');
    // And its history has all three, any of which can be put back.
    await other.getByRole('tab', { name: 'History' }).click();
    const difference = other.getByLabel('Difference');
    await expect.poll(() => difference.textContent()).toBe('- green\n+ blue\n');
    await other.getByRole('radio', { name: 'created' }).check();
    await other.getByRole('tabpanel', { name: 'Value' }).getByText('red').waitFor();
    await other.getByLabel('Compare with').selectOption({ index: 2 });
    await expect.poll(() => difference.textContent()).toBe('- blue\n+ red\n');
    expect(await faultsOf(other)).toEqual([]);
    await other.getByRole('button', { name: 'Restore' }).click();
    await other.getByRole('dialog').getByRole('button', { name: 'Restore' }).click();
    await expect.poll(valueNow).toBe('red');
    await other.getByText('newest').waitFor();
    // A key that has changed since the confirmation was shown is not deleted either.
    await other.getByRole('button', { name: 'Delete' }).click();
    const request = other.getByRole('dialog', { name: 'Delete this key?' });
    expect(await faultsOf(other)).toEqual([]);
    await client.put('/config/colour', 'yellow');
    await request.getByRole('button', { name: 'Delete' }).click();
    await request.getByRole('alert').getByText('It was not deleted').waitFor();
    expect(await valueNow()).toBe('yellow');
    await close(one);
    await close(other);
  });

  test('views, the tree and values can be reached by keyboard', async () => {
    await members.client.put('/board/a/1', 'found by keys');
    const page = await chromium.open(members.url(0));
    await page.getByRole('link', { name: 'Keys' }).focus();
    await page.keyboard.press('Enter');
    await page.getByRole('treeitem', { name: 'board/' }).focus();
    for (const name of ['a/', '1']) {
      // Opens the folder, and goes to what is in it.
      await page.keyboard.press('ArrowRight');
      await page.getByRole('treeitem', { name, exact: true }).waitFor();
      await page.keyboard.press('ArrowRight');
    }
    await page.keyboard.press('Enter');
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('found by keys').waitFor();
    await close(page);
  });

  test('the tree follows puts and deletes of others', async () => {
    const page = await chromium.open(`${members.url(0)}#/keys?key=%2Fothers%2F1`);
    await page.getByText('There is no such key').waitFor();
    await members.client.put('/others/1', 'here');
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('here').waitFor();
    await page.getByRole('treeitem', { name: '1', exact: true }).waitFor();
    await members.client.del('/others/1');
    await page.getByRole('treeitem', { name: 'others/' }).waitFor({ state: 'detached' });
    await close(page);
  });

  test('events appear at once, and a pause loses none', async () => {
    const page = await chromium.open(`${members.url(0)}#/live?key=%2Flive%2F`);
    await page.getByText('Watching').waitFor();
    const row = (name: string) => page.getByRole('table', { name: 'Events' }).getByRole('row', { name });
    // The watch is there when the first of them is seen.
    for (let i = 0; (await row('/live/a').count()) === 0; i++) await members.client.put('/live/a', `${i}`);
    await page.getByRole('button', { name: 'Pause' }).click();
    await page.getByText('Paused').waitFor();
    await members.client.put('/live/b', '1');
    await members.client.del('/live/b');
    await page.getByRole('button', { name: 'Resume' }).click();
    await row('/live/b').getByText('created').waitFor();
    await row('/live/b').getByText('deleted').waitFor();
    // In the background the page watches nothing.
    const show = (isHidden: boolean): Promise<unknown> =>
      page.evaluate(
        `Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });` +
          "document.dispatchEvent(new Event('visibilitychange'))",
      );
    const watchers = async (): Promise<string> => {
      const headers = { 'content-type': 'application/json' };
      return await (await fetch(`${members.url(0)}api/watchers`, { method: 'POST', headers, body: '{}' })).text();
    };
    expect(await watchers()).toContain('/live/');
    await show(true);
    await expect.poll(watchers).not.toContain('/live/');
    await members.client.put('/live/unseen', '1');
    await show(false);
    await row('/live/unseen').waitFor();
    // From any revision that is kept, and no earlier one.
    const { revision } = await members.client.put('/live/c', '1');
    await page.goto(`${members.url(0)}#/live?key=%2Flive%2F&from=${revision - 1}`);
    await row('/live/unseen').waitFor();
    await members.client.compact(revision);
    await page.goto(`${members.url(0)}#/live?key=%2Flive%2F&from=${revision - 2}`);
    await page.getByRole('alert').getByText('is compacted: watch from there, or from now').waitFor();
    await close(page);
  });

  test('an edit stays when somebody deletes its key', async () => {
    await members.client.put('/gone', 'old');
    const page = await chromium.open(`${members.url(0)}#/keys?key=/gone`);
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByRole('textbox', { name: 'Value' }).fill('much work');
    await members.client.del('/gone');
    await page.getByText('Changed at revision').waitFor({ state: 'detached' });
    expect(await page.getByRole('textbox', { name: 'Value' }).count()).toBe(1);
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('button', { name: 'Save mine over it' }).click();
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('much work').waitFor();
    await close(page);
  });

  test('a watch that ends within history continues behind its last event', async () => {
    const page = await chromium.open(members.url(0));
    const results = [{ created: true }, { events: [{ kv: { key: btoa('/k'), mod_revision: '7' } }] }];
    const lines = results.map((result) => `${JSON.stringify({ result: { header: { revision: '90' }, ...result } })}\n`);
    await page.route('**/v3/watch', (route) => route.fulfill({ body: lines.join('') }));
    await page.goto(`${members.url(0)}#/live?from=5`);
    await page.getByText('has ended the watch').waitFor();
    await page.getByRole('link', { name: '/k' }).waitFor();
    const [request] = await Promise.all([
      page.waitForRequest('**/v3/watch'),
      page.getByRole('button', { name: 'Resume' }).click(),
    ]);
    expect(request.postDataJSON()).toMatchObject({ create_request: { start_revision: '8' } });
    await close(page);
  });

  test('when all leases of a page have ended, the last page is shown', async () => {
    const page = await chromium.open(members.url(0));
    let total = 51;
    await page.route('**/api/leases', (route) => {
      const { offset } = route.request().postDataJSON() as { offset: number };
      if (offset > 0) total = 1;
      return route.fulfill({
        json: { total, leases: offset > 0 ? [] : [{ id: '1', keys: [`/of-${total}`], keyCount: 1 }] },
      });
    });
    await follow(page, 'Leases');
    await page.getByRole('button', { name: 'Next' }).click();
    await page.getByRole('link', { name: '/of-1' }).waitFor();
    await close(page);
  });

  test('a killed leader is shown within two seconds', async () => {
    const killed = await members.leader();
    const page = await chromium.open(members.url((killed + 1) % 3));
    const list = page.getByRole('table', { name: 'Members' });
    await list.getByRole('row', { name: `n${killed + 1} leader` }).waitFor();
    await members.servers[killed]?.kill('SIGKILL');
    let looks = 0;
    page.on('request', (request) => {
      if (request.url().endsWith('/api/cluster')) looks++;
    });
    await list
      .getByRole('row', { name: `n${killed + 1}` })
      .getByText('Unreachable')
      .waitFor();
    expect(looks).toBeLessThanOrEqual(2);
    // The others elect a new one, and the page keeps working.
    await page.getByText(new RegExp(`n${killed + 1} unreachable, n\\d leads`)).waitFor();

    // A member without a majority shows everything but the remaining time of leases.
    const { id } = await members.client.leaseGrant(600);
    await members.client.put('/leased/1', 'still here', { lease: id });
    // The leader may acknowledge a put before this member has applied it.
    await follow(page, 'Leases');
    await page.getByRole('link', { name: '/leased/1' }).waitFor();
    await members.servers[(killed + 2) % 3]?.kill('SIGKILL');
    await page.getByText('Not known without a leader').waitFor();
    await page.getByRole('link', { name: '/leased/1' }).click();
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('still here').waitFor();
    await follow(page, 'Cluster');
    await page.getByText('No leader: writes wait').waitFor();
    await close(page);
  });
});
