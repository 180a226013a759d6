import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { applyRevert, keysInCluster, planRevert, type RevertPlan, readPresent } from '../../src/archive/index.ts';
import { type Client, connect, put, textOf } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { installed, type Running, running } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { archiving, command, type Output } from './archiving.ts';

const quietly = (): void => undefined;

describe.each(installed())('revert on $name', (target) => {
  const port = takePorts(2);
  const endpoint = `127.0.0.1:${port}`;
  let server: Running;
  let client: Client;

  beforeAll(async () => {
    server = await running(target, port);
    client = connect({ endpoints: [endpoint], deadlineMs: 60_000 });
  });

  afterAll(async () => {
    client.close();
    await server[Symbol.asyncDispose]();
  });

  const revert = (prefix: string, ...flags: readonly string[]): Promise<Output> =>
    command(['revert', '--endpoints', endpoint, '--prefix', prefix, ...flags]);
  const valuesOf = async (prefix: string): Promise<string[]> =>
    (await client.get(prefix, { prefix: true })).kvs.map(({ key, value }) => `${textOf(key)}=${textOf(value)}`);
  const fill = async (prefix: string, count: number, value = 'old'): Promise<number> => {
    for (let from = 0; from < count; from += 100) {
      const keys = Array.from({ length: Math.min(100, count - from) }, (_, n) => `${prefix}${from + n}`);
      await client.txn({ success: keys.map((key) => put(key, value)) });
    }
    return (await client.get(prefix)).revision;
  };
  const planFor = async (prefix: string, revision: number): Promise<RevertPlan> => {
    const bytes = Buffer.from(prefix);
    return await planRevert(client, await readPresent(client, bytes, quietly), keysInCluster(client, bytes, revision));
  };

  test('prints the difference, and with --apply writes it as one revision that watchers see', async () => {
    const revision = await fill('/app/', 3);
    await client.del('/app/0');
    await client.put('/app/1', 'new');
    await client.put('/app/2', 'old');
    await client.put('/app/x\n\u001b[2J', 'new');
    const before = (await client.put('/app0', 'outside')).revision;
    const plan = 'create /app/0\nupdate /app/1\ndelete "/app/x\\x0a\\x1b[2J"\n';
    expect((await revert('/app/', `--to-revision=${revision}`)).out).toBe(
      `Reverting /app/ to revision ${revision} of the cluster.\n${plan}` +
        'Nothing was changed. --apply would write 3 keys in 1 transaction.\n',
    );
    const applied = await revert('/app/', `--to-revision=${revision}`, '--apply');
    expect(applied.out).toContain(`${plan}Wrote 3 keys in one transaction, at revision ${before + 1}.`);
    expect(await valuesOf('/app')).toEqual(['/app/0=old', '/app/1=old', '/app/2=old', '/app0=outside']);
    const events: string[] = [];
    for await (const { type } of client.watch('/app/', { prefix: true, startRevision: before + 1 })) {
      if (events.push(type) === 3) break;
    }
    expect(events).toEqual(['put', 'put', 'delete']);
    const again = await revert('/app/', `--to-revision=${revision}`, '--apply');
    expect(again).toMatchObject({ out: expect.stringContaining('Nothing to change.'), err: '' });
  });

  test('warns of a prefix that matches nothing, and of the archive of another cluster', async () => {
    expect((await revert('/app/\r', '--to-revision=1')).err).toBe(
      'Warning: no key has the prefix "/app/\\x0d", neither now nor at that point\n',
    );
    const { err } = await revert('/app/', '--to-revision=3', '--from', join(import.meta.dirname, 'testdata/format-1'));
    expect(err).toMatch(/^Warning: --from is the archive of cluster \w+, and --endpoints is cluster \w+\n/);
  });

  test('leaves keys alone that change while it runs', async () => {
    const revision = await fill('race/', 4);
    const { id } = await client.leaseGrant(1000);
    const leased = (await client.put('race/leased', 'old', { lease: id })).revision;
    await fill('race/', 5, 'new');
    await client.del('race/0');
    await client.del('race/leased');
    const plan = await planFor('race/', Math.max(revision, leased));
    for (const key of ['race/0', 'race/1', 'race/4']) await client.put(key, 'meanwhile');
    await client.del('race/2');
    await client.leaseRevoke(id);
    const { conflicts, written } = await applyRevert(client, plan, 128, quietly);
    expect(conflicts.map(textOf).sort()).toEqual(['race/0', 'race/1', 'race/2', 'race/4', 'race/leased']);
    expect(written).toBe(1);
    expect(await valuesOf('race/')).toEqual(['race/0=meanwhile', 'race/1=meanwhile', 'race/3=old', 'race/4=meanwhile']);
  });

  test("finishes after an interruption, within the cluster's limit, and says that it was not atomic", async () => {
    const revision = await fill('many/', 700);
    const before = await valuesOf('many/');
    await client.del('many/', { prefix: true });
    const interrupted = applyRevert(client, await planFor('many/', revision), 128, () => {
      throw new Error('interrupted');
    });
    await expect(interrupted).rejects.toThrow('interrupted');
    const { out } = await revert('many/', `--to-revision=${revision}`, '--max-txn-ops=1000', '--apply');
    expect(out).toContain('Wrote 572 keys in 8 transactions, not atomically');
    expect(await valuesOf('many/')).toEqual(before);
  });

  test('gives a key its lease back, and skips a key whose lease has ended', async () => {
    const [kept, ended] = [(await client.leaseGrant(1000)).id, (await client.leaseGrant(1000)).id];
    await client.put('lease/kept', '', { lease: kept });
    const { revision } = await client.put('lease/ended', '', { lease: ended });
    await client.put('lease/kept', '');
    await client.leaseRevoke(ended);
    const { out } = await revert('lease/', `--to-revision=${revision}`, '--apply');
    expect(out).toContain('update lease/kept\nskip   lease/ended (its lease has ended)\n');
    expect((await client.get('lease/', { prefix: true })).kvs.map(({ lease }) => lease)).toEqual([kept]);
  });

  test('reads what the cluster has compacted from an archive, by time', async () => {
    await withTemporaryDirectory(async (directory) => {
      const archive = join(directory, 'archive');
      await fill('gone/', 2);
      await using archiver = await archiving(endpoint, archive);
      await archiver.caughtUp();
      const { revision } = await client.put('gone/1', 'é');
      await archiver.caughtUp();
      const time = new Date().toISOString();
      await archiver.caughtUp();
      await client.compact((await client.del('gone/', { prefix: true })).revision);
      expect((await revert('gone/', `--to-revision=${revision}`)).err).toContain('give an archive with --from');
      await archiver.stop();
      const { out, err } = await revert('gone/', '--to-time', time, '--from', archive, '--apply');
      expect(err).toBe('');
      expect(out).toContain(`Reverting gone/ to revision ${revision} (`);
      expect(await valuesOf('gone/')).toEqual(['gone/0=old', 'gone/1=é']);
    });
  });
});

test.each([
  [['--prefix=', '--to-revision=2'], 'exactly one --prefix is required, not empty'],
  [['--prefix', '--apply', '--to-revision=2'], 'flag needs an argument: --prefix'],
  [['--prefix=a'], '--to-revision or --to-time is required'],
  [['--prefix=a', '--to-revision=0'], 'is not a whole number of 1 or more'],
  [['--prefix=a', '--to-time=15m ago'], 'need an archive in --from'],
  [['--prefix=a', '--from=x', '--to-time', '15m', 'ago'], 'put quotes around a value with spaces'],
  [['--prefix=a', '--to-revision=2', '--aply'], 'did you mean --apply?'],
])('%j is rejected before any call', async (argv, message) => {
  const output = await command(['revert', `--endpoints=127.0.0.1:${takePorts(1)}`, ...argv]);
  expect(output).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
});
