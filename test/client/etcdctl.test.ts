/**
 * Locks and elections beside etcd's own client, on one cluster. Holders are killed, and paused for longer than their
 * leases live. Their fenced writes never mix.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { type Client, connect, textOf } from '../../src/client/index.ts';
import { type RunningServer, startServer } from '../../src/embedded/index.ts';
import { hasTools } from '../support/tools.ts';

/** Holds a lock for as long as it is let, and writes its name all the while. */
const HOLDER = `
import { connect } from 'watchraft/client';
const [endpoints, name] = process.argv.slice(1);
const client = connect({ endpoints: endpoints.split(',') });
const lock = await client.lock('jobs', { ttl: 2 });
lock.signal.addEventListener('abort', () => console.log(lock.signal.reason.name, lock.isHeld));
try {
  for (;;) await client.put('work', name, { fence: lock });
} catch (error) {
  console.log(error.name, lock.isHeld);
}
client.close();
`;

const said = async (child: ChildProcess): Promise<string> => {
  let text = '';
  child.stdout?.setEncoding('utf8').on('data', (more: string) => {
    text += more;
  });
  if (child.exitCode === null && child.signalCode === null) await once(child, 'close');
  return text;
};

describe.skipIf(!hasTools('etcdctl'))('beside etcdctl', () => {
  let server: RunningServer;
  let client: Client;

  beforeEach(async () => {
    server = await startServer({ members: 3 });
    client = connect(server);
  });
  afterEach(async () => {
    client.close();
    await server.close();
  });

  function start(program: string, ...args: readonly string[]): ChildProcess {
    const env = { ...process.env, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: server.endpoints.join() };
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  }

  const holder = (name: string): ChildProcess =>
    start(process.execPath, '--input-type=module', '--eval', HOLDER, server.endpoints.join(), name);

  /** Resolves when so many keys stand in line. */
  async function queued(name: string, count: number): Promise<void> {
    const { count: now, revision } = await client.get(`${name}/`, { prefix: true, countOnly: true });
    if (now === count) return;
    const watch = client.watch(`${name}/`, { prefix: true, startRevision: revision + 1 });
    for await (const _event of watch) break;
    await queued(name, count);
  }

  async function written(value: string): Promise<void> {
    for await (const { kv } of client.watch('work', { startRevision: 1 })) if (textOf(kv.value) === value) return;
  }

  test('a lock has one holder at a time, also if holders are killed or paused', async () => {
    const stopped = holder('stopped');
    const stoppedSays = said(stopped);
    await written('stopped');
    const go = start(
      'etcdctl',
      'lock',
      'jobs',
      '--',
      'sh',
      '-c',
      'etcdctl put work go && sleep 1 && etcdctl put work go',
    );
    const goEnds = once(go, 'close');
    await queued('jobs', 2);
    const killed = holder('killed');
    await queued('jobs', 3);

    stopped.kill('SIGSTOP');
    await written('go');
    // It resumes while another process holds the lock.
    stopped.kill('SIGCONT');
    expect((await stoppedSays).trim().split('\n').toSorted()).toEqual(['FencedError false', 'LeaseLostError false']);
    expect(await goEnds).toEqual([0, null]);
    await written('killed');
    killed.kill('SIGKILL');
    await using last = await client.lock('jobs');
    const { revision } = await client.put('work', 'last', { fence: last });

    const holders: string[] = [];
    for await (const { kv } of client.watch('work', { startRevision: 1 })) {
      if (holders.at(-1) !== textOf(kv.value)) holders.push(textOf(kv.value));
      if (kv.modRevision === revision) break;
    }
    expect(holders).toEqual(['stopped', 'go', 'killed', 'last']);
  });

  test('an election has one leader at a time, and observers get it', async () => {
    const first = start('etcdctl', 'elect', 'boss', 'go-1');
    await queued('boss', 1);
    const election = client.election('boss');
    const received = election.observe();
    const next = async (): Promise<string | undefined> => {
      const { value } = await received.next();
      return value ? textOf(value.value) : undefined;
    };
    expect(await next()).toBe('go-1');
    const campaign = election.campaign('ts');
    await queued('boss', 2);
    first.kill('SIGINT');
    const leadership = await campaign;
    expect(await next()).toBe('ts');
    const second = start('etcdctl', 'elect', 'boss', 'go-2');
    await queued('boss', 2);
    const listener = start('etcdctl', 'elect', '--listen', 'boss');
    let output = '';
    for await (const text of listener.stdout ?? []) {
      output += String(text);
      if (/\n.*\n/.test(output)) break;
    }
    expect(output).toMatch(/^boss\/[0-9a-f]+\nts\n/);
    await leadership.proclaim('ts again');
    expect(await next()).toBe('ts again');
    await leadership.resign();
    expect(await next()).toBe('go-2');
    expect(textOf((await election.leader())?.value ?? Buffer.of())).toBe('go-2');
    second.kill('SIGINT');
    expect(await next()).toBe(undefined);
    const waiting = received.next();
    await received.return();
    expect(await waiting).toEqual({ done: true, value: undefined });
  });
});
