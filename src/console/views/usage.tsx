/** Shows what fills the store below a prefix: what grows now, and what is largest. */

import { totalBytes, type Usage, type UsageReport, useUsage } from '../api/usage.ts';
import { Banner, Empty, Failure, Loading } from '../parts/notice.tsx';
import { type Column, Table, TableCard } from '../parts/table.tsx';
import { route } from '../route.ts';
import { linkTo } from '../text/address.ts';
import { brief, type Key } from '../text/bytes.ts';
import { count, plural, size } from '../text/numbers.ts';

const PREFIXES_MAX = 50;
const GROWING_MAX = 5;
const KEYS_MAX = 10;

export function UsageView() {
  const prefix = route.value.query.get('prefix') ?? '';
  const { data, error } = useUsage(prefix, PREFIXES_MAX, 1000);
  return (
    <>
      <div class="head">
        <h1>Usage</h1>
        <Path prefix={prefix} />
      </div>
      {error !== undefined && <Failure error={error} />}
      {data === undefined && error === undefined && <Loading />}
      {data !== undefined && <Report report={data} />}
    </>
  );
}

function Path({ prefix }: { readonly prefix: Key }) {
  const parts = prefix.match(/^\/?[^/]*\/|[^/]*\/|[^/]+/g) ?? [];
  if (parts.length === 0) return null;
  return (
    <p>
      <a href={linkTo('usage')}>All keys</a>
      {parts.map((part, at) => (
        <span key={at}>
          {' › '}
          <a class="mono" href={linkTo('usage', { prefix: parts.slice(0, at + 1).join('') })}>
            {brief(part)}
          </a>
        </span>
      ))}
    </p>
  );
}

const nameOf = ({ name }: Usage): Key => name;

const PREFIX: Column<Usage> = {
  name: 'Prefix',
  isWide: true,
  cell: ({ name }) => (
    <a class="mono" href={linkTo('usage', { prefix: name })}>
      {brief(name)}
    </a>
  ),
};

const KEY: Column<Usage> = {
  name: 'Key',
  isWide: true,
  cell: ({ name, keys }) => (
    <>
      <a class="mono" href={linkTo('keys', { key: name })}>
        {brief(name)}
      </a>{' '}
      {keys === 0 && <span class="tag">deleted</span>}
    </>
  ),
};

const SIZES: readonly Column<Usage>[] = [
  { name: 'Total', isNumber: true, cell: (usage) => size(totalBytes(usage)) },
  { name: 'Live', isNumber: true, cell: ({ liveBytes }) => size(liveBytes) },
  { name: 'History', isNumber: true, cell: ({ historyBytes }) => size(historyBytes) },
  { name: 'Revisions', isNumber: true, cell: ({ revisions }) => count(revisions) },
];

function Report({ report }: { readonly report: UsageReport }) {
  const { total, prefixes, prefixCount, growing, largestKeys, mostChangedKeys, copied, seconds } = report;
  const share: Column<Usage> = {
    name: 'Share',
    cell: (usage) => {
      const percent = `${Math.round((100 * totalBytes(usage)) / totalBytes(total))}%`;
      return (
        <span class="fill" role="img" aria-label={percent}>
          <span style={{ width: percent }} />
        </span>
      );
    },
  };
  const keys: Column<Usage> = { name: 'Keys', isNumber: true, cell: (usage) => count(usage.keys) };
  const growth: Column<Usage> = {
    name: 'Written',
    isNumber: true,
    cell: ({ recentBytes }) => `${size(recentBytes / seconds)}/s`,
  };
  const unlisted = prefixCount - prefixes.length;
  return (
    <>
      {copied !== undefined && (
        <Banner
          tone="calm"
          title={`This replica counts only what it copies: ${copied.map(brief).join(', ') || 'nothing here'}`}
        />
      )}
      {total.revisions === 0 ? (
        <Empty icon="usage" title="There are no keys here" />
      ) : (
        <p class="soft">
          {plural(total.keys, 'key')} with {size(total.liveBytes)}, and {size(total.historyBytes)} of history that a
          compaction would free.
        </p>
      )}
      <TableCard title="Growing now" isShown={growing.length > 0}>
        <Table
          label="Growing now"
          columns={[PREFIX, growth, ...SIZES]}
          rows={growing.slice(0, GROWING_MAX)}
          keyOf={nameOf}
        />
      </TableCard>
      <TableCard
        title="Largest prefixes"
        note={unlisted > 0 ? `${count(unlisted)} more are smaller` : ''}
        isShown={prefixes.length > 0}
      >
        <Table label="Largest prefixes" columns={[PREFIX, share, keys, ...SIZES]} rows={prefixes} keyOf={nameOf} />
      </TableCard>
      <TableCard title="Largest keys" isShown={largestKeys.length > 0}>
        <Table label="Largest keys" columns={[KEY, ...SIZES]} rows={largestKeys.slice(0, KEYS_MAX)} keyOf={nameOf} />
      </TableCard>
      <TableCard title="Most changed keys" isShown={mostChangedKeys.length > 0}>
        <Table
          label="Most changed keys"
          columns={[KEY, ...SIZES]}
          rows={mostChangedKeys.slice(0, KEYS_MAX)}
          keyOf={nameOf}
        />
      </TableCard>
    </>
  );
}
