/** The cluster view: health, alarms, throughput and members. */

import { cluster, isEmpty, nameOf, samples, servingMember, versionOf } from '../api/cluster.ts';
import type { Sample } from '../api/rates.ts';
import type { Cluster, Member } from '../api/types.ts';
import { Chart, type ChartLine } from '../parts/chart.tsx';
import { MemberLink } from '../parts/member-link.tsx';
import { Banner, Loading } from '../parts/notice.tsx';
import { type Column, State, Table } from '../parts/table.tsx';
import { linkTo } from '../text/address.ts';
import { compact, count, duration, plural, size } from '../text/numbers.ts';
import { FirstKey } from './first-key.tsx';
import { BlockedRepairs, Repairs } from './repairs.tsx';
import { SlowWatchers } from './watchers.tsx';

export function ClusterView() {
  const { data } = cluster.value;
  return (
    <>
      <div class="head">
        <h1>Cluster</h1>
        {data !== undefined && <Health cluster={data} />}
      </div>
      {data !== undefined && <Alarms cluster={data} />}
      {data !== undefined && <BlockedRepairs cluster={data} />}
      <Charts />
      <section class="card" aria-label="Members">
        {data === undefined ? <Loading rows={3} /> : <Members cluster={data} />}
      </section>
      {data !== undefined && <Repairs cluster={data} />}
      {data !== undefined && isEmpty(data) && (
        <section class="card" aria-label="First steps">
          <FirstKey />
        </section>
      )}
      {data !== undefined && (servingMember(data)?.report?.slowWatchers ?? 0) > 0 && <SlowWatchers />}
    </>
  );
}

/** The cluster's health in one sentence. */
function Health({ cluster: seen }: { readonly cluster: Cluster }) {
  const [tone, words] = healthOf(seen);
  return (
    <p role="status">
      <State tone={tone}>{words}</State>
    </p>
  );
}

function healthOf({ leader, members: all }: Cluster): readonly [tone: 'good' | 'warn' | 'bad', words: string] {
  const members = all.filter(({ role }) => role !== 'replica');
  if (members.length === 0) return ['bad', 'The cluster is unreachable: this replica shows what it has, writes fail'];
  const unreachable = members.filter(({ isReachable }) => !isReachable);
  const names = unreachable.map(nameOf).join(', ');
  const leading = members.find(({ id }) => id === leader);
  if (leading === undefined || !leading.isReachable) {
    return ['bad', `No leader: writes wait${names === '' ? '' : `. Unreachable: ${names}`}`];
  }
  const leads = `${nameOf(leading)} leads`;
  if (leading.isReachable === 'unknown') return ['good', leads];
  if (unreachable.length > 0) return ['warn', `${names} unreachable, ${leads}`];
  return ['good', `${members.length === 1 ? 'The one member is' : `All ${members.length} members are`} up, ${leads}`];
}

function Alarms({ cluster: { members } }: { readonly cluster: Cluster }) {
  const raised = (type: string): string =>
    members
      .filter(({ alarms }) => alarms.some((alarm) => alarm === type))
      .map(nameOf)
      .join(', ');
  const full = raised('nospace');
  const corrupt = raised('corrupt');
  return (
    <>
      {full !== '' && (
        <Banner tone="bad" title={`The store of ${full} has reached its quota: writes are rejected`}>
          <a href={linkTo('usage')}>See the largest prefixes.</a> Compact the history, defragment every member, then
          disarm the alarm. If the keys themselves need more, raise <code>--quota-backend-bytes</code> first.
          <pre>{'etcdctl compact REVISION\netcdctl defrag --cluster\netcdctl alarm disarm'}</pre>
        </Banner>
      )}
      {corrupt !== '' && (
        <Banner tone="bad" title={`The data of ${corrupt} differs from that of the others`}>
          Do not trust its responses. Stop it, remove it from the cluster, and add it again with an empty data
          directory.
        </Banner>
      )}
    </>
  );
}

function Charts() {
  const seen = samples.value;
  const times = seen.map(({ time }) => time);
  const line = (name: Exclude<keyof Sample, 'time'>, title?: string): ChartLine => ({
    values: seen.map((sample) => sample[name]),
    ...(title === undefined ? {} : { name: title }),
  });
  return (
    <div class="charts">
      <Chart title="Puts" unit="/s" times={times} lines={[line('puts')]} format={compact} highMin={10} />
      <Chart title="Reads" unit="/s" times={times} lines={[line('reads')]} format={compact} highMin={10} />
      <Chart
        title="Events to watchers"
        unit="/s"
        times={times}
        lines={[line('events')]}
        format={compact}
        highMin={10}
      />
      <Chart
        title="Watch latency"
        times={times}
        lines={[line('latencyMedianMs', 'median'), line('latencyP99Ms', 'p99')]}
        format={duration}
        highMin={1}
      />
    </div>
  );
}

function Members({ cluster: { members, servedBy } }: { readonly cluster: Cluster }) {
  const newest = Math.max(...members.map((member) => figuresOf(member)?.revision ?? 0));
  const columns: readonly Column<Member>[] = [
    { name: 'Member', isWide: true, cell: (member) => <Name member={member} isServing={member.id === servedBy} /> },
    { name: 'State', cell: (member) => <Reach member={member} /> },
    {
      name: 'Revision',
      isNumber: true,
      cell: (member) => <Revision at={figuresOf(member)?.revision} newest={newest} />,
    },
    { name: 'Store', cell: ({ report }) => report !== undefined && <Store {...report} /> },
    { name: 'Keys', isNumber: true, cell: ({ report }) => report !== undefined && count(report.keys) },
    {
      name: 'Watchers',
      isNumber: true,
      cell: ({ report }) =>
        report !== undefined && (
          <>
            {count(report.watchers)}
            {report.slowWatchers > 0 && <small class="state warn">{count(report.slowWatchers)} behind</small>}
          </>
        ),
    },
    { name: 'Version', cell: (member) => versionOf(member) },
  ];
  return (
    <Table
      label="Members"
      columns={columns}
      rows={members.toSorted((a, b) => (sortKeyOf(a) < sortKeyOf(b) ? -1 : 1))}
      keyOf={({ id }) => id}
    />
  );
}

const figuresOf = ({ report, follows }: Member): Member['follows'] => report ?? follows;

/** Replicas sort after the members. */
const sortKeyOf = (member: Member): string => `${member.role === 'replica' ? 1 : 0}${nameOf(member)}`;

function Name({ member, isServing }: { readonly member: Member; readonly isServing: boolean }) {
  const [url = ''] = member.clientUrls;
  return (
    <>
      <strong>{nameOf(member)}</strong>{' '}
      <span class={`tag ${member.role === 'leader' ? 'accent' : ''}`}>{member.role}</span>
      <small>{isServing ? url : <MemberLink member={member} text={url} />}</small>
    </>
  );
}

function Reach({ member }: { readonly member: Member }) {
  const { isReachable, name } = member;
  if (isReachable === 'unknown') return <span class="soft">Not known</span>;
  if (isReachable) return <State tone="good">{figuresOf(member) === undefined ? 'Up, older version' : 'Up'}</State>;
  return <State tone="bad">{name === '' ? 'Not started yet' : 'Unreachable'}</State>;
}

function Revision({ at, newest }: { readonly at: number | undefined; readonly newest: number }) {
  if (at === undefined) return null;
  return (
    <>
      {count(at)}
      {/* Members report at slightly different times, so a small difference is no lag. */}
      {newest - at > 1000 && <small>{plural(newest - at, 'revision')} behind</small>}
    </>
  );
}

interface StoreProps {
  readonly sizeBytes: number;
  readonly quotaBytes: number;
}

function Store({ sizeBytes, quotaBytes }: StoreProps) {
  if (quotaBytes === 0) return <>{size(sizeBytes)}</>;
  const share = Math.min(sizeBytes / quotaBytes, 1);
  return (
    <>
      {size(sizeBytes)} <span class="soft">of {size(quotaBytes)}</span>
      <span class={`fill ${share > 0.8 ? 'high' : ''}`}>
        <span style={{ width: `${share * 100}%` }} />
      </span>
    </>
  );
}
