/**
 * A name server on loopback, for tests: knows the records that it was given, and says of every other name that it does
 * not exist.
 */

import { createSocket, type RemoteInfo } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';

/** 'name SRV' -> 'port target', 'name A' -> 'address', several of each. */
export type Records = Readonly<Record<string, readonly string[]>>;

const TYPES = { A: 1, AAAA: 28, SRV: 33 } as const;
const NO_SUCH_NAME = 3;

/** A resolver that queries only this server. */
export async function dnsWith(records: Records): Promise<{ resolver: Resolver } & Disposable> {
  const socket = createSocket('udp4');
  socket.on('message', (query, from: RemoteInfo) => socket.send(respond(query, records), from.port, from.address));
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  const resolver = new Resolver({ timeout: 2000, tries: 3 });
  resolver.setServers([`127.0.0.1:${socket.address().port}`]);
  return { resolver, [Symbol.dispose]: () => void socket.close() };
}

/** RFC 1035, section 4. */
function respond(query: Buffer, records: Records): Buffer {
  const labels: string[] = [];
  let at = 12;
  for (let length = query[at] ?? 0; length > 0; length = query[at] ?? 0) {
    labels.push(query.toString('latin1', at + 1, at + 1 + length));
    at += 1 + length;
  }
  const type = query.readUInt16BE(at + 1);
  const kind = Object.entries(TYPES).find(([, number]) => number === type)?.[0] ?? '';
  const found = records[`${labels.join('.')} ${kind}`];
  const header = Buffer.from(query.subarray(0, 12));
  header.writeUInt16BE(0x8180 | (found === undefined ? NO_SUCH_NAME : 0), 2);
  header.writeUInt16BE(found?.length ?? 0, 6);
  header.writeUInt32BE(0, 8);
  const responses = (found ?? []).map((record) => {
    const data = kind === 'SRV' ? service(record) : Buffer.from(record.split('.').map(Number));
    const head = Buffer.alloc(12);
    // A pointer to the name in the question section, class IN, TTL 0.
    head.writeUInt16BE(0xc00c, 0);
    head.writeUInt16BE(type, 2);
    head.writeUInt16BE(1, 4);
    head.writeUInt16BE(data.length, 10);
    return Buffer.concat([head, data]);
  });
  return Buffer.concat([header, query.subarray(12, at + 5), ...responses]);
}

function service(record: string): Buffer {
  const [port = '', target = ''] = record.split(' ');
  const numbers = Buffer.alloc(6);
  numbers.writeUInt16BE(Number(port), 4);
  const labels = target.split('.').map((label) => Buffer.concat([Buffer.of(label.length), Buffer.from(label)]));
  return Buffer.concat([numbers, ...labels, Buffer.of(0)]);
}
