/** The peer port of one member, where it receives from other members. It sends to their peer ports. */

import { randomInt } from 'node:crypto';
import { CLUSTER_VERSION, SERVER_VERSION, SeededPrng } from '../../base/index.ts';
import { raftId } from '../../codec/index.ts';
import type { PeerEndpoint, PeerNetwork } from '../../node/index.ts';
import type { PeerObserver } from '../../ops/index.ts';
import { GrpcPeers, PEER_REQUEST_BYTES_MAX, peerMethods, REQUESTS_IN_FLIGHT_MAX } from '../../peer/index.ts';
import { ClientPort, getOnly, type Method, unobserved } from '../../wire/index.ts';
import { listenAll } from './listen.ts';
import type { PortContext } from './member-tls.ts';

const KEEPALIVE_INTERVAL_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5000;
/** Members ping more often than clients may. */
const CLIENT_PING_MIN_MS = 500;
const CLOSE_GRACE_MS = 200;

export interface PeerPortOptions extends PortContext {
  readonly observer: PeerObserver;
  /** Where this member says that it can be reached; none if it has not moved. */
  readonly urls: readonly string[];
  readonly end: PeerEndpoint;
}

/** Rejects if it cannot listen at one of the addresses; then none is open. */
export async function openPeerPort(options: PeerPortOptions): Promise<PeerNetwork> {
  const { clock, logger, tls, observer, urls, end } = options;
  const { clusterId } = end;
  const memberId = raftId(end.memberId);
  const transport = new GrpcPeers({
    clusterId,
    memberId,
    urls,
    clock,
    prng: new SeededPrng(randomInt(2 ** 47)),
    logger,
    observer,
    openChannel: tls.openChannel,
    hasEmptyLog: () => end.hasEmptyLog?.() === true,
    excluded: (why) => end.excluded?.(why),
    reportDown: (peer, isDown) => end.reportDown?.(peer, isDown),
  });
  const methods = peerMethods({
    clusterId,
    memberId,
    receiver: end,
    peerConnected: (peer) => transport.peerConnected(peer),
    members: () => end.members(),
    rejoin: (request) => end.rejoin(request),
    state: () => end.state(),
    clock,
    logger,
    observer,
  });
  try {
    const port = await listenForPeers(methods, options);
    const close = async (): Promise<void> => {
      await transport.close();
      await port.close();
    };
    return { transport, close };
  } catch (error) {
    await transport.close();
    throw error;
  }
}

/** Serves these methods at --listen-peer-urls, to the peers that the TLS settings admit. Rejects like openPeerPort. */
export async function listenForPeers(
  methods: ReadonlyMap<string, Method>,
  { config, clock, logger, tls }: PortContext,
): Promise<{ close(): Promise<void> }> {
  const port = await ClientPort.make({
    wire: config.wire,
    grpc: {
      methods,
      requestBytesMax: PEER_REQUEST_BYTES_MAX,
      streamsMax: REQUESTS_IN_FLIGHT_MAX,
      keepaliveIntervalMs: KEEPALIVE_INTERVAL_MS,
      keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_MS,
      clientPingMinMs: CLIENT_PING_MIN_MS,
      clock,
      observer: unobserved,
      onError: (method, error) => logger.error('answering another member failed', { method, error }),
    },
    http: {
      routes: new Map([['/version', getOnly(version)]]),
      onError: (path, error) => logger.error('answering an HTTP request failed', { path, error }),
    },
    onRejected: tls.onRejected('peer'),
  });
  const close = (): Promise<void> => port.close(CLOSE_GRACE_MS);
  try {
    await listenAll(
      {
        flag: 'listen-peer-urls',
        urls: config.listenPeerUrls,
        policyOf: (url) => tls.policyOf('peer', url),
        reusePort: config.reusePort,
      },
      (address, entrance) => port.listenAt(address, entrance),
    );
  } catch (error) {
    await close();
    throw error;
  }
  return { close };
}

const version = (): { status: number; headers: Record<string, string>; body: string } => ({
  status: 200,
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify({ etcdserver: SERVER_VERSION, etcdcluster: CLUSTER_VERSION }),
});
