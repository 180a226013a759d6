/** Accepted arguments, and the errors for all others. */

import { afterAll, describe, expect, test } from 'vitest';
import { ClientError, connect, get, put, type TransportOptions } from '../../src/client/index.ts';
import { addressOf } from '../../src/client/transport/endpoint.ts';
import { Transport } from '../../src/client/transport/transport.ts';

const client = connect({ endpoints: ['127.0.0.1:1'], deadlineMs: 100 });
afterAll(() => client.close());

/** As from a program in JavaScript. */
const given = (value: unknown): never => value as never;

async function expectTypeError(call: () => Promise<unknown>, message: string): Promise<void> {
  const error = await call().then(
    () => undefined,
    (reason: unknown) => reason,
  );
  expect(error).toBeInstanceOf(TypeError);
  expect(String(error)).toContain(message);
}

describe('endpoints', () => {
  test.each([
    ['127.0.0.1', '127.0.0.1:2379'],
    ['db', 'db:2379'],
    ['db:4000', 'db:4000'],
    [' db:4000 ', 'db:4000'],
    ['http://db', 'db:2379'],
    ['http://db:4000/', 'db:4000'],
    ['HTTPS://db:4000', 'db:4000'],
    ['::1', '[::1]:2379'],
    ['[::1]', '[::1]:2379'],
    ['http://[fe80::1]:4000', '[fe80::1]:4000'],
    ['unix:/run/db.sock', 'unix:/run/db.sock'],
    ['dns:///db:4000', 'dns:///db:4000'],
  ])('%s', (endpoint, target) => {
    expect(addressOf(endpoint).target).toBe(target);
  });

  test.each([
    ['a,b', ['a', 'b']],
    ['a:1, [::1]:2,', ['a:1', '[::1]:2']],
    ['http://a:1/,https://b:2/', ['http://a:1/', 'https://b:2/']],
    ['ipv4:127.0.0.1:1,127.0.0.1:2', ['ipv4:127.0.0.1:1,127.0.0.1:2']],
    ['unix:/run/a,b', ['unix:/run/a,b']],
    ['http://a/b,/c', ['http://a/b,/c']],
  ])('commas in %s', (list, endpoints) => {
    expect(new Transport({ endpoints: [list] }).endpoints).toEqual(endpoints);
  });

  test.each([
    [[''], "'' is no endpoint: 'host:port' is one"],
    [['ftp://db'], "'ftp://db' is no endpoint"],
    [['db:99999'], "'db:99999' is no endpoint"],
    [['db:port'], "'db:port' is no endpoint"],
    [[7], 'an endpoint must be text, not number'],
    [[], 'no endpoints'],
    ['db:2379', "endpoints must be an array: ['db:2379']"],
    [undefined, "endpoints must be an array of 'host:port'"],
  ])('%j is rejected', (endpoints, message) => {
    const options = { endpoints } as unknown as TransportOptions;
    expect(() => connect(options)).toThrow(TypeError);
    expect(() => connect(options)).toThrow(message);
  });
});

describe('values of the wrong type', () => {
  test.each([
    [
      'a number',
      () => client.put('n', given(5)),
      'the value must be text or bytes (a string or a Uint8Array), not a number: String(…) makes text of it',
    ],
    ['an object', () => client.put('n', given({ a: 1 })), 'not an object: json(…) makes text of it'],
    ['nothing', () => client.put('n', given(undefined)), 'the value must be text or bytes'],
    ['a key', () => client.get(given(5)), 'the key must be text or bytes'],
    ['a key to delete', () => client.del(given(undefined)), 'the key must be text or bytes'],
    ['an end', () => client.get('a', { end: given(5) }), 'the end must be text or bytes'],
    ['a lease', () => client.put('n', 'v', { lease: given(5) }), 'a lease is named by its id, which is a bigint'],
    ['a lease to revoke', () => client.leaseRevoke(given(5)), 'a lease is named by its id, which is a bigint'],
    ['a TTL', () => client.leaseGrant(given('10')), 'a TTL is a number of seconds, not "10"'],
    ['a revision', () => client.get('a', { revision: given('5') }), 'revision must be an integer, not "5"'],
    ['a limit', () => client.get('a', { limit: NaN }), 'limit must be an integer'],
    ['a name of a lock', () => client.lock(given(undefined)), 'a name must be text, not undefined'],
    ['a member', () => client.memberRemove(given(5)), 'a member is named by its id, which is a bigint'],
    ['URLs of a member', () => client.memberAdd(given('http://host:2380')), 'peerUrls must be an array'],
    ['an operation', () => client.txn({ success: [given(42)] }), 'an operation of a transaction is made by'],
    [
      'a compare',
      () => client.txn({ compare: [{ key: 'a', target: 'value', result: '=', to: given(5) }] }),
      'what a value is compared with must be text or bytes',
    ],
    [
      'its result',
      () => client.txn({ compare: [{ key: 'a', target: 'mod', result: given('=='), to: 5 }] }),
      "the result of a compare is one of '='",
    ],
  ])('%s', async (_name, call, message) => await expectTypeError(call, message));
});

describe('options', () => {
  test.each([
    ['a typo', () => client.get('a', given({ prefx: true })), "get has no option 'prefx': did you mean 'prefix'?"],
    ['another case', () => client.put('a', 'b', given({ prevKV: true })), "did you mean 'prevKv'?"],
    ['of a sort', () => client.get('a', { sort: given({ by: 'mod', ordre: 'descend' }) }), "did you mean 'order'?"],
    ['in a transaction', () => client.txn({ success: [get('a', given({ limitt: 1 }))] }), "did you mean 'limit'?"],
    ['of a list', () => client.memberList(given({ serialisable: true })), "did you mean 'serializable'?"],
    ['other lists', () => client.txn(given({ if: [], else: [] })), 'compare, success and failure, not if, else'],
    ['one for an array', () => client.txn({ success: given(put('a', 'b')) }), 'success must be an array'],
    ['a lease in their place', () => client.put('a', 'b', given(5n)), 'the options of put must be an object, not 5n'],
    ['a time', () => client.get('a', { deadlineMs: given('soon') }), 'deadlineMs must be a number, not "soon"'],
    ['a controller', () => client.get('a', { signal: given(new AbortController()) }), "a controller's `signal`"],
    ['no lock', () => client.put('a', 'b', { fence: given(null) }), 'fence must be a Lock or a Leadership, not null'],
    [
      'a filter',
      async () => client.watch('a', { filters: [given('put')] }),
      'a filter is noPut or noDelete, not "put"',
    ],
  ])('that are wrong: %s', async (_name, call, message) => await expectTypeError(call, message));

  test('of other calls are ignored with a warning, once', async () => {
    const warnings: string[] = [];
    const listen = ({ message }: Error): void => void warnings.push(message);
    process.on('warning', listen);
    const common = { deadlineMs: 1, retries: 3, port: 5 };
    for (let n = 0; n < 3; n++) await expect(client.get('a', common)).rejects.toBeInstanceOf(ClientError);
    connect({ endpoints: ['127.0.0.1:1'], ...common }).close();
    await new Promise(setImmediate);
    process.off('warning', listen);
    expect(warnings.map((warning) => warning.replace(/, only.*/, ''))).toEqual([
      "get has no option 'retries'",
      "get has no option 'port'",
    ]);
  });

  test('that watches and sessions ignore cause a warning', async () => {
    const warnings: string[] = [];
    const listen = ({ message }: Error): void => void warnings.push(message.replace(/, only.*/, ''));
    process.on('warning', listen);
    const closed = connect({ endpoints: ['127.0.0.1:1'] });
    const stream = closed.watchStream();
    closed.close();
    const common = { token: 't', deadlineMs: 1, signal: undefined };
    stream.watch('a', common);
    await expect(closed.session(common)).rejects.toBeInstanceOf(ClientError);
    await new Promise(setImmediate);
    process.off('warning', listen);
    expect(warnings).toEqual([
      "watch has no option 'token'",
      "watch has no option 'deadlineMs'",
      "session has no option 'token'",
      "session has no option 'deadlineMs'",
    ]);
  });

  test('a server that was not awaited is named', () => {
    expect(() => connect(given(Promise.resolve()))).toThrow('not a promise of one: await it first');
  });

  test('a path is no certificate', async () => {
    const secure = connect({ endpoints: ['127.0.0.1:1'], tls: { ca: '/etc/ca.pem' } });
    await expect(secure.get('a')).rejects.toThrow('tls.ca must be PEM text');
    secure.close();
  });
});

describe('other values', () => {
  test.each([
    [Promise.resolve('v'), 'not a Promise: await it first'],
    [new ArrayBuffer(1), 'new Uint8Array(…) makes bytes of it'],
    [new Map([[1, 2]]), 'json([...it]) makes text of it'],
  ])('%o is no value', async (value, message) => {
    await expect(client.put('a', given(value))).rejects.toThrow(message);
  });

  test('the id of a lease has 64 bits, and a session is none', async () => {
    await expect(client.put('a', 'b', { lease: 2n ** 64n })).rejects.toThrow('which has 64 bits');
    await expect(client.put('a', 'b', { lease: given({ lease: 5n }) })).rejects.toThrow('its `lease` is one');
  });

  test('names, passwords and types of permissions are checked', async () => {
    await expect(client.auth.userAdd('ann', given(1234))).rejects.toThrow('the password must be text, not a number');
    await expect(client.auth.roleGrantPermission('r', given('rw'), 'a')).rejects.toThrow(
      'a permission is read, write, readwrite, not "rw"',
    );
  });

  test('a value of an operation is rejected where it is given', () => {
    expect(() => put('n', given(5))).toThrow('the value must be text or bytes');
  });

  test.each([null, Promise.resolve('secret'), {}])('%o is no password', async (password) => {
    await expectTypeError(() => client.auth.userAdd('ann', given(password)), 'the password must be text');
    await expectTypeError(() => client.auth.userChangePassword('ann', given(password)), 'the password must be text');
  });
});
