/** The transport over the network, with peers that are down, slow or misconfigured. */

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { decodePeerFrame, encodePeerAck } from '../../src/codec/index.ts';
import type { PeerObserver } from '../../src/ops/metrics/peer-metrics.ts';
import { MESSAGES_METHOD, SNAPSHOT_METHOD } from '../../src/peer/hello.ts';
import {
  BULK_QUEUE_BYTES_MAX,
  BULK_UNACKED_BYTES_MAX,
  CHECK_MS,
  channelOpener,
  fetchMembers,
  fetchMembersFromAny,
  PEER_MESSAGE_BYTES_MAX,
  type PeerTransport,
  PROBE_MS,
  RECONNECT_MS_MAX,
  RECONNECT_MS_MIN,
  SILENCE_MS_MAX,
  SNAPSHOT_STALLED_MS_MAX,
} from '../../src/peer/index.ts';
import { ACK_REQUEST_SHARE } from '../../src/peer/limits.ts';
import type { DuplexStream } from '../../src/wire/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import {
  append,
  GrpcWorld,
  heartbeat,
  Inbox,
  installSnapshot,
  PeerServer,
  TestSnapshot,
} from '../support/peer-world.ts';
import { SteppedClock } from '../support/stepped-clock.ts';

const MiB = 1024 * 1024;

let world: GrpcWorld;
let inbox: Inbox;
let logger: MemoryLogger;
/** The calls of the transport's observer, as lines. */
let events: string[];
let sendFailures: number;
let roundTrips: number;

beforeEach(() => {
  world = new GrpcWorld();
  inbox = new Inbox();
  logger = new MemoryLogger();
  events = [];
  sendFailures = 0;
  roundTrips = 0;
});
afterEach(() => world.end());

const observer: Partial<PeerObserver> = {
  known: (peer) => void events.push(`known ${peer}`),
  forgotten: (peer) => void events.push(`forgotten ${peer}`),
  active: (peer) => void events.push(`active ${peer}`),
  disconnected: (peer) => void events.push(`disconnected ${peer}`),
  roundTrip: () => {
    roundTrips += 1;
  },
  sendFailed: (_to, messages) => {
    sendFailures += messages;
  },
  snapshotSendStarted: (to) => void events.push(`snapshot to ${to}`),
  snapshotSendEnded: (to, ok) => void events.push(`snapshot to ${to} ${ok ? 'ok' : 'failed'}`),
  snapshotReceiveStarted: (from) => void events.push(`snapshot from ${from}`),
  snapshotReceiveEnded: (from, ok) => void events.push(`snapshot from ${from} ${ok ? 'ok' : 'failed'}`),
};

const url = (port: number): string => `http://127.0.0.1:${port}`;

/** Member 1, who knows member 2 at these ports. */
function memberOne(ports: readonly number[], clock?: SteppedClock): PeerTransport {
  const reportDown = inbox.reportDown.bind(inbox);
  const transport = world.transport('1', { logger, observer, reportDown, ...(clock === undefined ? {} : { clock }) });
  transport.setPeers([{ id: '2', urls: ports.map(url) }]);
  return transport;
}

/** A server of the peer port whose streams of messages are handled by the test. */
async function serveStreams(handler: (stream: DuplexStream) => void): Promise<number> {
  const methods = new Map(
    [MESSAGES_METHOD, SNAPSHOT_METHOD].map((name) => [name, { kind: 'duplex', handler }] as const),
  );
  const server = new PeerServer(methods);
  world.atEnd(() => server.close());
  return (await server.listen(0)).port;
}

describe('connecting', () => {
  test('a peer whose port is closed is down, until it is no peer any more', async () => {
    const [server, port] = await world.serve('2', inbox);
    await server.close();
    const one = memberOne([port]);
    await world.until(() => inbox.reports.length > 0);
    one.setPeers([]);
    expect(inbox.reports).toEqual(['2 down', '2 up']);
  });

  test('a peer that rejects this member is not down', async () => {
    const [, port] = await world.serve('2', inbox, { clusterId: 7n });
    memberOne([port]);
    await world.until(() => logger.entries.some(({ message }) => message.includes('refuses')));
    expect(inbox.reports).toEqual([]);
  });

  test('a restarted peer is found again, and no message is repeated', async () => {
    const [first, port] = await world.serve('2', inbox);
    const one = memberOne([port]);
    let round = 0;
    const until = async (condition: () => boolean): Promise<void> => {
      await world.until(() => {
        one.send([heartbeat('1', '2', round++)]);
        return condition();
      });
    };
    await until(() => inbox.messages.length > 0);
    await first.close();
    await until(() => events.includes('disconnected 2'));
    const before = inbox.messages.length;
    await world.serve('2', inbox, {}, port);
    await until(() => inbox.messages.length > before);
    expect(events).toEqual(['known 2', 'active 2', 'disconnected 2', 'active 2']);
    expect(inbox.reports).toEqual(['2 down', '2 up']);
    const rounds = inbox.messages.map((message) => ('round' in message ? message.round : -1));
    expect(new Set(rounds).size).toBe(rounds.length);
    expect(logger.entries.map(({ message }) => message).filter((text) => !text.includes('cannot be reached'))).toEqual([
      'connected to a peer',
      'lost the connection to a peer',
      'connected to a peer',
    ]);
  });

  test('the URLs of a peer are tried in turn', async () => {
    const [gone, dead] = await world.serve('2', new Inbox());
    await gone.close();
    const [, port] = await world.serve('2', inbox);
    memberOne([dead, port]);
    await world.until(() => events.includes('active 2'));
    const connected = logger.entries.find(({ message }) => message === 'connected to a peer');
    expect(connected?.fields).toEqual({ peer: '2', url: url(port) });
  });

  test('a peer that comes back and connects first gets a response at once', async () => {
    const [gone, port] = await world.serve('2', inbox);
    await gone.close();
    // Its time stands still.
    const one = world.transport('1', { logger, observer, clock: new SteppedClock() });
    one.setPeers([{ id: '2', urls: [url(port)] }]);
    await world.until(() => logger.entries.some(({ message }) => message === 'a peer cannot be reached'));
    await world.serve('2', inbox, {}, port);
    const [, own] = await world.serve('1', new Inbox(), { peerConnected: (peer) => one.peerConnected(peer) });
    world.transport('2').setPeers([{ id: '1', urls: [url(own)] }]);
    await world.until(() => events.includes('active 2'));
  });

  test('a peer with a new address is found', async () => {
    const [first, port] = await world.serve('2', new Inbox());
    const one = memberOne([port]);
    await world.until(() => events.includes('active 2'));
    const [, moved] = await world.serve('2', inbox);
    one.setPeers([{ id: '2', urls: [url(moved)] }]);
    await first.close();
    await world.until(() => events.filter((event) => event === 'active 2').length === 2);
    one.send([heartbeat('1', '2', 1)]);
    await world.until(() => inbox.messages.length === 1);
  });

  test('requests and snapshots go where the open stream goes, also after new URLs', async () => {
    const [, port] = await world.serve('2', inbox);
    const one = memberOne([port]);
    await world.until(() => one.isConnected('2'));
    one.setPeers([{ id: '2', urls: [`https://127.0.0.1:${port}`] }]);
    expect([...(await one.request('2', Uint8Array.of(7)))]).toEqual([7]);
    await one.sendSnapshot(installSnapshot('1', '2'), new TestSnapshot(1));
  });

  test('a peer of another cluster is tried again, and logged once', async () => {
    let hellos = 0;
    const port = await serveStreams((stream) => {
      hellos += 1;
      stream.end({ code: 9, message: 'cluster ID mismatch' });
    });
    const one = memberOne([port]);
    one.send([heartbeat('1', '2', 1)]);
    await world.until(() => hellos === 4);
    expect(logger.entries).toMatchObject([
      {
        level: 'warn',
        message: 'a peer refuses to talk to this member',
        fields: { peer: '2', error: 'cluster ID mismatch' },
      },
    ]);
    expect(events).toEqual(['known 2']);
    expect(sendFailures).toBe(1);
  });

  test('a peer that breaks off each connection is tried less and less often', async () => {
    const clock = new SteppedClock();
    const port = await serveStreams((stream) => {
      stream.onMessage((bytes) => {
        stream.write(encodePeerAck(decodePeerFrame(bytes).number));
        stream.end();
      });
    });
    memberOne([port], clock);
    for (let attempt = 1; attempt <= 8; attempt++) {
      await world.until(() => events.filter((event) => event === 'disconnected 2').length === attempt);
      clock.advance(RECONNECT_MS_MAX);
    }
    const waits = clock.delays.filter((delayMs) => delayMs > 0 && delayMs !== CHECK_MS);
    expect(waits).toHaveLength(8);
    for (const [i, wait] of waits.entries()) {
      const longest = Math.min(RECONNECT_MS_MIN * 2 ** i, RECONNECT_MS_MAX);
      expect(wait).toBeLessThanOrEqual(longest);
      expect(wait).toBeGreaterThanOrEqual(longest / 2);
    }
  });

  test.each(['no url', 'http://'])('an invalid address (%s) is logged, and can be corrected', async (bad) => {
    const one = world.transport('1', { logger, observer });
    one.setPeers([{ id: '2', urls: [bad] }]);
    one.send([heartbeat('1', '2', 1)]);
    await world.until(() => logger.entries.length > 0);
    expect(logger.entries).toMatchObject([{ message: 'a peer cannot be reached', fields: { url: bad } }]);
    const [, port] = await world.serve('2', inbox);
    one.setPeers([{ id: '2', urls: [url(port)] }]);
    await world.until(() => events.includes('active 2'));
  });
});

describe('a peer that does not respond', () => {
  test('is pinged when there is nothing to send', async () => {
    const clock = new SteppedClock();
    const [, port] = await world.serve('2', inbox);
    memberOne([port], clock);
    await world.until(() => roundTrips === 1);
    clock.advance(PROBE_MS);
    await world.until(() => roundTrips === 2);
    expect(inbox.messages).toEqual([]);
    expect(events).toEqual(['known 2', 'active 2']);
  });

  test('counts as gone after a while', async () => {
    const clock = new SteppedClock();
    const streams: DuplexStream[] = [];
    let responses = false;
    let received = 0;
    const port = await serveStreams((stream) => {
      streams.push(stream);
      stream.onMessage((bytes) => {
        const { number, messages } = decodePeerFrame(bytes);
        received += messages.length;
        if (responses) stream.write(encodePeerAck(number));
      });
    });
    const one = memberOne([port], clock);
    await world.until(() => streams.length === 1);
    clock.advance(SILENCE_MS_MAX);
    responses = true;
    // One more look at the clock, and the wait before the next attempt.
    clock.advance(CHECK_MS + RECONNECT_MS_MIN);
    await world.until(() => events.includes('active 2'));
    expect(streams).toHaveLength(2);
    responses = false;
    one.send([heartbeat('1', '2', 1)]);
    await world.until(() => received === 1);
    // The heartbeat's frame was quiet; an idle link requests an acknowledgement.
    clock.advance(PROBE_MS + SILENCE_MS_MAX + 2 * CHECK_MS);
    await world.until(() => events.includes('disconnected 2'));
    expect(logger.entries.at(-1)).toMatchObject({
      message: 'lost the connection to a peer',
      fields: { error: `no answer for ${SILENCE_MS_MAX} ms` },
    });
    // Silence does not make it down: the election timeout decides how long a leader may be silent.
    expect(inbox.reports).toEqual([]);
  });

  test('gets heartbeats, and bulk data only within its credit', async () => {
    const appendBytes = 256 * 1024;
    const count = 200;
    const heldMax = BULK_QUEUE_BYTES_MAX / appendBytes;
    let bulkBytes = 0;
    let rounds = 0;
    let current: DuplexStream | undefined;
    const port = await serveStreams((stream) => {
      current = stream;
      stream.onMessage((bytes) => {
        const { hello, number, messages } = decodePeerFrame(bytes);
        if (hello !== undefined) stream.write(encodePeerAck(number));
        for (const message of messages) {
          if (message.kind === 'appendEntries') bulkBytes += appendBytes;
          else rounds += 1;
        }
      });
    });
    const one = memberOne([port]);
    const appends = Array.from({ length: count }, (_, i) => append('1', '2', i, appendBytes));
    // The second stream starts with full credit.
    for (let streams = 1; streams <= 2; streams++) {
      await world.until(() => events.filter((event) => event === 'active 2').length === streams);
      [bulkBytes, rounds, sendFailures] = [0, 0, 0];
      one.send(appends);
      for (let round = 1; round <= 20; round++) {
        one.send([heartbeat('1', '2', round)]);
        await world.until(() => rounds >= round);
      }
      expect(bulkBytes).toBeGreaterThan(0);
      expect(bulkBytes).toBeLessThanOrEqual(BULK_UNACKED_BYTES_MAX);
      expect(sendFailures).toBeGreaterThanOrEqual(count - heldMax);
      expect(sendFailures).toBeLessThanOrEqual(count - heldMax + 1);
      current?.end();
    }
  });
});

test('heartbeats overtake 16 MiB of bulk that wait', async () => {
  const [, port] = await world.serve('2', inbox);
  const one = memberOne([port]);
  await world.until(() => events.includes('active 2'));
  const chunkBytes = 256 * 1024;
  const count = (16 * MiB) / chunkBytes;
  const windowMax = BULK_UNACKED_BYTES_MAX / chunkBytes;
  let appends = 0;
  const sentAfter: number[] = [];
  const overtook: number[] = [];
  const beat = (): void => {
    one.send([heartbeat('1', '2', sentAfter.length)]);
    sentAfter.push(appends);
  };
  inbox.onMessage = (message) => {
    if (message.kind === 'appendEntries') {
      appends += 1;
      if (appends % 4 === 0) beat();
    } else if (message.kind === 'heartbeat') {
      overtook[message.round] = appends - (sentAfter[message.round] ?? 0);
    }
  };
  one.send(Array.from({ length: count }, (_, i) => append('1', '2', i, chunkBytes)));
  beat();
  await world.until(() => appends === count && overtook.length === sentAfter.length);
  expect(overtook).toHaveLength(1 + count / 4);
  // Only data that was already sent is ahead of a heartbeat.
  expect(Math.max(...overtook)).toBeLessThanOrEqual(windowMax);
  expect(sendFailures).toBe(0);
  const order = inbox.messages.flatMap((message) => ('prevIndex' in message ? [message.prevIndex] : []));
  expect(order).toEqual(Array.from({ length: count }, (_, i) => i));
});

test('a large message that waits for credit gets it', async () => {
  const [, port] = await world.serve('2', inbox);
  const one = memberOne([port], new SteppedClock());
  await world.until(() => events.includes('active 2'));
  const roundTripsBefore = roundTrips;
  one.send([append('1', '2', 1, BULK_UNACKED_BYTES_MAX / 8)]);
  await world.until(() => inbox.messages.length === 1);
  expect(roundTrips).toBe(roundTripsBefore);
  one.send([append('1', '2', 2, BULK_UNACKED_BYTES_MAX - 1000)]);
  await world.until(() => inbox.messages.length === 2);
});

test('few of a thousand small frames are acknowledged', async () => {
  const [, port] = await world.serve('2', inbox);
  const one = memberOne([port], new SteppedClock());
  await world.until(() => events.includes('active 2'));
  const roundTripsBefore = roundTrips;
  for (let i = 0; i < 1000; i++) {
    one.send([append('1', '2', i, 1000)]);
    await world.until(() => inbox.messages.length > i);
  }
  const used = 1000 * 1200;
  expect(roundTrips - roundTripsBefore).toBeGreaterThanOrEqual(1);
  expect(roundTrips - roundTripsBefore).toBeLessThanOrEqual(used / (ACK_REQUEST_SHARE * BULK_UNACKED_BYTES_MAX));
});

test('urgent messages of an event-loop iteration go first', async () => {
  const [, port] = await world.serve('2', inbox);
  const one = memberOne([port]);
  one.send([append('1', '2', 1)]);
  one.send([append('1', '2', 2), heartbeat('1', '2', 1)]);
  await world.until(() => inbox.messages.length === 3);
  expect(inbox.messages.map(({ kind }) => kind)).toEqual(['heartbeat', 'appendEntries', 'appendEntries']);
});

test('a message beyond the limit is dropped, and the next one is sent', async () => {
  const [, port] = await world.serve('2', inbox);
  const one = memberOne([port]);
  one.send([append('1', '2', 1, PEER_MESSAGE_BYTES_MAX), append('1', '2', 2, 3 * MiB), heartbeat('1', '2', 1)]);
  await world.until(() => inbox.messages.length === 2);
  expect(sendFailures).toBe(1);
  expect(logger.entries.find(({ level }) => level === 'error')).toMatchObject({
    message: 'a message is too large to be sent',
    fields: { kind: 'appendEntries', peer: '2' },
  });
  expect(events).toEqual(['known 2', 'active 2']);
});

test('messages sent before closing arrive', async () => {
  const [, port] = await world.serve('2', inbox);
  const one = memberOne([port]);
  await world.until(() => events.includes('active 2'));
  one.send([append('1', '2', 1, MiB), heartbeat('1', '2', 1)]);
  await one.close();
  expect(inbox.messages).toHaveLength(2);
  expect(events).toEqual(['known 2', 'active 2', 'forgotten 2']);
});

describe('a snapshot', () => {
  test('that is cut midway has not arrived, and both sides know it', async () => {
    const [server, port] = await world.serve('2', inbox, { observer });
    const one = memberOne([port]);
    let received = '';
    inbox.takeSnapshot = async (_message, chunks) => {
      let taken = 0;
      try {
        for await (const chunk of chunks) {
          taken += chunk.length;
          if (taken === 5000) server.cut();
        }
        received = 'all';
      } catch (error) {
        received = String(error);
        throw error;
      }
    };
    const snapshot = new TestSnapshot(1_000_000);
    await expect(one.sendSnapshot(installSnapshot('1', '2'), snapshot)).rejects.toThrow();
    await world.until(() => received !== '');
    expect(received).toContain('broken off');
    expect(snapshot.closed).toBe(1);
    await world.until(() => events.includes('snapshot from 1 failed'));
    expect(events).toContain('snapshot to 2 failed');
    inbox.takeSnapshot = new Inbox().takeSnapshot;
    await one.sendSnapshot(installSnapshot('1', '2'), new TestSnapshot(3));
    expect(events).toContain('snapshot to 2 ok');
    expect(events).toContain('snapshot from 1 ok');
  });

  test('that the peer does not read is given up after a while', async () => {
    const clock = new SteppedClock();
    const [, port] = await world.serve('2', inbox);
    const one = memberOne([port], clock);
    let taking = false;
    inbox.takeSnapshot = async (_message, chunks) => {
      for await (const chunk of chunks) {
        taking = chunk.length > 0;
        await new Promise(() => {});
      }
    };
    const snapshot = new TestSnapshot(1_000_000, 256 * 1024);
    const sending = one.sendSnapshot(installSnapshot('1', '2'), snapshot);
    const rejected = expect(sending).rejects.toThrow(`no progress for ${SNAPSHOT_STALLED_MS_MAX} ms`);
    await world.until(() => taking);
    let produced = -1;
    await world.until(() => {
      const isHeld = produced === snapshot.produced;
      produced = snapshot.produced;
      // The clock advances only while the transfer is stalled.
      if (isHeld) clock.advance(SNAPSHOT_STALLED_MS_MAX);
      return snapshot.closed > 0;
    });
    await rejected;
    expect(produced).toBeLessThan(40);
  });

  test('does not count as sent if the peer responds too early', async () => {
    const port = await serveStreams((stream) => {
      stream.onMessage(() => {
        stream.write(new Uint8Array(0));
        stream.end();
      });
    });
    const one = memberOne([port]);
    const snapshot = new TestSnapshot(1_000_000);
    await expect(one.sendSnapshot(installSnapshot('1', '2'), snapshot)).rejects.toThrow('before it had all');
    expect(snapshot.closed).toBe(1);
  });

  test('logs an error of closing its source', async () => {
    const [gone, port] = await world.serve('2', inbox);
    await gone.close();
    const logger = new MemoryLogger();
    const one = world.transport('1', { logger });
    one.setPeers([{ id: '2', urls: [`http://127.0.0.1:${port}`] }]);
    const error = new Error('cannot close');
    const source = { next: () => new Promise<never>(() => undefined), return: () => Promise.reject(error) };
    const snapshot = { chunks: { [Symbol.asyncIterator]: () => source }, close: () => undefined };
    await expect(one.sendSnapshot(installSnapshot('1', '2'), snapshot)).rejects.toThrow('ECONNREFUSED');
    await expect.poll(() => logger.entries.map(({ fields }) => fields['error'])).toContain(error);
  });

  test('to an unreachable peer is rejected', async () => {
    const [gone, port] = await world.serve('2', inbox);
    await gone.close();
    const one = memberOne([port]);
    const snapshot = new TestSnapshot(1_000_000);
    await expect(one.sendSnapshot(installSnapshot('1', '2'), snapshot)).rejects.toThrow('ECONNREFUSED');
    expect(snapshot.closed).toBe(1);
    expect(snapshot.produced).toBeLessThan(10);
  });
});

test('each reason why a peer cannot be reached is logged once in a while', async () => {
  const logger = new MemoryLogger();
  const reasons = ['refused', 'refused', 'wrong certificate', 'refused'];
  let attempts = 0;
  const openChannel = (): never => {
    throw new Error(reasons[attempts++ % reasons.length]);
  };
  const one = world.transport('1', { logger, openChannel });
  one.setPeers([{ id: '2', urls: ['http://127.0.0.1:1'] }]);
  await world.until(() => attempts > reasons.length);
  const said = logger.entries.map(({ message, fields }) => [message, fields['error']]);
  expect(said).toEqual([
    ['a peer cannot be reached', 'Error: refused'],
    ['a peer cannot be reached', 'Error: wrong certificate'],
  ]);
});

describe('fetching the member list', () => {
  test('tries one member after the other, and reports every error if none responds', async () => {
    const [gone, dead] = await world.serve('1', inbox);
    await gone.close();
    const [, port] = await world.serve('2', inbox);
    expect(await fetchMembers([url(dead), 'nonsense', url(port)], channelOpener(world.clock))).toEqual({
      clusterId: 0xc1n,
      members: [],
    });
    await expect(fetchMembers([url(dead), 'nonsense'], channelOpener(world.clock))).rejects.toThrow(
      /no member told .*ECONNREFUSED.*nonsense: /,
    );
    await expect(fetchMembers([], channelOpener(world.clock))).rejects.toThrow('there was none to ask');
    // Concurrently: members that do not respond are left out.
    const all = [url(dead), 'nonsense', url(port), url(port)];
    expect(await fetchMembersFromAny(all, channelOpener(world.clock))).toHaveLength(2);
  });
});
