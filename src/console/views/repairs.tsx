/** What the cluster has repaired by itself, and what it cannot repair. */

import { nameOf } from '../api/cluster.ts';
import type { Cluster, RepairEvent } from '../api/types.ts';
import { Banner } from '../parts/notice.tsx';
import { type Column, Table } from '../parts/table.tsx';

type RepairRow = RepairEvent & { readonly by: string };

const COLUMNS: readonly Column<RepairRow>[] = [
  {
    name: 'Repair',
    isWide: true,
    cell: ({ what, reason }) => (
      <>
        {what}
        <small>{reason}</small>
      </>
    ),
  },
  { name: 'By', cell: ({ by }) => by },
  { name: 'Time', cell: ({ atMs }) => new Date(atMs).toLocaleString() },
];

/** One banner for each reason, however many members report it. */
export function BlockedRepairs({ cluster: { members } }: { readonly cluster: Cluster }) {
  const reasons = new Set(members.flatMap(({ report }) => report?.blockedRepairs ?? []).map(({ reason }) => reason));
  return (
    <>
      {Array.from(reasons, (reason) => (
        <Banner key={reason} tone="warn" title="An automatic repair cannot proceed">
          {reason}
        </Banner>
      ))}
    </>
  );
}

export function Repairs({ cluster: { members } }: { readonly cluster: Cluster }) {
  const rows = members.flatMap((member) =>
    (member.report?.repairs ?? []).map((event) => ({ ...event, by: nameOf(member) })),
  );
  if (rows.length === 0) return null;
  return (
    <section class="card" aria-labelledby="repairs">
      <header>
        <h2 id="repairs">Automatic repairs</h2>
      </header>
      <Table
        label="Automatic repairs"
        columns={COLUMNS}
        rows={rows.toSorted((a, b) => b.atMs - a.atMs)}
        keyOf={({ atMs, by, what }) => `${by} ${atMs} ${what}`}
      />
    </section>
  );
}
