/**
 * The traffic between members, under etcd's names. The labels are the peers, which are few. As in etcd, a member that
 * has left the cluster keeps its last numbers.
 */

import { exponential, type MetricRegistry, type MetricSample, type Observe } from './metric-registry.ts';

/** The numbers of the peers, by their ids in hexadecimal. */
class ByPeer {
  readonly #numbers = new Map<string, number>();

  add(peer: string, amount: number): void {
    this.#numbers.set(peer, (this.#numbers.get(peer) ?? 0) + amount);
  }

  /** `before`: labels that precede the peer's. */
  samples(...before: string[]): MetricSample[] {
    return Array.from(this.#numbers, ([peer, number]): MetricSample => [[...before, peer], number]);
  }
}

/** Events of the transport between members. Implementations must be quick. */
export interface PeerObserver {
  /** A peer was added or removed. */
  known(peer: string): void;
  forgotten(peer: string): void;
  /** The stream to the peer is open, and the peer has responded. */
  active(peer: string): void;
  /** An open stream has broken. */
  disconnected(peer: string): void;
  /** From sending a frame to its acknowledgement. */
  roundTrip(to: string, seconds: number): void;
  sent(to: string, bytes: number): void;
  received(from: string, bytes: number): void;
  /** Messages were dropped. */
  sendFailed(to: string, messages: number): void;
  /** A stream from the peer was ended because of an invalid message. */
  receiveFailed(from: string): void;
  /** Each snapshot that has started ends once. */
  snapshotSendStarted(to: string): void;
  snapshotSendEnded(to: string, ok: boolean, seconds: number): void;
  snapshotReceiveStarted(from: string): void;
  snapshotReceiveEnded(from: string, ok: boolean, seconds: number): void;
}

type LinkMetrics = Omit<PeerObserver, keyof SnapshotMetrics>;
type SnapshotMetrics = Pick<PeerObserver, keyof PeerObserver & `snapshot${string}`>;

/** Creates the metrics. Their names all begin with etcd_network_. */
class PeerFamilies {
  readonly #registry: MetricRegistry;

  constructor(registry: MetricRegistry) {
    this.#registry = registry;
  }

  numbers(type: 'counter' | 'gauge', name: string, label: string, help: string): ByPeer {
    const numbers = new ByPeer();
    this.#registry.readings(type, { name: `etcd_network_${name}`, help }, [label], () => numbers.samples());
    return numbers;
  }

  /** With a label for each end. `own` is the number for this member itself, if it has one. */
  links(type: 'counter' | 'gauge', name: string, local: () => string, help: string, own?: number): ByPeer {
    const numbers = new ByPeer();
    const labels = ['Local', 'Remote'];
    this.#registry.readings(type, { name: `etcd_network_${name}`, help }, labels, () => [
      ...(own === undefined ? [] : [[[local(), local()], own] satisfies MetricSample]),
      ...numbers.samples(local()),
    ]);
    return numbers;
  }

  durations(name: string, label: string, help: string, buckets: number[]): (peer: string) => Observe {
    const children = this.#registry.histograms({ name: `etcd_network_${name}`, help }, [label], buckets);
    const made = new Map<string, Observe>();
    return (peer) => {
      const observe = made.get(peer) ?? children(peer);
      made.set(peer, observe);
      return observe;
    };
  }
}

/** `local` returns this member's id in hexadecimal. */
export function registerPeerMetrics(registry: MetricRegistry, local: () => string): PeerObserver {
  const families = new PeerFamilies(registry);
  return { ...linkMetrics(families, local), ...snapshotMetrics(families) };
}

function linkMetrics(families: PeerFamilies, local: () => string): LinkMetrics {
  const known = families.links('gauge', 'known_peers', local, '1 for each known member, also for this one.', 1);
  const active = families.links('gauge', 'active_peers', local, '1 for each peer that responds.');
  const broken = families.links('counter', 'disconnected_peers_total', local, 'Connections to the peer that broke.');
  const sent = families.numbers('counter', 'peer_sent_bytes_total', 'To', 'Bytes sent to the peer.');
  const received = families.numbers('counter', 'peer_received_bytes_total', 'From', 'Bytes received from the peer.');
  const dropped = families.numbers(
    'counter',
    'peer_sent_failures_total',
    'To',
    'Messages to the peer that were dropped.',
  );
  const rejected = families.numbers(
    'counter',
    'peer_received_failures_total',
    'From',
    'Streams of the peer that were rejected.',
  );
  const help = 'From a message to its acknowledgement.';
  const roundTrip = families.durations('peer_round_trip_time_seconds', 'To', help, exponential(0.0001, 2, 16));
  const connected = new Set<string>();
  return {
    known: (peer) => known.add(peer, 1),
    forgotten: (peer) => {
      known.add(peer, -1);
      if (connected.delete(peer)) active.add(peer, -1);
    },
    active: (peer) => {
      connected.add(peer);
      active.add(peer, 1);
    },
    disconnected: (peer) => {
      if (!connected.delete(peer)) return;
      active.add(peer, -1);
      broken.add(peer, 1);
    },
    roundTrip: (to, seconds) => roundTrip(to)(seconds),
    sent: (to, bytes) => sent.add(to, bytes),
    received: (from, bytes) => received.add(from, bytes),
    sendFailed: (to, messages) => dropped.add(to, messages),
    receiveFailed: (from) => rejected.add(from, 1),
  };
}

function snapshotMetrics(families: PeerFamilies): SnapshotMetrics {
  const direction = (
    way: 'send' | 'receive',
    label: string,
    done: string,
  ): [(peer: string) => void, (peer: string, ok: boolean, seconds: number) => void] => {
    const inflights = families.numbers('gauge', `snapshot_${way}_inflights_total`, label, `Snapshots being ${done}.`);
    const successes = families.numbers('counter', `snapshot_${way}_success`, label, `Snapshots ${done}.`);
    const failures = families.numbers('counter', `snapshot_${way}_failures`, label, `Snapshots not ${done}.`);
    const help = `Time until a snapshot was ${done}.`;
    const time = families.durations(`snapshot_${way}_total_duration_seconds`, label, help, exponential(0.1, 2, 10));
    const started = (peer: string): void => inflights.add(peer, 1);
    const ended = (peer: string, ok: boolean, seconds: number): void => {
      inflights.add(peer, -1);
      (ok ? successes : failures).add(peer, 1);
      time(peer)(seconds);
    };
    return [started, ended];
  };
  const [snapshotSendStarted, snapshotSendEnded] = direction('send', 'To', 'sent');
  const [snapshotReceiveStarted, snapshotReceiveEnded] = direction('receive', 'From', 'received');
  return { snapshotSendStarted, snapshotSendEnded, snapshotReceiveStarted, snapshotReceiveEnded };
}
