/**
 * grpc.health.v1.Health, for load balancers and gRPC clients. There is one service, the whole server, whose name is
 * empty. As in etcd, there are Check and Watch, but no List.
 */

import { type Bytes, RequestError } from '../base/index.ts';
import { decodeMessage, type EncodedMessage, encodeMessage } from '../codec/index.ts';
import { grpc } from '../gen/etcd.js';
import type { CallContext, SendStream } from '../wire/index.ts';
import type { ServiceMethods } from './method-table.ts';

const { HealthCheckRequest, HealthCheckResponse } = grpc.health.v1;
const { ServingStatus } = HealthCheckResponse;

/** Whether the server serves, with listeners for changes. */
export class ServingState {
  #isServing: boolean;
  readonly #listeners = new Set<() => void>();

  constructor(isServing: boolean) {
    this.#isServing = isServing;
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  set(isServing: boolean): void {
    if (this.#isServing === isServing) return;
    this.#isServing = isServing;
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each change, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/** As in etcd, a Check that requires a leader fails without one. So clients can find a member that is partitioned. */
export function healthMethods(state: ServingState, member: { readonly leader: bigint }): ServiceMethods {
  const handler = (request: Bytes, call: CallContext): EncodedMessage => {
    if (member.leader === 0n && call.metadata.get('hasleader') === 'true') throw new RequestError('noLeader');
    return check(state, request);
  };
  return [
    ['/grpc.health.v1.Health/Check', { kind: 'unary', handler }],
    [
      '/grpc.health.v1.Health/Watch',
      { kind: 'serverStream', handler: (request, stream, call) => watch(state, request, stream, call) },
    ],
  ];
}

function check(state: ServingState, request: Bytes): EncodedMessage {
  const { service } = decodeMessage(HealthCheckRequest, request);
  if (service !== '') throw new RequestError('unknownService');
  return encodeStatus(state);
}

function encodeStatus(state: ServingState): Bytes {
  return encodeMessage(HealthCheckResponse, {
    status: state.isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING,
  });
}

/** The protocol says that an unknown service may appear later, so its stream stays open. Here it never will. */
function watch(state: ServingState, request: Bytes, stream: SendStream, call: CallContext): void {
  const { service } = decodeMessage(HealthCheckRequest, request);
  if (service !== '') {
    stream.write(encodeMessage(HealthCheckResponse, { status: ServingStatus.SERVICE_UNKNOWN }));
    return;
  }
  // A client that reads slowly may miss past states, never the current one.
  let isWritable = true;
  let isBehind = false;
  const sendStatus = (): void => {
    isBehind = !isWritable;
    if (isWritable) isWritable = stream.write(encodeStatus(state));
  };
  stream.onWritable(() => {
    isWritable = true;
    if (isBehind) sendStatus();
  });
  const stop = state.onChange(sendStatus);
  call.onCancelled(stop);
  sendStatus();
}
