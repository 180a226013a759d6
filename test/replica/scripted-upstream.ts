/** An upstream without a network, whose answers a test gives. */

import { expect } from 'vitest';
import { type Bytes, type Clock, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { ConnectionCall, WireConnection } from '../../src/replica/upstream/link.ts';
import { RANGE_METHOD, Upstream, WATCH_METHOD } from '../../src/replica/upstream/upstream.ts';
import type { CallListener } from '../../src/wire/index.ts';

interface Script {
  readonly range: (request: pb.RangeRequest, listener: CallListener) => void;
  readonly watch: (request: pb.WatchRequest, listener: CallListener) => void;
  /** With it the replica has a user. */
  readonly signIn?: (listener: CallListener, connection: WireConnection) => void;
}

export function answer(listener: CallListener, message: Bytes): void {
  listener.message(message);
  listener.ended({ code: Status.ok, message: '' });
}

function scriptedConnection(script: Script): WireConnection {
  const nothing = (): void => undefined;
  const connection = {
    isOpen: true,
    close: (): void => void (connection.isOpen = false),
    call: (path: string, listener: CallListener): ConnectionCall => {
      if (!connection.isOpen) throw new Error('the connection was closed');
      const write = (request: Bytes): boolean => {
        if (path === RANGE_METHOD) script.range(pb.RangeRequest.decode(request), listener);
        else if (path === WATCH_METHOD) script.watch(pb.WatchRequest.decode(request), listener);
        else if (path.endsWith('/Authenticate')) script.signIn?.(listener, connection);
        else answer(listener, pb.StatusResponse.encode({ header: { cluster_id: 1 }, leader: 1 }).finish());
        return true;
      };
      return { write, end: nothing, cancel: nothing, pause: nothing, resume: nothing };
    },
  };
  return connection;
}

export function scriptedUpstream(clock: Clock, script: Script): Upstream {
  return new Upstream({
    endpoints: ['upstream'],
    open: (_, { onOpen }) => {
      queueMicrotask(onOpen);
      return scriptedConnection(script);
    },
    clock,
    credentials: script.signIn && { name: 'replica', password: 'secret' },
    showsCertificate: false,
    onProblem: ({ reason }) => expect.fail(reason),
  });
}
