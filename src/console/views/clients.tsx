/** Shows the clients of this member, the busiest first, and its most expensive recent requests. */

import { call } from '../api/call.ts';
import { usePoll } from '../api/poll.ts';
import type { ClientName, ClientsReport, ClientUsage, ExpensiveRequest } from '../api/usage.ts';
import { Empty, Failure, Loading } from '../parts/notice.tsx';
import { type Column, Table, TableCard } from '../parts/table.tsx';
import { linkTo } from '../text/address.ts';
import { brief, typed } from '../text/bytes.ts';
import { compact, count, duration, plural, size } from '../text/numbers.ts';
import { Range } from './watchers.tsx';

const METHODS_MAX = 3;

export function ClientsView() {
  const { data, error } = usePoll(1000, (signal) => call<ClientsReport>('clients', {}, signal)).value;
  return (
    <>
      <div class="head">
        <h1>Clients</h1>
        {data !== undefined && <p>{plural(data.total, 'client')} of this member in the last 5 minutes</p>}
      </div>
      {error !== undefined && <Failure error={error} />}
      {data === undefined && error === undefined && <Loading />}
      {data?.total === 0 && <Empty icon="clients" title="No client has used this member lately" />}
      {data !== undefined && (
        <>
          <TableCard title="Busiest clients" isShown={data.clients.length > 0}>
            <Table label="Busiest clients" columns={CLIENTS} rows={data.clients} keyOf={idOf} />
          </TableCard>
          <TableCard title="Most expensive requests" isShown={data.expensive.length > 0}>
            <Table
              label="Most expensive requests"
              columns={EXPENSIVE}
              rows={data.expensive}
              keyOf={({ time, latencyMs }) => `${time} ${latencyMs}`}
            />
          </TableCard>
        </>
      )}
    </>
  );
}

const idOf = ({ user, address, agent }: ClientName): string => JSON.stringify([user, address, agent]);

const CLIENT: Column<ClientName> = {
  name: 'Client',
  cell: ({ user, address, agent }) => (
    <>
      {user !== '' && `${brief(typed(user))} at `}
      <span class="mono address">{address}</span>
      <small>{brief(typed(agent))}</small>
    </>
  ),
};

const TRAFFIC: readonly Column<ClientUsage | ExpensiveRequest>[] = [
  { name: 'In', isNumber: true, cell: ({ bytesIn }) => size(bytesIn) },
  { name: 'Out', isNumber: true, cell: ({ bytesOut }) => size(bytesOut) },
];

const CLIENTS: readonly Column<ClientUsage>[] = [
  CLIENT,
  {
    name: 'Top prefix and methods',
    cell: ({ prefix, requestsByMethod }) => (
      <>
        {prefix !== '' && (
          <a class="mono" href={linkTo('usage', { prefix })}>
            {brief(prefix)}
          </a>
        )}
        <small>
          {Object.entries(requestsByMethod)
            .slice(0, METHODS_MAX)
            .map(([method, requests]) => `${method} ${compact(requests)}`)
            .join(', ')}
        </small>
      </>
    ),
  },
  { name: 'Req/s', isNumber: true, cell: ({ requestsPerSecond }) => compact(requestsPerSecond) },
  ...TRAFFIC,
  { name: 'Errors', isNumber: true, cell: ({ errors }) => errors > 0 && count(errors) },
  {
    name: 'Latency',
    isNumber: true,
    cell: ({ latencyMeanMs, latencyMaxMs }) =>
      latencyMaxMs > 0 && (
        <>
          {duration(latencyMeanMs)}
          <small>max {duration(latencyMaxMs)}</small>
        </>
      ),
  },
  { name: 'Watches', isNumber: true, cell: ({ watches }) => watches > 0 && count(watches) },
  { name: 'Leases', isNumber: true, cell: ({ leases }) => leases > 0 && count(leases) },
];

const EXPENSIVE: readonly Column<ExpensiveRequest>[] = [
  CLIENT,
  { name: 'Method', cell: ({ method }) => method },
  {
    name: 'Keys',
    cell: ({ key, rangeEnd }) => (
      <Range range={rangeEnd === '' ? { key } : { key, end: rangeEnd === '\0' ? '\u0100' : rangeEnd }} />
    ),
  },
  { name: 'Latency', isNumber: true, cell: ({ latencyMs }) => duration(latencyMs) },
  ...TRAFFIC,
  { name: 'Time', isNumber: true, cell: ({ time }) => new Date(time).toLocaleTimeString() },
];
