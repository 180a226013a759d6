/** An upstream without a network, whose responses a test provides. */

import { expect } from 'vitest';
import { type Bytes, type Clock, ERRORS, type ErrorCode, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { ConnectionCall, WireConnection } from '../../src/replica/upstream/connection.ts';
import { RANGE_METHOD, Upstream, WATCH_METHOD } from '../../src/replica/upstream/upstream.ts';
import type { CallListener } from '../../src/wire/index.ts';

interface Script {
  /** Not called for the read with which a connection is checked. */
  readonly range: (request: pb.RangeRequest, listener: CallListener) => void;
  readonly watch: (request: pb.WatchRequest, listener: CallListener) => void;
  /** With it the replica has a user. */
  readonly authenticate?: (listener: CallListener, connection: WireConnection) => void;
}

export function respond(listener: CallListener, message: Bytes): void {
  listener.message(message);
  listener.ended({ code: Status.ok, message: '' });
}

export function reject(listener: CallListener, code: ErrorCode): void {
  listener.ended({ code: ERRORS[code].status, message: ERRORS[code].text });
}

function scriptedConnection(script: Script): WireConnection {
  const nothing = (): void => undefined;
  let isAdmitted = false;
  const connection = {
    isOpen: true,
    close: (): void => void (connection.isOpen = false),
    call: (path: string, listener: CallListener): ConnectionCall => {
      if (!connection.isOpen) throw new Error('the connection was closed');
      const write = (request: Bytes): boolean => {
        if (path === RANGE_METHOD && !isAdmitted) {
          isAdmitted = true;
          respond(listener, pb.RangeResponse.encode({ header: { cluster_id: 1 } }).finish());
        } else if (path === RANGE_METHOD) script.range(pb.RangeRequest.decode(request), listener);
        else if (path === WATCH_METHOD) script.watch(pb.WatchRequest.decode(request), listener);
        else if (path.endsWith('/Authenticate')) script.authenticate?.(listener, connection);
        else reject(listener, 'permissionDenied');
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
    credentials: script.authenticate && { name: 'replica', password: 'secret' },
    showsCertificate: false,
    onProblem: ({ reason }) => expect.fail(reason),
  });
}
