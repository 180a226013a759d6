/** What visitors can see and do: signed-in users, read-only users, and pages of other origins. */

import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { textOf } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { hasTools } from '../support/tools.ts';
import { Chromium, faultsOf } from './browser.ts';
import { Members } from './members.ts';

const ROOT = 'the-password-of-root';
const READER = 'the-password-of-reader';

/** A name that anybody can buy, and point to this machine. */
const REBOUND = 'rebound.example';
/** A host of the same network. */
const NEIGHBOUR = 'neighbour';

describe.skipIf(!hasTools('chromium'))('visitors of the console', () => {
  let chromium: Chromium;

  beforeAll(async () => {
    chromium = await Chromium.start(`--host-resolver-rules=MAP ${REBOUND} 127.0.0.1, MAP ${NEIGHBOUR} 127.0.0.1`);
  });

  afterAll(async () => {
    await chromium[Symbol.asyncDispose]();
  });

  const signIn = async (page: Page, name: string, password: string): Promise<void> => {
    await page.getByLabel('Name').fill(name);
    await page.getByLabel('Password').fill(password);
    await page.getByRole('button', { name: 'Log in' }).click();
  };

  test('with auth on visitors log in, and see and do what their roles allow', async () => {
    await using members = await Members.start(takePorts(), 1);
    const { client } = members;
    await client.put('/public/notice', 'open to all');
    await client.put('/secret', 'not for you');
    await client.auth.userAdd('root', ROOT);
    await client.auth.userGrantRole('root', 'root');
    await client.auth.userAdd('reader', READER);
    await client.auth.roleAdd('readers');
    await client.auth.roleGrantPermission('readers', 'read', '/public/', { prefix: true });
    await client.auth.userGrantRole('reader', 'readers');
    await client.auth.enable();

    const page = await chromium.open(`${members.url(0)}#/keys`);
    await signIn(page, 'reader', 'a-guess');
    await page.getByRole('alert').waitFor();
    expect(await faultsOf(page)).toEqual([]);
    await signIn(page, 'reader', READER);
    await page.getByRole('treeitem', { name: '/public/' }).click();
    expect(await page.getByRole('treeitem').allTextContents()).not.toContain('secret');
    await page.getByRole('treeitem', { name: 'notice' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByRole('textbox', { name: 'Value' }).fill('mine now');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('alert').getByText('Your user may not do this').waitFor();

    // The next user does not find the edit of this one.
    await page.getByRole('button', { name: 'Log out' }).click();
    await signIn(page, 'root', ROOT);
    await page.getByText('Changed at revision').waitFor();
    expect(await page.getByRole('textbox', { name: 'Value' }).count()).toBe(0);

    // The token is nowhere that a reload, or another page, could find it.
    expect(await page.evaluate('JSON.stringify([{ ...localStorage }, { ...sessionStorage }, document.cookie])')).toBe(
      '[{},{},""]',
    );
    await page.reload();
    await signIn(page, 'root', ROOT);
    await page.getByRole('treeitem', { name: 'secret' }).click();
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('not for you').waitFor();
    await page.goto(`${members.url(0)}#/keys?key=%2Fpublic%2Fnotice`);
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('open to all').waitFor();
    await page.getByRole('button', { name: 'Log out' }).click();
    await page.getByRole('heading', { name: 'Log in' }).waitFor();
    expect(chromium.pageErrors).toEqual([]);
    await page.context().close();
  });

  test('values and commands are copied, also where the browser has no clipboard for the page', async () => {
    await using members = await Members.start(takePorts(), 1);
    await members.client.put("/it's", '{"a":1}');
    for (const host of ['127.0.0.1', NEIGHBOUR]) {
      const origin = `http://${host}:${members.port(0)}`;
      const page = await chromium.open(`${origin}/console/#/keys?key=/it's`);
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
      const copied = async (name: string): Promise<string> => {
        const button = page.getByRole('button', { name });
        await button.click();
        await button.locator('+ [role=status]').getByText('Copied').waitFor();
        await page.getByRole('button', { name: 'New key' }).click();
        const field = page.getByRole('dialog').getByRole('textbox', { name: 'Value' });
        await field.press('Control+v');
        const text = await field.inputValue();
        await page.keyboard.press('Escape');
        return text;
      };
      expect(await copied('Copy value'), host).toBe('{\n  "a": 1\n}');
      expect(await copied('Copy command for etcdctl'), host).toBe(`etcdctl --endpoints=${origin} get '/it'\\''s'`);
      await page.context().close();
    }
    expect(chromium.pageErrors).toEqual([]);
  });

  test('a double click for earlier revisions lists each once', async () => {
    await using members = await Members.start(takePorts(), 1);
    for (let n = 0; n < 15; n++) await members.client.put('/a', String(n));
    const page = await chromium.open(`${members.url(0)}#/keys?key=%2Fa`);
    await page.getByRole('tab', { name: 'History' }).click();
    const more = page.getByRole('button', { name: 'Show earlier ones' });
    await more.waitFor();
    await page.evaluate("for (const _ of [1, 2]) document.querySelector('.revisions .more').click()");
    await more.waitFor({ state: 'detached' });
    expect(await page.getByRole('radiogroup', { name: 'Revisions' }).getByRole('radio').count()).toBe(15);
    await page.context().close();
  });

  test('a read-only console over TLS shows everything and changes nothing', async () => {
    await using members = await Members.startSecure(takePorts(), [
      '--console=read-only',
      '--enable-grpc-gateway=false',
    ]);
    await members.client.put('/a', 'kept');
    const page = await chromium.open(`${members.url(0)}#/keys?key=%2Fa`, { ignoreHTTPSErrors: true });
    await page.getByRole('tabpanel', { name: 'Value' }).getByText('kept').waitFor();
    await page.getByText('read-only console').waitFor();
    expect(await page.getByRole('button', { name: /Edit|Delete|New key/ }).count()).toBe(0);
    const status = (path: string): Promise<unknown> =>
      page.evaluate(
        `fetch('${path}', { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' })` +
          '.then((response) => response.status)',
      );
    expect([await status('api/cluster'), await status('api/v3/kv/txn'), await status('/v3/kv/txn')]).toEqual([
      200, 404, 404,
    ]);
    expect(chromium.pageErrors).toEqual([]);
    await page.context().close();
  });

  test('a page of another origin, or under a rebound name, neither reads nor writes', async () => {
    await using members = await Members.start(takePorts(), 1);
    const { client } = members;
    await client.put('/a', 'kept');
    const member = `http://127.0.0.1:${members.port(0)}`;
    const put = { key: btoa('/a'), value: btoa('taken') };
    /** The response to a script of the page: a status, or nothing at all. */
    const fetchFrom = (page: Page, url: string, mode: 'cors' | 'no-cors' = 'cors'): Promise<unknown> =>
      page.evaluate(
        `fetch('${url}', { method: 'POST', mode: '${mode}', headers: { 'content-type': 'text/plain' }, ` +
          `body: '${JSON.stringify(put)}' }).then((response) => response.status, () => 'no response')`,
      );

    const other = await chromium.open(`http://localhost:${members.port(0)}/metrics`);
    for (const path of ['/v3/kv/range', '/v3/kv/put', '/console/api/v3/kv/range']) {
      expect(await fetchFrom(other, member + path), path).toBe('no response');
      await fetchFrom(other, member + path, 'no-cors');
    }
    await other.setContent(
      `<form method="post" enctype="text/plain" action="${member}/v3/kv/put">` +
        `<input name='${JSON.stringify(put).slice(0, -1)},"x":"' value='"}'><button>Win a prize</button></form>`,
    );
    await other.getByRole('button').click();
    await other.getByText('may not call this server').waitFor();

    const rebound = await chromium.open(`http://${REBOUND}:${members.port(0)}/metrics`);
    for (const path of ['/v3/kv/range', '/v3/kv/put', '/console/api/v3/kv/range', '/console/api/children']) {
      expect(await fetchFrom(rebound, path), path).toBe(421);
    }
    expect(await rebound.evaluate("fetch('/debug/watchers').then(({ status }) => status)")).toBe(421);
    await rebound.goto(`http://${REBOUND}:${members.port(0)}/console/`);
    await rebound.getByText('does not know itself as').waitFor();

    const [kv] = (await client.get('/a')).kvs;
    expect(kv === undefined ? undefined : textOf(kv.value)).toBe('kept');
    // Other programs are not restricted: curl sends no header of a page.
    const response = await fetch(`${member}/v3/kv/put`, { method: 'POST', body: JSON.stringify(put) });
    expect(response.status).toBe(200);
    await other.context().close();
    await rebound.context().close();
  });
});

test('the response to curl, the size of the page, and turning it off', async () => {
  await using members = await Members.start(takePorts(), 1);
  const origin = `http://127.0.0.1:${members.port(0)}`;
  const plain = await fetch(origin);
  expect(await plain.text()).toMatch(/^watchraft \d+\.\d+\.\d+: .*\n$/);
  const html = { headers: { accept: 'text/html,*/*' }, redirect: 'manual' } as const;
  expect((await fetch(origin, html)).headers.get('location')).toBe('/console/');

  const page = await fetch(members.url(0));
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'; script-src 'self'");
  expect(page.headers.get('x-frame-options')).toBe('DENY');
  const text = await page.text();
  const assets = Array.from(text.matchAll(/(?:src|href)="\.\/(assets\/[^"]+)"/g), ([, name = '']) => name);
  expect(assets.length).toBeGreaterThanOrEqual(3);
  let bytes = 0;
  for (const name of assets) {
    const { headers } = await fetch(members.url(0) + name, { headers: { 'accept-encoding': 'br' } });
    expect(headers.get('cache-control'), name).toContain('immutable');
    bytes += Number(headers.get('content-length'));
  }
  // The two fonts that the style names are another 53 KB.
  expect(bytes).toBeLessThan(90 * 1024);
  expect((await fetch(`${members.url(0)}assets/../../package.json`)).status).toBe(404);
  expect((await fetch(`${members.url(0)}%2e%2e/cli/main.js`)).status).toBe(404);

  await using without = await Members.start(takePorts(), 1, ['--console=false']);
  expect((await fetch(without.url(0))).status).toBe(404);
  expect((await fetch(`http://127.0.0.1:${without.port(0)}/`)).status).toBe(404);
});
