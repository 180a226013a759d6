/**
 * The counters that gRPC servers in Go have: calls and messages by method, and results by code. Every combination
 * exists from the start with 0, because a rate would otherwise miss its first call.
 *
 * The numbers of a method are plain fields of its MethodMetrics, which the server keeps.
 */

import { Status, statusName } from '../../base/index.ts';
import type { CounterSeries, MetricRegistry, Observe } from './metric-registry.ts';

/** The codes in order, with their values of the label grpc_code. */
const CODES = Object.values(Status).map((code) => [code, statusName(code)] as const);

export type MethodKind = 'unary' | 'serverStream' | 'duplex';

const TYPE_NAMES: Readonly<Record<MethodKind, string>> = {
  unary: 'unary',
  serverStream: 'server_stream',
  duplex: 'bidi_stream',
};

const HANDLING_BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export class MethodMetrics {
  started = 0;
  received = 0;
  sent = 0;
  /** By code. */
  readonly handled: number[] = CODES.map(() => 0);
  readonly #observe: Observe | undefined;

  constructor(observe: Observe | undefined) {
    this.#observe = observe;
  }

  /** A call ended with `code`, `seconds` after it started. */
  ended(code: Status, seconds: number): void {
    this.handled[code] = (this.handled[code] ?? 0) + 1;
    this.#observe?.(seconds);
  }
}

/** `methods` by full name, '/package.Service/Method'. `extensive`: also measures how long calls take. */
export function registerGrpcMetrics(
  registry: MetricRegistry,
  methods: Iterable<readonly [string, { readonly kind: MethodKind }]>,
  extensive: boolean,
): ReadonlyMap<string, MethodMetrics> {
  const labelNames = ['grpc_type', 'grpc_service', 'grpc_method'];
  const handling = extensive
    ? registry.histograms(
        { name: 'grpc_server_handling_seconds', help: 'Time from the start of a call to its end.' },
        labelNames,
        HANDLING_BUCKETS,
      )
    : undefined;
  const all = new Map<string, MethodMetrics>();
  const started: CounterSeries[] = [];
  const received: CounterSeries[] = [];
  const sent: CounterSeries[] = [];
  const handled: CounterSeries[] = [];
  for (const [name, { kind }] of methods) {
    const [service = '', method = ''] = name.replace(/^\//, '').split('/');
    const metrics = new MethodMetrics(handling?.(TYPE_NAMES[kind], service, method));
    all.set(name, metrics);
    const labels = { grpc_method: method, grpc_service: service, grpc_type: TYPE_NAMES[kind] };
    started.push({ labels, read: () => metrics.started });
    received.push({ labels, read: () => metrics.received });
    sent.push({ labels, read: () => metrics.sent });
    for (const [code, codeName] of CODES) {
      handled.push({ labels: { grpc_code: codeName, ...labels }, read: () => metrics.handled[code] ?? 0 });
    }
  }
  registry.table({ name: 'grpc_server_started_total', help: 'Calls begun.' }, started);
  registry.table({ name: 'grpc_server_handled_total', help: 'Calls ended, by code.' }, handled);
  registry.table({ name: 'grpc_server_msg_received_total', help: 'Messages received in calls.' }, received);
  registry.table({ name: 'grpc_server_msg_sent_total', help: 'Messages sent in calls.' }, sent);
  return all;
}
