/** The leases, with their remaining TTLs and their keys. */

import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { call } from '../api/call.ts';
import { usePoll } from '../api/poll.ts';
import type { Lease, LeaseListing } from '../api/types.ts';
import { Empty, Failure, Loading } from '../parts/notice.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { route } from '../route.ts';
import { linkTo } from '../text/address.ts';
import { brief } from '../text/bytes.ts';
import { count, duration, plural } from '../text/numbers.ts';

const PAGE = 50;

export function LeasesView() {
  const chosen = route.value.query.get('lease') ?? null;
  const offset = useSignal(0);
  const polled = usePoll(2000, (signal) => call<LeaseListing>('leases', { offset: offset.value, id: chosen }, signal), [
    offset.value,
    chosen,
  ]);
  const { data, error } = polled.value;
  // Leases end, and pages with them.
  useEffect(() => {
    if (data === undefined || offset.value < data.total) return;
    offset.value = Math.max(Math.ceil(data.total / PAGE) - 1, 0) * PAGE;
  }, [data]);
  return (
    <>
      <div class="head">
        <h1>Leases</h1>
        {data !== undefined && (
          <p role="status">{chosen === null ? plural(data.total, 'lease') : <a href={linkTo('leases')}>Show all</a>}</p>
        )}
      </div>
      <section class="card" aria-label="Leases">
        {error !== undefined && data === undefined && <Failure error={error} />}
        {data === undefined && error === undefined && <Loading />}
        {data?.leases.length === 0 && (
          <Empty icon="leases" title={chosen === null ? 'There are no leases' : 'This lease has ended'}>
            <p>
              Keys that are put with a lease go when it ends. Locks and elections use them:{' '}
              <code>etcdctl lease grant 60</code>
            </p>
          </Empty>
        )}
        {data !== undefined && data.leases.length > 0 && (
          <Table label="Leases" columns={COLUMNS} rows={data.leases} keyOf={({ id }) => id} />
        )}
      </section>
      {chosen === null && data !== undefined && data.total > PAGE && (
        <div class="row">
          <span class="soft">
            {count(offset.value + 1)} to {count(Math.min(offset.value + PAGE, data.total))} of {count(data.total)}
          </span>
          <div class="actions">
            <button type="button" disabled={offset.value === 0} onClick={() => (offset.value -= PAGE)}>
              Previous
            </button>
            <button type="button" disabled={offset.value + PAGE >= data.total} onClick={() => (offset.value += PAGE)}>
              Next
            </button>
          </div>
        </div>
      )}
    </>
  );
}

const COLUMNS: readonly Column<Lease>[] = [
  {
    name: 'Lease',
    cell: ({ id }) => (
      <a class="mono" href={linkTo('leases', { lease: id })}>
        {BigInt.asUintN(64, BigInt(id)).toString(16)}
      </a>
    ),
  },
  { name: 'Keys', isWide: true, cell: (lease) => <Keys {...lease} /> },
  {
    name: 'Time left',
    cell: (lease) => <TimeLeft {...lease} />,
  },
];

function TimeLeft({ ttl, grantedTtl }: Lease) {
  if (ttl === undefined || grantedTtl === undefined) return <span class="soft">Not known without a leader</span>;
  return (
    <>
      {duration(ttl * 1000)} <span class="soft">of {duration(grantedTtl * 1000)}</span>
      <span class="fill">
        <span style={{ width: `${Math.min(ttl / Math.max(grantedTtl, 1), 1) * 100}%` }} />
      </span>
    </>
  );
}

function Keys({ keys, keyCount }: Lease) {
  if (keyCount === 0) return <span class="soft">none</span>;
  return (
    <>
      {keys.map((key) => (
        <a key={key} class="mono line" href={linkTo('keys', { key })}>
          {brief(key)}
        </a>
      ))}
      {keyCount > keys.length && (
        <span class="soft">
          {keys.length === 0 ? plural(keyCount, 'key') : `and ${count(keyCount - keys.length)} more`}
        </span>
      )}
    </>
  );
}
