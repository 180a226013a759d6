/**
 * A member's metrics: its parts feed them, and Prometheus reads the text.
 *
 *     const metrics = createMetrics({ identity, methods, extensive: false, clock, live: () => ({ ... }), alarms });
 *     metrics.counts.puts += 1;                     counted as it happens
 *     metrics.observe.walSyncSeconds(0.0012);       measured as it happens
 *     await metrics.render();                       reads everything else through live()
 *
 * Labels have few possible values: never a key, a lease or an address, because each value makes a series that stays.
 */

import type { Clock } from '../../base/index.ts';
import type { MachineRequest } from '../../machine/index.ts';
import { type MethodKind, type MethodMetrics, registerGrpcMetrics } from './grpc-metrics.ts';
import { cpuWait, type LoopReadings, watchLoopDelay } from './loop-delay.ts';
import {
  COUNTS,
  type Counts,
  DISTRIBUTIONS,
  FEATURES,
  LABELLED,
  LIVE,
  type Live,
  type Measurement,
  NEVER,
  type Reading,
} from './metric-names.ts';
import { MetricRegistry, type MetricSample, type Observe } from './metric-registry.ts';
import { type PeerObserver, registerPeerMetrics } from './peer-metrics.ts';
import { registerProcessMetrics } from './process-metrics.ts';

export interface MetricsOptions {
  readonly identity: {
    /** Read at each scrape: a member learns its id when it has opened its log. */
    readonly memberId: bigint;
    /** '3.7.1' */
    readonly serverVersion: string;
    /** '3.7' */
    readonly clusterVersion: string;
    /** Node's version. */
    readonly runtimeVersion: string;
  };
  /** Every method served, by full name. */
  readonly methods: Iterable<readonly [string, { readonly kind: MethodKind }]>;
  /** --metrics extensive: also how long each method takes. */
  readonly extensive: boolean;
  readonly clock: Clock;
  /** The readings of this thread. By default from Node and the system. */
  readonly loop?: LoopReadings;
  /** Called once for each scrape. A missing value is 0. Counts that another part keeps replace those here. */
  readonly live: () => Partial<Live & Counts>;
  readonly alarms: () => readonly { readonly memberId: bigint; readonly type: 'nospace' | 'corrupt' }[];
  readonly disks: () => readonly {
    readonly part: string;
    readonly path: string;
    readonly state: 'writable' | 'full' | 'failed';
  }[];
  /** Automatic repairs by action, and those that cannot proceed. Undefined for a replica. */
  readonly repairs?: () =>
    | { readonly counts: Readonly<Record<string, number>>; readonly blocked: readonly { readonly repair: string }[] }
    | undefined;
  /** Certificates and revocation lists, and until when they are valid, in milliseconds since 1970. */
  readonly fileEnds?:
    | (() => readonly { readonly flag: string; readonly path: string; readonly at: number }[])
    | undefined;
  /** More numbers, for this kind of server only. Read at each scrape. */
  readonly more?: readonly (Reading & { readonly read: () => number })[] | undefined;
}

export type RequestType = 'range' | 'put' | 'deleteRange' | 'txn' | 'compaction';

/** Clients' streams, by their names in etcd_network_server_stream_failures_total. */
export type StreamApi = 'watch' | 'lease-keepalive';

export interface Metrics {
  /** Callers add to these. */
  readonly counts: Counts;
  /** Each adds a measurement, in the unit at the end of its name. */
  readonly observe: Readonly<Record<Measurement, Observe>>;
  /** Fed by the transport between members. */
  readonly peers: PeerObserver;
  /** The numbers of one of `methods`, for the server to keep. Undefined for an unknown method. */
  readonly method: (name: string) => MethodMetrics | undefined;
  readonly applied: (kind: MachineRequest['kind'], seconds: number, success: boolean) => void;
  readonly rangeEnded: (seconds: number, success: boolean) => void;
  readonly requestEnded: (type: RequestType, seconds: number, success: boolean) => void;
  /** A stream was ended because of an invalid message. */
  readonly streamFailed: (api: StreamApi) => void;
  /** A learner was promoted, or not: then with etcd's text for the reason. */
  readonly promoted: (rejection: string | undefined) => void;
  /** Watch responses were sent. `seconds`: the time for each; `events`: those in all of them. */
  readonly watchResponsesSent: (seconds: number, responses: number, events: number) => void;
  /** A call has arrived, with the client's API version if it sends one (metadata client-api-version). */
  readonly clientRequest: (kind: 'unary' | 'stream', apiVersion: string | undefined) => void;
  readonly healthChecked: (type: 'livez' | 'readyz', name: string, success: boolean) => void;
  readonly contentType: string;
  /** The text for Prometheus. */
  readonly render: () => Promise<string>;
  /**
   * Starts to measure event-loop pauses. Called when the member is ready, because its start may block the loop.
   */
  readonly watchLoop: () => void;
  /** Stops measuring the event loop. */
  readonly close: () => void;
}

/**
 * Different client versions that are counted separately, for unary calls and for streams. The others share one label.
 */
const CLIENT_VERSIONS_MAX = 32;

export function createMetrics(options: MetricsOptions): Metrics {
  const registry = new MetricRegistry();
  const counts = zeros();
  const refresh = registerReadings(registry, options, counts);
  const observe = registerDistributions(registry);
  const applies = registry.histograms(LABELLED.apply, ['version', 'op', 'success'], LABELLED.apply.buckets);
  const apply = byOutcome((kind, success) => applies('v3', operationOf(kind), success));
  const ranges = registry.histograms(LABELLED.range, ['success'], LABELLED.range.buckets);
  const range = byOutcome((_, success) => ranges(success));
  const request = byOutcome(registry.histograms(LABELLED.request, ['type', 'success'], LABELLED.request.buckets));
  const methods = registerGrpcMetrics(registry, options.methods, options.extensive);
  const peers = registerPeerMetrics(registry, () => options.identity.memberId.toString(16));
  registerProcessMetrics(registry);
  for (const { type, read, ...family } of options.more ?? []) registry.reading(type, family, read);
  for (const { type, ...family } of NEVER.readings) registry.reading(type, family, () => 0);
  for (const { buckets, ...family } of NEVER.distributions) registry.histogram(family, buckets);
  let stopLoop: (() => void) | undefined;
  return {
    counts,
    observe,
    peers,
    ...registerTables(registry, counts),
    method: (name) => methods.get(name),
    applied: (kind, seconds, success) => apply(kind, success)(seconds),
    rangeEnded: (seconds, success) => range('', success)(seconds),
    requestEnded: (type, seconds, success) => request(type, success)(seconds),
    watchResponsesSent: (seconds, responses, events) => {
      observe.watchEventsSeconds(seconds, responses);
      // A watch cancelled by a compaction has no events to divide by.
      if (events > 0) observe.watchPerEventSeconds((seconds * responses) / events, responses);
    },
    contentType: registry.contentType,
    render: () => {
      refresh();
      return registry.render();
    },
    watchLoop: () => {
      stopLoop ??= watchLoopDelay(
        options.clock,
        options.loop ?? { activeMs: () => performance.eventLoopUtilization().active, cpuWaitMs: cpuWait() },
        observe.eventLoopDelaySeconds,
      );
    },
    close: () => stopLoop?.(),
  };
}

/** etcd's name for a kind of request. */
const operationOf = (kind: string): string =>
  kind === 'memberAttributes' ? 'ClusterMemberAttrSet' : kind.charAt(0).toUpperCase() + kind.slice(1);

const TABLES = {
  client: { name: 'etcd_server_client_requests_total', help: 'Calls by the version that the client says it speaks.' },
  result: { name: 'etcd_server_healthcheck', help: '1 if the last run of the check succeeded, else 0.' },
  total: { name: 'etcd_server_healthchecks_total', help: 'Runs of each check, by outcome.' },
  streams: {
    name: 'etcd_network_server_stream_failures_total',
    help: 'Watch and keepalive streams that were ended because of an invalid message.',
  },
  promotions: {
    name: 'etcd_server_learner_promote_failures',
    help: 'Failed learner promotions requested from this member.',
  },
  id: { name: 'etcd_server_id', help: '1 for the id of this member.' },
  version: { name: 'etcd_server_version', help: '1 for the version of this server.' },
  runtime: { name: 'etcd_server_go_version', help: '1 for the version of the runtime (here Node).' },
  cluster: { name: 'etcd_cluster_version', help: '1 for the version of the cluster.' },
  features: {
    name: 'etcd_server_feature_enabled',
    help: '1 for each feature gate of etcd that stands for what this member does.',
  },
  alarms: { name: 'etcd_debugging_server_alarms', help: '1 for each alarm that is raised.' },
  fileEnds: {
    name: 'watchraft_tls_file_end_timestamp_seconds',
    help: 'When this certificate ends, or when there should be a newer one of this revocation list.',
  },
  repairs: { name: 'watchraft_repairs_total', help: 'Automatic repairs that this member has made, by action.' },
  repairBlocked: { name: 'watchraft_repair_blocked', help: '1 for each automatic repair that cannot proceed.' },
  diskFull: { name: 'watchraft_disk_full', help: '1 while this disk is full and the member rejects writes, else 0.' },
  diskFailed: {
    name: 'watchraft_disk_failed',
    help: '1 if this disk has failed and the member rejects writes until it is restarted, else 0.',
  },
} as const;

/** Registers counts with labels. Each appears with its first count. */
function registerTables(
  registry: MetricRegistry,
  counts: Counts,
): Pick<Metrics, 'clientRequest' | 'healthChecked' | 'promoted' | 'streamFailed'> {
  const clientRequests = { unary: new Map<string, number>(), stream: new Map<string, number>() };
  const checks = new SampleTable();
  const checkResults = new SampleTable();
  const streamFailures = new SampleTable();
  const promotionFailures = new SampleTable();
  const { client, result, total, streams, promotions } = TABLES;
  registry.readings('counter', client, ['type', 'client_api_version'], () =>
    Object.entries(clientRequests).flatMap(([kind, versions]) =>
      Array.from(versions, ([version, count]): MetricSample => [[kind, version], count]),
    ),
  );
  registry.readings('gauge', result, ['type', 'name'], () => checkResults.samples());
  registry.readings('counter', total, ['type', 'name', 'status'], () => checks.samples());
  registry.readings('counter', streams, ['Type', 'API'], () => streamFailures.samples());
  registry.readings('counter', promotions, ['Reason'], () => promotionFailures.samples());
  return {
    clientRequest: (kind, apiVersion = 'unknown') => {
      const versions = clientRequests[kind];
      const version = versions.size < CLIENT_VERSIONS_MAX || versions.has(apiVersion) ? apiVersion : 'other';
      versions.set(version, (versions.get(version) ?? 0) + 1);
    },
    healthChecked: (type, name, success) => {
      checkResults.set(success ? 1 : 0, type, name);
      checks.add(1, type, name, success ? 'success' : 'error');
    },
    promoted: (rejection) => {
      if (rejection === undefined) counts.promotions++;
      else promotionFailures.add(1, rejection);
    },
    streamFailed: (api) => streamFailures.add(1, 'receive', api),
  };
}

/** Registers the numbers that are read at a scrape. Returns the function that reads them, all at the same moment. */
function registerReadings(registry: MetricRegistry, options: MetricsOptions, counts: Counts): () => void {
  const { identity, alarms, disks } = options;
  let readings: Readonly<Record<string, number | boolean>> = {};
  for (const [field, [type, name, help]] of Object.entries({ ...LIVE, ...COUNTS })) {
    registry.reading(type, { name, help }, () => Number(readings[field] ?? 0));
  }
  const { id, version, runtime, cluster } = TABLES;
  registry.readings('gauge', id, ['server_id'], () => [[[identity.memberId.toString(16)], 1]]);
  registry.readings('gauge', version, ['server_version'], () => [[[identity.serverVersion], 1]]);
  registry.readings('gauge', runtime, ['server_go_version'], () => [[[identity.runtimeVersion], 1]]);
  registry.readings('gauge', cluster, ['cluster_version'], () => [[[identity.clusterVersion], 1]]);
  registry.readings('gauge', TABLES.features, ['name', 'stage'], () =>
    FEATURES.map(([name, stage, isEnabled]): MetricSample => [[name, stage], Number(isEnabled)]),
  );
  registry.readings('gauge', TABLES.alarms, ['server_id', 'alarm_type'], () =>
    alarms().map(({ memberId, type }): MetricSample => [[memberId.toString(16), type.toUpperCase()], 1]),
  );
  for (const [family, bad] of [[TABLES.diskFull, 'full'] as const, [TABLES.diskFailed, 'failed'] as const]) {
    registry.readings('gauge', family, ['part', 'path'], () =>
      disks().map(({ part, path, state }): MetricSample => [[part, path], Number(state === bad)]),
    );
  }
  registry.readings('counter', TABLES.repairs, ['action'], () =>
    Object.entries(options.repairs?.()?.counts ?? {}).map(([action, count]): MetricSample => [[action], count]),
  );
  registry.readings('gauge', TABLES.repairBlocked, ['repair'], () =>
    (options.repairs?.()?.blocked ?? []).map(({ repair }): MetricSample => [[repair], 1]),
  );
  registry.readings('gauge', TABLES.fileEnds, ['flag', 'path'], () =>
    (options.fileEnds?.() ?? []).map(({ flag, path, at }): MetricSample => [[flag, path], at / 1000]),
  );
  return () => {
    readings = { ...counts, ...options.live() };
  };
}

function registerDistributions(registry: MetricRegistry): Metrics['observe'] {
  const names = Object.keys(DISTRIBUTIONS) as Measurement[];
  const entries = names.map((name) => [name, registry.histogram(DISTRIBUTIONS[name], DISTRIBUTIONS[name].buckets)]);
  return Object.fromEntries(entries) as Metrics['observe'];
}

function zeros(): Counts {
  return Object.fromEntries(Object.keys(COUNTS).map((name) => [name, 0])) as unknown as Counts;
}

/** Creates each histogram once, and finds it again without building a string. For labels with few values. */
function byOutcome(make: (label: string, success: string) => Observe): (label: string, success: boolean) => Observe {
  const succeeded = new Map<string, Observe>();
  const failed = new Map<string, Observe>();
  return (label, success) => {
    const children = success ? succeeded : failed;
    let child = children.get(label);
    if (child === undefined) children.set(label, (child = make(label, String(success))));
    return child;
  };
}

/** Numbers with labels. */
class SampleTable {
  readonly #rows = new Map<string, { readonly labels: readonly string[]; value: number }>();

  add(amount: number, ...labels: string[]): void {
    this.#row(labels).value += amount;
  }

  set(value: number, ...labels: string[]): void {
    this.#row(labels).value = value;
  }

  samples(): MetricSample[] {
    return Array.from(this.#rows.values(), ({ labels, value }): MetricSample => [labels, value]);
  }

  #row(labels: readonly string[]): { value: number } {
    const name = labels.join('\0');
    let row = this.#rows.get(name);
    if (row === undefined) this.#rows.set(name, (row = { labels, value: 0 }));
    return row;
  }
}
