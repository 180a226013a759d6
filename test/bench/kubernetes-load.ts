/**
 * The storage traffic of a Kubernetes cluster, as kube-apiserver makes it:
 *
 *     create, update    a transaction: if mod_revision is the expected one, put the whole object, else get it
 *     list              pages of 500 at one revision
 *     watch             a prefix, with prev_kv, on each API server's own connection
 *
 * Objects are pods and node leases. Every response is checked: a list has every pod, and a watch every update, in
 * order and with the previous value.
 */

import { randomFillSync } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { below, present, SeededPrng } from '../../src/base/index.ts';
import { etcdserverpb } from '../../src/gen/etcd.js';
import { grpcMessage, requestHeaders } from './http2-frame.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import { RANGE_PATH, TXN_PATH, WATCH_PATH } from './raw-call.ts';
import { RawConnection } from './raw-client.ts';

export interface KubernetesShape {
  readonly pods: number;
  readonly podBytes: number;
  /** With encryption at rest, values do not compress. Otherwise they compress to about half. */
  readonly isEncrypted: boolean;
}

const PODS = '/registry/pods/';
const LEASES = '/registry/leases/kube-node-lease/';
const LEASE_BYTES = 450;
const PODS_PER_NODE = 12;
const PAGE_OBJECTS = 500;
const WRITERS = 64;
const API_SERVERS = 3;
/** Values are slices of a corpus of this size. */
const CORPUS_BYTES = 8 * 1024 * 1024;
const EVENTS_WITHIN_MS = 180_000;
const POLL_MS = 2;

const { Compare, CompactionRequest, RangeRequest, RangeResponse, TxnRequest, TxnResponse } = etcdserverpb;

const endOf = (prefix: string): Buffer => Buffer.from(`${prefix.slice(0, -1)}0`);
const viewOf = (bytes: DataView, start: number, end: number): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);

/** One connection to a member. */
class Client {
  readonly #connection: RawConnection;
  readonly #authority: string;

  private constructor(connection: RawConnection, port: number) {
    this.#connection = connection;
    this.#authority = `127.0.0.1:${port}`;
  }

  static async open(port: number): Promise<Client> {
    return new Client(await RawConnection.open(port), port);
  }

  /** Resolves to what `read` returns for the response, whose bytes are valid during that call only. */
  call<T>(path: string, request: Uint8Array, read: (response: Buffer) => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const stream = this.#connection.openStream(requestHeaders(path, this.#authority), 'wide', {
        message: (bytes, start, end) => resolve(read(viewOf(bytes, start, end))),
        ended: (messages, error) => {
          if (messages === 0) reject(error ?? new Error(`${path}: the call failed`));
        },
      });
      this.#connection.send(stream, grpcMessage(request), true);
      this.#connection.flush();
    });
  }

  watch(prefix: string, from: number, events: EventCount): void {
    let last = from - 1;
    const stream = this.#connection.openStream(requestHeaders(WATCH_PATH, this.#authority), 'wide', {
      message: (bytes, start, end) => {
        const response = etcdserverpb.WatchResponse.decode(viewOf(bytes, start, end));
        if (response.canceled) events.failure ??= 'a watch was canceled';
        for (const { kv, prev_kv: previous } of response.events) {
          const revision = Number(kv?.mod_revision);
          if (!(revision > last)) events.failure ??= `event ${revision} follows event ${last}`;
          if (previous?.value?.length !== kv?.value?.length) events.failure ??= `event ${revision} lacks prev_kv`;
          last = revision;
          events.count++;
        }
      },
      ended: () => {
        events.failure ??= 'a watch has ended';
      },
    });
    const create = { key: Buffer.from(prefix), range_end: endOf(prefix), start_revision: from, prev_kv: true };
    const request = etcdserverpb.WatchRequest.encode({ create_request: create }).finish();
    this.#connection.send(stream, grpcMessage(request), false);
    this.#connection.flush();
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }
}

class EventCount {
  count = 0;
  failure: string | undefined;

  async reach(expected: number): Promise<void> {
    const deadline = performance.now() + EVENTS_WITHIN_MS;
    while (this.count < expected && this.failure === undefined && performance.now() < deadline) await sleep(POLL_MS);
    if (this.failure !== undefined) throw new Error(this.failure);
    if (this.count !== expected) throw new Error(`the watches received ${this.count} of ${expected} events`);
  }
}

export class KubernetesLoad implements Disposable {
  /** Pods and node leases. */
  readonly objects: number;
  /** The revision of the last write. */
  revision = 0;
  /** Pod updates so far, without creations. */
  podUpdates = 0;
  readonly #shape: KubernetesShape;
  readonly #ports: readonly number[];
  readonly #clients: readonly Client[];
  readonly #corpus: Buffer;
  readonly #random = new SeededPrng(1);
  /** The mod_revision of each object: pods, then leases. */
  readonly #revisions: Float64Array;
  /** The revision after the last creation. */
  #createdRevision = 0;

  private constructor(shape: KubernetesShape, ports: readonly number[], clients: readonly Client[]) {
    this.#shape = shape;
    this.#ports = ports;
    this.#clients = clients;
    this.objects = shape.pods + Math.max(WRITERS, Math.round(shape.pods / PODS_PER_NODE));
    this.#revisions = new Float64Array(this.objects);
    this.#corpus = shape.isEncrypted ? randomFillSync(Buffer.alloc(CORPUS_BYTES)) : compressibleCorpus();
  }

  /** Writers and API servers are spread over the members at `ports`. There must be at least 64 pods. */
  static async open(shape: KubernetesShape, ports: readonly number[]): Promise<KubernetesLoad> {
    return new KubernetesLoad(shape, ports, await Promise.all(ports.map((port) => Client.open(port))));
  }

  async create(): Promise<void> {
    await eachWriter(async (writer) => {
      for (let object = writer; object < this.objects; object += WRITERS) await this.#write(writer, object);
    });
    this.#createdRevision = this.revision;
  }

  /**
   * Makes `count` updates, half of them of pods, and waits until every API server has received them. With `perSecond`
   * they follow a schedule, and latency counts from the scheduled time. Otherwise 64 are in flight.
   */
  async update(count: number, perSecond?: number): Promise<LatencyHistogram> {
    const events = new EventCount();
    const servers = await Promise.all(Array.from({ length: API_SERVERS }, (_, at) => Client.open(this.#portOf(at))));
    try {
      for (const server of servers)
        for (const prefix of [PODS, LEASES]) server.watch(prefix, this.revision + 1, events);
      const latencies = new LatencyHistogram();
      const begun = performance.now();
      let next = 0;
      await eachWriter(async (writer) => {
        while (next < count) {
          const number = next++;
          const due = perSecond === undefined ? performance.now() : begun + (number * 1000) / perSecond;
          while (performance.now() < due) await sleep(Math.ceil(due - performance.now()));
          const isPod = number % 2 === 0;
          await this.#write(writer, this.#pick(writer, isPod));
          if (isPod) this.podUpdates++;
          latencies.add(performance.now() - due, 1);
        }
      });
      await events.reach(count * API_SERVERS);
      return latencies;
    } finally {
      for (const server of servers) server[Symbol.dispose]();
    }
  }

  async list(): Promise<void> {
    using client = await Client.open(this.#portOf(0));
    let page = { key: Buffer.from(PODS), revision: 0, more: true, pods: 0 };
    while (page.more) {
      const { key, revision, pods } = page;
      const request = RangeRequest.encode({ key, range_end: endOf(PODS), limit: PAGE_OBJECTS, revision }).finish();
      page = await client.call(RANGE_PATH, request, (bytes) => {
        const { header, kvs, more } = RangeResponse.decode(bytes);
        return {
          key: Buffer.concat([kvs.at(-1)?.key ?? key, Buffer.of(0)]),
          revision: revision === 0 ? Number(header?.revision) : revision,
          more,
          pods: pods + kvs.filter(({ value }) => value?.length === this.#shape.podBytes).length,
        };
      });
    }
    if (page.pods !== this.#shape.pods) throw new Error(`a list has ${page.pods} of ${this.#shape.pods} pods`);
  }

  /** Watches all pod updates so far, as an API server does that has lost its connection. */
  async replay(): Promise<void> {
    using client = await Client.open(this.#portOf(0));
    const events = new EventCount();
    client.watch(PODS, this.#createdRevision + 1, events);
    await events.reach(this.podUpdates);
  }

  async compact(revision: number): Promise<void> {
    const request = CompactionRequest.encode({ revision }).finish();
    await this.#clientOf(0).call('/etcdserverpb.KV/Compact', request, () => undefined);
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }

  /** Each writer has objects of its own, so no comparison fails. */
  #pick(writer: number, isPod: boolean): number {
    const { pods } = this.#shape;
    const [first, count] = isPod ? [0, pods] : [pods, this.objects - pods];
    return first + writer + WRITERS * below(this.#random, Math.floor(count / WRITERS));
  }

  async #write(writer: number, object: number): Promise<void> {
    const { pods, podBytes } = this.#shape;
    const key = Buffer.from(object < pods ? podKey(object) : `${LEASES}node-${object - pods}`);
    const bytes = object < pods ? podBytes : LEASE_BYTES;
    const at = below(this.#random, CORPUS_BYTES - bytes);
    const request = TxnRequest.encode({
      compare: [{ key, target: Compare.CompareTarget.MOD, mod_revision: this.#revisions[object] ?? 0 }],
      success: [{ request_put: { key, value: this.#corpus.subarray(at, at + bytes) } }],
      failure: [{ request_range: { key } }],
    }).finish();
    const revision = await this.#clientOf(writer).call(TXN_PATH, request, (response) => {
      const { header, succeeded } = TxnResponse.decode(response);
      return succeeded ? Number(header?.revision) : undefined;
    });
    if (revision === undefined) throw new Error(`the comparison failed for ${key.toString()}`);
    this.#revisions[object] = revision;
    this.revision = Math.max(this.revision, revision);
  }

  #portOf(number: number): number {
    return present(this.#ports[number % this.#ports.length], 'a port');
  }

  #clientOf(number: number): Client {
    return present(this.#clients[number % this.#clients.length], 'a client');
  }
}

async function eachWriter(work: (writer: number) => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: WRITERS }, (_, writer) => work(writer)));
}

/** Key order is unrelated to the order of creation, so a list reads all over the store. */
function podKey(pod: number): string {
  const hash = Math.imul(pod, 0x9e37_79b1) >>> 0;
  return `${PODS}namespace-${hash % 200}/deployment-${(hash >>> 8) % 300}-${hash.toString(16)}`;
}

/** Field names that repeat and identifiers that do not. */
function compressibleCorpus(): Buffer {
  const random = new SeededPrng(2);
  const word = (): string => below(random, 2 ** 30).toString(36) + below(random, 2 ** 20).toString(36);
  const fields = Array.from({ length: 128 }, () => `"f:${word()}":{},`);
  const corpus = Buffer.alloc(CORPUS_BYTES);
  for (let at = 0; at < CORPUS_BYTES; ) {
    at += corpus.write(below(random, 5) === 0 ? word() + word() : (fields[below(random, fields.length)] ?? ''), at);
  }
  return corpus;
}
