/** Compares the gateway's paths, methods and headers with those of the etcd of the PATH. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ServerProcess } from '../../cluster/process/index.ts';
import { takePorts } from '../support/ports.ts';
import { etcd, etcdMinor, hasEtcd, type Running, running, watchraft } from '../support/servers.ts';

const ETCD_PORT = takePorts();
const OUR_PORT = takePorts();

interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: object;
}

interface HttpResult {
  readonly status: number;
  /** The target of a redirect. */
  readonly location: string | null;
  /** The gRPC code in the body, if the body is JSON. */
  readonly code: unknown;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function send(
  { endpoint }: ServerProcess,
  { method, path, headers = {}, body }: HttpRequest,
): Promise<HttpResult> {
  const response = await fetch(`http://${endpoint}${path}`, {
    method,
    headers,
    redirect: 'manual',
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  const isJson = response.headers.get('content-type') === 'application/json' && text !== '';
  const location = response.headers.get('location');
  const code: unknown = isJson ? (JSON.parse(text) as { code?: unknown }).code : undefined;
  // Older versions of Go redirect with 301, which turns a POST into a GET.
  return { status: response.status === 301 ? 307 : response.status, location, code };
}

describe.skipIf(!hasEtcd())('beside etcd', () => {
  let theirs: Running;
  let ours: Running;
  beforeAll(async () => {
    [theirs, ours] = await Promise.all([running(etcd, ETCD_PORT), running(watchraft, OUR_PORT)]);
  });
  afterAll(async () => {
    await theirs[Symbol.asyncDispose]();
    await ours[Symbol.asyncDispose]();
  });

  const compared = async (request: HttpRequest): Promise<HttpResult> => {
    const [expected, actual] = await Promise.all([send(theirs.server, request), send(ours.server, request)]);
    expect(actual).toEqual(expected);
    return actual;
  };

  test.each<HttpRequest>([
    { method: 'POST', path: '//v3/kv/range', body: { key: base64('k') } },
    { method: 'POST', path: '/v3//kv/./range?a=b', body: {} },
    { method: 'GET', path: '//health' },
    { method: 'GET', path: '//nothing/' },
    { method: 'GET', path: '/nothing' },
    { method: 'GET', path: '/v3beta' },
    { method: 'POST', path: '/v3alpha/kv/range', body: {} },
    { method: 'OPTIONS', path: '/v3/nothing' },
  ])('$method $path', async (request) => {
    await compared(request);
  });

  test.each<HttpRequest & { readonly status: number; readonly code: number | undefined }>([
    { method: 'POST', path: '/v3/nothing', body: {}, status: 404, code: 5 },
    { method: 'POST', path: '/v3/kv/range/', body: {}, status: 404, code: 5 },
    { method: 'GET', path: '/v3/', status: 404, code: 5 },
    { method: 'POST', path: '/v3beta/nothing', body: {}, status: 404, code: 5 },
    { method: 'GET', path: '/v3/kv/range', status: 501, code: 12 },
    { method: 'PUT', path: '/v3/kv/range', body: {}, status: 501, code: 12 },
    { method: 'HEAD', path: '/v3/kv/range', status: 501, code: undefined },
  ])('$method $path is an error in JSON', async ({ status, code, ...request }) => {
    const response = { status, location: null, code };
    expect(await send(ours.server, request)).toEqual(response);
    // Older versions respond in plain text.
    if (etcdMinor() >= 6) expect(await send(theirs.server, request)).toEqual(response);
  });

  test.each(['1', 'S', '1s', '1.5S', '0S', '10S', ''])('Grpc-Timeout: %s', async (timeout) => {
    await compared({
      method: 'POST',
      path: '/v3/kv/range',
      headers: { 'Grpc-Timeout': timeout },
      body: { key: base64('k') },
    });
  });

  test('a call that waits for a lock ends at its timeout, and leaves the line', async () => {
    const lock = { method: 'POST', path: '/v3/lock/lock', body: { name: base64('lock') } };
    expect((await compared(lock)).status).toBe(200);
    expect((await compared({ ...lock, headers: { 'Grpc-Timeout': '200m' } })).code).toBe(4);
    // Etcd keeps the waiter in the queue until its lease ends.
    const body = JSON.stringify({ key: base64('lock/'), range_end: base64('lock0'), count_only: true });
    const line = async (): Promise<unknown> =>
      (await fetch(`http://${ours.server.endpoint}/v3/kv/range`, { method: 'POST', body })).json();
    await expect.poll(line).toMatchObject({ count: '1' });
  });

  test('a token may come as metadata', async () => {
    for (const [path, body] of [
      ['user/add', { name: 'root', password: 'the-password-of-root' }],
      ['role/add', { name: 'root' }],
      ['user/grant', { user: 'root', role: 'root' }],
      ['enable', {}],
    ] as const) {
      await compared({ method: 'POST', path: `/v3/auth/${path}`, body });
    }
    const range = { method: 'POST', path: '/v3/kv/range', body: { key: base64('k') } };
    for (const name of ['Grpc-Metadata-Token', 'Grpc-Metadata-Authorization', 'Authorization']) {
      expect((await compared({ ...range, headers: { [name]: 'a-token-of-nobody' } })).status).toBe(401);
    }
    expect((await compared(range)).status).toBe(400);
    const rejected = await fetch(`http://${ours.server.endpoint}/v3/kv/range`, {
      method: 'POST',
      headers: { Authorization: 'a-token-of-nobody' },
      body: JSON.stringify(range.body),
    });
    expect(rejected.headers.get('www-authenticate')).toBe('etcdserver: invalid auth token');
  });
});
