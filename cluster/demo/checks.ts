/** The checks at the end of the demonstration. */

import type { Client } from '../../src/client/index.ts';
import { Findings } from '../report/index.ts';
import type { Watcher } from './fleet.ts';
import { type Held, heldOf, textOf } from './held.ts';
import type { History } from './history.ts';
import type { Ledger } from './ledger.ts';
import { PREFIX } from './packages.ts';

export interface Check {
  readonly name: string;
  /** How many things were checked. */
  readonly count: number;
  readonly findings: Findings;
}

/** All keys under the prefix at `revision`, without their values. */
export async function readStore(client: Client, revision: number): Promise<ReadonlyMap<string, Held>> {
  const store = new Map<string, Held>();
  for await (const kv of client.scan(PREFIX, { prefix: true, revision })) store.set(textOf(kv.key), heldOf(kv));
  return store;
}

/**
 * Compares each watcher's replay with a read of its range at `revision`. These reads leave out the values, which are
 * compared with one read of everything (`store`).
 */
export async function checkReplays(
  client: Client,
  revision: number,
  watchers: readonly Watcher[],
  store: ReadonlyMap<string, Held>,
  onChecked: () => void,
): Promise<Check> {
  const findings = new Findings();
  for (const { plan, replay, failure } of watchers) {
    const own = new Map<string, Held>();
    const extent = plan.end === undefined ? {} : { end: plan.end };
    for await (const kv of client.scan(plan.key, { ...extent, revision, keysOnly: true })) {
      const key = textOf(kv.key);
      const held = store.get(key);
      if (held?.modRevision === kv.modRevision) own.set(key, held);
      else findings.add(`${plan.name}: two reads at revision ${revision} disagree about ${key}`);
    }
    replay.compareWithStore(own);
    if (failure !== undefined) findings.add(`${plan.name}: its watch ended: ${failure}`);
    findings.addAll(replay.findings, plan.name);
    onChecked();
  }
  return { name: "each watcher's replay equals the store", count: watchers.length, findings };
}

/** Checks that each watcher received exactly the events of the history that it requested. */
export function checkDigests(watchers: readonly Watcher[], history: History): Check {
  const findings = new Findings();
  for (const watcher of watchers) {
    const expected = history.expected.get(watcher)?.text;
    const notified = watcher.replay.digest.text;
    if (notified !== expected) findings.add(`${watcher.plan.name}: received ${notified}, history has ${expected}`);
  }
  return { name: 'no event lost, doubled or out of order', count: watchers.length, findings };
}

export function checkHistory(history: History): Check {
  return { name: 'history has no gap', count: history.events, findings: history.findings };
}

export function checkWrites(ledger: Ledger): Check {
  return { name: 'every acknowledged write is there', count: ledger.writes, findings: ledger.close() };
}
