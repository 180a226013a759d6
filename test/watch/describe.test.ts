/** Which watchers people are shown: the slowest of all, or those of one user among many others. */

import { expect, test } from 'vitest';
import { PLAIN, WatchableStore, type WatchStream } from '../../src/watch/index.ts';
import { FakeHistory } from './fake-history.ts';
import { FiniteClock } from './finite-clock.ts';

/** At revision 6. */
const history = new FakeHistory();
for (let i = 0; i < 5; i++) history.apply([{ type: 'put', key: 'k', value: 'v' }]);
/** No watcher catches up before a second has passed. */
const clock = new FiniteClock(1000);
clock.advance(1);
const store = new WatchableStore(history, clock);

function streamOf(user: string, replica?: string): WatchStream {
  return store.newWatchStream({ peer: '', user, replica, readable() {} });
}

function watch(stream: WatchStream, watchers: number, startRev = 0): void {
  for (let i = 0; i < watchers; i++) {
    stream.watch({ id: 0, range: { key: 'k', end: undefined }, startRev, options: PLAIN });
  }
}

test('the watchers of a user are found among any number of others, the slowest first', () => {
  watch(streamOf('others'), 10_000);
  const own = streamOf('me');
  watch(own, 3);
  watch(streamOf('me'), 1, 2);
  clock.advance(10);
  expect(store.slowest(10, 'me').map(({ revisionsBehind }) => revisionsBehind)).toEqual([5, 0, 0, 0]);
  expect(store.slowest(2)).toMatchObject([{ user: 'me', revisionsBehind: 5 }, { revisionsBehind: 0 }]);
  own.close();
  expect(store.slowest(10, 'me')).toHaveLength(1);
  expect(store.slowest(10, 'nobody')).toEqual([]);
});

test('the watchers of a key are found by single keys and ranges, synced or behind', () => {
  const stream = streamOf('of ranges');
  const watched = (key: string, end: string | undefined, startRev = 0): number | undefined => {
    const result = stream.watch({ id: 0, range: { key, end }, startRev, options: PLAIN });
    return result.ok ? result.id : undefined;
  };
  const ids = [watched('r', 's'), watched('r1', undefined, 3), watched('q', 'z')];
  watched('r', 'r1');
  watched('r', undefined);
  for (const user of [undefined, 'of ranges']) {
    const found = store.slowest(10, user, 'r1').map(({ watchId }) => watchId);
    expect(found.toSorted((a, b) => a - b)).toEqual(ids);
  }
  stream.close();
});

test('a replica is listed while it watches, with the revision that it has', () => {
  const replica = streamOf('', 'I am a replica');
  expect(store.replicas(10)).toEqual([]);
  watch(replica, 1, 3);
  expect(store.replicas(10)).toEqual([{ description: 'I am a replica', peer: '', revision: 2 }]);
  expect(store.syncWatchers()).toBe(2);
  expect(store.replicas(10)).toMatchObject([{ revision: history.currentRevision }]);
  replica.close();
  expect(store.replicas(10)).toEqual([]);
});
