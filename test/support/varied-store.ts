/**
 * A small store with one of everything that a member keeps, and everything that a client can read from it. Every start
 * from the same data must find the same, also by later releases.
 */

import { type Client, connect, del, put, txn } from '../../src/client/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';

export const ROOT = { name: 'root', password: 'the-password-of-root' };

/** Seconds: the lease must outlive the releases that are tested with it. */
const LONG_TTL = 30 * 365 * 24 * 3600;
const LEASE = 7n;
const NEGATIVE_LEASE = -2n;
const BINARY_KEY = Uint8Array.of(0, 0xff, 0x80, 0x2f);
const { AlarmAction } = etcdserverpb.AlarmRequest;

/** Fills an empty cluster. Afterwards auth is on, and the NOSPACE alarm is up. */
export async function fillVaried(endpoint: string): Promise<void> {
  await using client = connect({ endpoints: [endpoint] });
  await client.leaseGrant(LONG_TTL, { id: LEASE });
  await client.leaseGrant(LONG_TTL, { id: NEGATIVE_LEASE });
  await client.leaseGrant(LONG_TTL, { id: 9n });
  for (let i = 0; i < 40; i++) await client.put(`key-${i % 10}`, `value ${i}`);
  await client.del('key-3');
  await client.put('key-3', 'again');
  await client.del('key-4', { end: 'key-7' });
  await client.compact((await client.get('key-0')).revision - 1, { physical: true });

  await client.put(BINARY_KEY, Uint8Array.of(0, 1, 0xfe, 0xff));
  await client.put('empty', '');
  await client.put('large', 'x'.repeat(100_000));
  await client.put('k'.repeat(3000), 'a long key');
  await client.put('leased', 'a', { lease: LEASE });
  await client.put('leased-too', 'b', { lease: NEGATIVE_LEASE });
  await client.put('leased', 'c', { ignoreLease: true });
  await client.txn({
    success: [
      put('txn-1', '1'),
      put('txn-2', '2', { lease: LEASE }),
      txn({ success: [put('txn-3', '3')] }),
      del('key-0'),
    ],
  });
  await client.txn({ success: [del('txn-1'), put('txn-2', 'without a lease')] });
  await client.leaseRevoke(9n);

  await client.auth.userAdd(ROOT.name, ROOT.password);
  await client.auth.roleAdd('root');
  await client.auth.userGrantRole(ROOT.name, 'root');
  await client.auth.userAdd('reader', 'the-password-of-reader');
  await client.auth.roleAdd('reads');
  await client.auth.roleGrantPermission('reads', 'read', 'key-', { prefix: true });
  await client.auth.userGrantRole('reader', 'reads');
  await client.auth.enable();
  await using root = connect({ endpoints: [endpoint], credentials: ROOT });
  // For a member that there is not: nobody lowers it.
  await alarm(root, AlarmAction.ACTIVATE);
}

/** Lowers the alarm that fillVaried has raised. */
export async function disarm(client: Client): Promise<void> {
  await alarm(client, AlarmAction.DEACTIVATE);
}

/** All that a client of a varied store can find, as JSON has it. */
export async function foundBy(client: Client): Promise<unknown> {
  const { hash, compactRevision } = await client.hashKv();
  const all = { fromKey: true };
  const leases = (await client.leaseList()).toSorted((a, b) => Number(a - b));
  const users = await client.auth.users();
  const roles = await client.auth.roles();
  const { revision } = await client.get('x');
  const pairs: unknown[] = [];
  for (let at = compactRevision; at <= revision; at++)
    pairs.push((await client.get('\0', { ...all, revision: at })).kvs);
  return plain({
    hash,
    compactRevision,
    revision,
    pairs,
    history: await historyOf(client, compactRevision, revision),
    leases: await Promise.all(leases.map((id) => leaseOf(client, id))),
    users: await Promise.all(users.map(async (name) => ({ name, roles: await client.auth.userGet(name) }))),
    roles: await Promise.all(roles.map(async (name) => ({ name, permissions: await client.auth.roleGet(name) }))),
    auth: await client.auth.status(),
    alarms: await alarm(client, AlarmAction.GET),
    members: (await client.memberList()).members,
  });
}

async function historyOf(client: Client, from: number, to: number): Promise<readonly unknown[]> {
  const events: unknown[] = [];
  for await (const event of client.watch('\0', { fromKey: true, startRevision: from, prevKv: true })) {
    events.push(event);
    if (event.kv.modRevision === to) break;
  }
  return events;
}

async function leaseOf(client: Client, id: bigint): Promise<unknown> {
  const { grantedTtl, keys } = await client.leaseTimeToLive(id, { keys: true });
  return { id, grantedTtl, keys };
}

async function alarm(client: Client, action: etcdserverpb.AlarmRequest.AlarmAction): Promise<unknown> {
  const request = { action, memberID: 1, alarm: etcdserverpb.AlarmType.NOSPACE };
  const response = await client.raw(
    '/etcdserverpb.Maintenance/Alarm',
    etcdserverpb.AlarmRequest.encode(request).finish(),
  );
  return JSON.parse(JSON.stringify(etcdserverpb.AlarmResponse.decode(response).alarms));
}

/**
 * The value as JSON has it: bytes as text, shortened if many are equal, and ids as decimal text. It does not use
 * toJSON, whose output may change.
 */
function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(plain);
  if (value instanceof Uint8Array) {
    const text = Buffer.from(value).toString('latin1');
    return text.length > 100 ? `${text.slice(0, 10)}... of ${text.length}` : text;
  }
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, plain(field)]));
}
