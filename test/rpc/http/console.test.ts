import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { bytesOf, type Key, type KeyRange } from '../../../src/base/index.ts';
import { type RangeOperation, type RangeResult, Store } from '../../../src/mvcc/index.ts';
import { childrenOf, type FoundKey, firstKeysIn, keysWith } from '../../../src/rpc/http/console/children.ts';
import { ConsoleFiles } from '../../../src/rpc/http/console/files.ts';
import { jsonCall } from '../../../src/rpc/http/console/json-call.ts';
import { rejectionOfCall, rejectionOfName } from '../../../src/rpc/http/console/response.ts';
import type { HttpExchange } from '../../../src/wire/index.ts';
import { RecordMap } from '../../support/record-map.ts';
import { SteppedClock } from '../../support/stepped-clock.ts';
import { makeTemporaryDirectory, removeDirectory } from '../../support/temporary-directory.ts';

type RequestHeaders = Readonly<Record<string, string>> & { readonly method?: string };

const JSON_TYPE = { 'content-type': 'application/json' };

function exchange({ method = 'POST', ...headers }: RequestHeaders, isEncrypted = false): HttpExchange {
  const never = (): never => {
    throw new Error('only headers are looked at');
  };
  return {
    method,
    path: '/console/api/cluster',
    isEncrypted,
    header: (name) => (headers as Readonly<Record<string, string>>)[name],
    headers: Object.entries(headers),
    peer: '127.0.0.1:5',
    body: { [Symbol.asyncIterator]: never },
    keeps: never,
    begin: never,
    write: never,
    onWritable: never,
    end: never,
    onGone: never,
    onLeaving: never,
  };
}

describe('a call of the console', () => {
  const own = {
    ...JSON_TYPE,
    host: 'localhost:2379',
    origin: 'http://localhost:2379',
    'sec-fetch-site': 'same-origin',
  };

  test.each<[string, RequestHeaders, number | undefined]>([
    ['from its own page', own, undefined],
    ['from no page', { ...JSON_TYPE, host: '10.0.0.1:2379' }, undefined],
    ['behind a proxy that ends TLS', { ...own, host: 'etcd.internal', origin: 'https://etcd.internal' }, undefined],
    ['with a character set', { ...own, 'content-type': 'Application/JSON; charset=utf-8' }, undefined],
    ['from another page', { ...own, origin: 'http://evil.example' }, 403],
    ['from another port of this host', { ...own, origin: 'http://localhost:8080' }, 403],
    ['from a page without an origin', { ...own, origin: 'null' }, 403],
    ['from another site, by what the browser says', { ...own, 'sec-fetch-site': 'cross-site' }, 403],
    ['from a sibling, by what the browser says', { ...own, 'sec-fetch-site': 'same-site' }, 403],
    ['by a form', { ...own, 'content-type': 'text/plain' }, 415],
    ['by a form that says nothing', { host: 'localhost:2379' }, 415],
    ['by GET', { ...own, method: 'GET' }, 405],
    ['a CORS preflight request', { ...own, method: 'OPTIONS' }, 405],
    ['under a rebound name', { ...JSON_TYPE, host: 'evil.example:2379', origin: 'http://evil.example:2379' }, 421],
  ])('%s', (_what, request, status) => {
    expect(rejectionOfCall(exchange(request), new Set())?.status).toBe(status);
  });
});

test.each([
  ['127.0.0.1:2379', true],
  ['[::1]:2379', true],
  ['localhost', true],
  ['node-1:2379', true],
  ['etcd-0.etcd.default.svc.cluster.local:2379', true],
  ['Etcd.Example.COM.:2379', true],
  ['example.com', false],
  ['etcd.example.com.evil.example', false],
  ['10.0.0.1.evil.example', false],
  ['', false],
])('the console may be known as %s: %s', (host, isServed) => {
  const hosts = new Set(['etcd.example.com']);
  expect(rejectionOfName(exchange({ host }), hosts) === undefined).toBe(isServed);
  expect(rejectionOfName(exchange({ host }, true), hosts)).toBeUndefined();
  expect(rejectionOfName(exchange({ host }), new Set(['*']))).toBeUndefined();
});

/** The expected result of childrenOf, found by looking at every key. */
function naiveChildren(keys: readonly Key[], prefix: Key): string[] {
  const names = keys
    .filter((key) => key.startsWith(prefix))
    .map((key) => {
      const slash = key.indexOf('/', prefix.length);
      return slash < 0 ? key : `folder ${key.slice(0, slash + 1)}`;
    });
  return [...new Set(names)].sort((a, b) => (a.replace('folder ', '') < b.replace('folder ', '') ? -1 : 1));
}

function storeOf(keys: readonly Key[]): Store {
  const store = new Store(new RecordMap(), { exists: () => false, attach: () => {}, detach: () => {} });
  const rest = { value: bytesOf('v'), lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  for (const key of keys) store.apply({ kind: 'put', key, ...rest });
  return store;
}

test('a level of the tree has each folder and key once, page by page, with one lookup for each', async () => {
  const key = fc.string({ unit: fc.constantFrom('/', 'a', 'b', '\xff', '0'), minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.asyncProperty(
      fc.uniqueArray(key, { maxLength: 30 }),
      key,
      fc.integer({ min: 1, max: 4 }),
      async (keys, other, limit) => {
        const store = storeOf(keys);
        for (const prefix of ['', '/', other]) {
          const found: string[] = [];
          let looks = 0;
          const range = (operation: RangeOperation): RangeResult => {
            looks++;
            return store.range(operation);
          };
          let from: Key = '';
          do {
            const request = { prefix, from, limit, folders: true };
            const page = await childrenOf(
              firstKeysIn({ range: async (operation) => range(operation) }),
              request,
              new SteppedClock(),
            );
            expect(page.children.length).toBeLessThanOrEqual(limit);
            found.push(...page.children.map((child) => ('folder' in child ? `folder ${child.folder}` : child.key)));
            from = page.next;
          } while (from !== '');
          expect(found).toEqual(naiveChildren(keys, prefix));
          expect(looks).toBeLessThanOrEqual(found.length + 1);
        }
      },
    ),
    { seed: 19, numRuns: 200 },
  );
});

test('a search finds text anywhere in a name, but for names that begin with it, and continues page by page', async () => {
  const store = storeOf(['/a/App', '/b', '/map', '/old/app/2', '\xe9App', 'app', 'app/1', 'b/app']);
  const pages: (readonly Key[])[] = [];
  let from: Key = '';
  do {
    const request = { prefix: '', from, limit: 2, text: 'app' };
    const page = await keysWith(
      firstKeysIn({ range: async (operation) => store.range(operation) }),
      request,
      new SteppedClock(),
    );
    pages.push(page.children.map((child) => ('key' in child ? child.key : '')));
    from = page.next;
  } while (from !== '');
  expect(pages).toEqual([['/a/App', '/old/app/2'], ['b/app', '\xe9App'], []]);
});

test('a page of a search ends after a while, and others run meanwhile', async () => {
  const clock = new SteppedClock();
  let looks = 0;
  const firstOf = ({ key }: KeyRange): Promise<readonly FoundKey[]> => {
    clock.advance(0.25);
    looks++;
    return Promise.resolve([{ key: `${key}a`, modRevision: 1, version: 1 }]);
  };
  const { children, next } = await keysWith(firstOf, { prefix: '', from: '', limit: 100, text: 'b' }, clock);
  expect([children.length, next.length, looks, clock.delays.length]).toEqual([0, 1601, 800, 99]);
});

test('others run between the lookups for a level of the tree', async () => {
  const clock = new SteppedClock();
  let looks = 0;
  const firstOf = ({ key }: KeyRange): Promise<readonly FoundKey[]> => {
    clock.advance(0.25);
    looks++;
    return Promise.resolve([{ key: `${key}a`, modRevision: 1, version: 1 }]);
  };
  await childrenOf(firstOf, { prefix: '', from: '', limit: 100, folders: true }, clock);
  expect([looks, clock.delays.length]).toEqual([100, 12]);
});

test('a request is read, handled and responded to in separate event-loop iterations', async () => {
  const clock = new SteppedClock();
  const iterations: number[] = [];
  async function* body(): AsyncGenerator<Uint8Array> {}
  await new Promise<void>((resolve, reject) => {
    const options = {
      callers: { identify: () => undefined },
      clock,
      onError: (_: string, error: unknown) => reject(error),
    };
    const begin = (): object => ({ iteration: iterations.push(clock.delays.length) });
    jsonCall(options, begin)({ ...exchange({}), body: body(), begin, write: () => true, end: resolve });
  });
  expect(iterations).toEqual([1, 2]);
});

test('the pages are served after their directory could not be listed once', async () => {
  const parent = await makeTemporaryDirectory();
  onTestFinished(() => removeDirectory(parent));
  const directory = join(parent, 'console');
  const files = new ConsoleFiles(directory);
  await expect(files.find('index.html', exchange({}))).rejects.toThrow('ENOENT');
  mkdirSync(directory);
  writeFileSync(join(directory, 'index.html'), 'the page');
  expect(String((await files.find('index.html', exchange({})))?.body)).toBe('the page');
});
