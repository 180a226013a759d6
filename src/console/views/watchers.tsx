/** Shows the watchers of this member. Those that have been behind for the longest come first. */

import { call } from '../api/call.ts';
import { cluster } from '../api/cluster.ts';
import { usePoll } from '../api/poll.ts';
import type { Watcher, Watchers } from '../api/types.ts';
import { MemberLink } from '../parts/member-link.tsx';
import { Empty, Failure, Loading } from '../parts/notice.tsx';
import { type Column, State, Table } from '../parts/table.tsx';
import { route } from '../route.ts';
import { linkTo } from '../text/address.ts';
import { brief, prefixEnd } from '../text/bytes.ts';
import { count, duration, plural, size } from '../text/numbers.ts';

/** The most slow watchers in the cluster view. */
const SLOW_MAX = 5;

export function WatchersView() {
  const key = route.value.query.get('key');
  const polled = usePoll(1000, (signal) => call<Watchers>('watchers', key === undefined ? {} : { key }, signal), [key]);
  const { data, error } = polled.value;
  return (
    <>
      <div class="head">
        <h1>Watchers</h1>
        {key !== undefined && (
          <p>
            of{' '}
            <a class="mono" href={linkTo('keys', { key })}>
              {brief(key)}
            </a>{' '}
            on this member. <a href={linkTo('watchers')}>Show all</a>
          </p>
        )}
        {key === undefined && data !== undefined && (
          <p role="status">
            <State tone={data.slow > 0 ? 'warn' : 'good'}>
              {plural(data.total, 'watcher')} on this member, {data.slow === 0 ? 'none' : count(data.slow)} behind
            </State>
          </p>
        )}
      </div>
      {key === undefined && <Elsewhere />}
      <section class="card" aria-label="Watchers">
        {error !== undefined && data === undefined && <Failure error={error} />}
        {data === undefined && error === undefined && <Loading />}
        {data !== undefined && <WatcherTable {...data} total={key === undefined ? data.total : 0} />}
      </section>
    </>
  );
}

/** The first of those that are behind, for the view of the whole cluster. */
export function SlowWatchers() {
  const { data } = usePoll(1000, (signal) => call<Watchers>('watchers', {}, signal)).value;
  const slow = data?.watchers.filter(({ behindMs }) => behindMs > 0) ?? [];
  if (slow.length === 0) return null;
  return (
    <section class="card" aria-labelledby="slow-watchers">
      <header>
        <h2 id="slow-watchers">Slow watchers</h2>
        <a href={linkTo('watchers')}>All watchers</a>
      </header>
      <Table label="Slow watchers" columns={COLUMNS} rows={slow.slice(0, SLOW_MAX)} keyOf={keyOf} />
    </section>
  );
}

/** Each member knows its own watchers only. */
function Elsewhere() {
  const { data } = cluster.value;
  const others = data?.members.filter(({ id, report }) => id !== data.servedBy && (report?.watchers ?? 0) > 0) ?? [];
  if (others.length === 0) return null;
  return (
    <p class="soft">
      On other members:{' '}
      {others.map((member, at) => (
        <span key={member.id}>
          {at > 0 && ', '}
          <MemberLink member={member} view={linkTo('watchers')} /> ({count(member.report?.watchers ?? 0)}
          {(member.report?.slowWatchers ?? 0) > 0 && `, ${count(member.report?.slowWatchers ?? 0)} behind`})
        </span>
      ))}
    </p>
  );
}

const STATES: Readonly<Record<Watcher['state'], readonly [tone: string, words: string]>> = {
  synced: ['good', 'Up to date'],
  unsynced: ['warn', 'Catching up'],
  victim: ['bad', 'Waits for its client'],
  compacted: ['warn', 'Ends: its history is compacted'],
  gone: ['', 'Ends'],
};

const COLUMNS: readonly Column<Watcher>[] = [
  { name: 'Watches', isWide: true, cell: ({ range }) => <Range range={range} /> },
  {
    name: 'State',
    cell: ({ state }) => {
      const [tone, words] = STATES[state];
      return <State tone={tone}>{words}</State>;
    },
  },
  { name: 'Behind for', isNumber: true, cell: ({ behindMs }) => behindMs > 0 && duration(behindMs) },
  {
    name: 'Revisions',
    isNumber: true,
    cell: ({ revisionsBehind }) => revisionsBehind > 0 && count(revisionsBehind),
  },
  { name: 'Queued', isNumber: true, cell: ({ bytesQueued }) => bytesQueued > 0 && size(bytesQueued) },
  { name: 'Client', cell: ({ peer }) => <span class="mono address">{peer}</span> },
  { name: 'User', cell: ({ user }) => user },
];

const keyOf = ({ peer, watchId, range }: Watcher): string => `${peer} ${watchId} ${range.key}`;

function WatcherTable({ watchers, total, seesAll }: Watchers) {
  if (watchers.length === 0) {
    return (
      <Empty
        icon="watchers"
        title={seesAll ? 'Nobody watches through this member' : 'You watch nothing through this member'}
      >
        <p>
          A watcher receives every change in a range of keys: <code>etcdctl watch --prefix /jobs/</code>
        </p>
      </Empty>
    );
  }
  return (
    <>
      <Table label="Watchers" columns={COLUMNS} rows={watchers} keyOf={keyOf} />
      {seesAll && total > watchers.length && (
        <header>
          <span class="soft">{plural(total - watchers.length, 'more watcher')}, none of them further behind.</span>
        </header>
      )}
    </>
  );
}

/** A key, everything below a prefix, or from one key to another. */
export function Range({ range: { key, end } }: Pick<Watcher, 'range'>) {
  if (end === undefined) return <span class="mono">{brief(key)}</span>;
  if (end === '\u0100' && key === '\0') return <>All keys</>;
  if (end === prefixEnd(key) || end === '\u0100') {
    return (
      <>
        <span class="mono">{brief(key)}</span> <span class="tag">{end === '\u0100' ? 'and after' : 'prefix'}</span>
      </>
    );
  }
  return (
    <span class="mono">
      {brief(key)} <span class="soft">to</span> {brief(end)}
    </span>
  );
}
