/**
 * Ranges by h2load, from one member or from several at once, which share the connections.
 *
 * All responses of a run are equal, so their bytes show that none was an error: there are as many as of one response
 * times the responses, or some more, because h2load does not count what is acknowledged while it starts and after it
 * has stopped.
 */

import { etcdserverpb } from '../../src/gen/etcd.js';
import { fillKey } from './fill-load.ts';
import { grpcMessage, MESSAGE_HEADER_BYTES } from './http2-frame.ts';
import { type H2Load, h2load, warmUp } from './load-h2load.ts';
import { call, RANGE_PATH } from './raw-call.ts';
import { aside, less, type Measured, more } from './sample.ts';
import type { Stage } from './work.ts';

const CONNECTIONS = 10;

export interface RangeKind {
  /** Before the name of the rows. */
  readonly where?: string;
  readonly keys: number;
  readonly serializable: boolean;
  readonly inFlightPerConnection: number;
  /** The wanted rate, as a multiple of etcd's. */
  readonly goal?: number;
}

/** The servers to call. The keys are those of fill-load.ts. */
export interface RangeTarget {
  /** The ports of the members that are called. */
  readonly ports: readonly number[];
  /** One server, or a whole cluster. */
  readonly server: { readonly cpuMs: number };
}

interface RangeTotals {
  readonly done: number;
  readonly perSecond: number;
  readonly responses: number;
}

/** The rows of ranges of this kind. Throws if a response was an error or had other keys. */
export async function rangeRows(
  stage: Stage,
  { ports, server }: RangeTarget,
  kind: RangeKind,
  seconds: number,
): Promise<Measured[]> {
  const { where = '', keys, serializable, inFlightPerConnection, goal } = kind;
  const request = etcdserverpb.RangeRequest.encode({
    key: Buffer.from(fillKey(0)),
    range_end: keys === 1 ? Buffer.alloc(0) : Buffer.from(fillKey(keys)),
    serializable,
  }).finish();
  const bodyFile = await stage.file('range', grpcMessage(request));
  const send = async (amount: H2Load['amount']): Promise<RangeTotals> => {
    const perPort = await Promise.all(
      ports.map(async (port, i): Promise<RangeTotals> => {
        const response = await call(port, RANGE_PATH, request);
        const found = etcdserverpb.RangeResponse.decode(response).kvs.length;
        if (found !== keys) throw new Error(`a range of ${keys} keys brought ${found}`);
        const connections = Math.floor((CONNECTIONS + i) / ports.length);
        const door = { port };
        const result = await h2load({ door, path: RANGE_PATH, bodyFile, connections, inFlightPerConnection, amount });
        return { ...result, responses: result.dataBytes / (MESSAGE_HEADER_BYTES + response.length) };
      }),
    );
    return {
      done: sum(perPort.map(({ done }) => done)),
      perSecond: sum(perPort.map(({ perSecond }) => perSecond)),
      responses: sum(perPort.map(({ responses }) => responses)),
    };
  };
  const warm = warmUp(CONNECTIONS, inFlightPerConnection).requests / ports.length;
  await send({ requests: stage.isQuick ? 50 : Math.ceil(warm) });
  const cpuMsBefore = server.cpuMs;
  const sent = await send(stage.isQuick ? { requests: 200 } : { seconds });
  const cpuMs = server.cpuMs - cpuMsBefore;
  const { done, perSecond, responses } = sent;
  const name = `${where}${serializable ? 'serializable' : 'linearizable'} ranges of ${keys} ${keys === 1 ? 'key' : 'keys'}`;
  if (responses < done) throw new Error(`${name}: ${done} responses with the bytes of ${responses}`);
  return [
    more(`${name}, ${CONNECTIONS} x ${inFlightPerConnection} in flight`, '1/s', perSecond, goal),
    aside(less(`${name}, server's CPU time for each`, 'us', (cpuMs * 1000) / responses)),
  ];
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
