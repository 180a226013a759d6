/** An upstream without a network, whose answers a test gives. */

import { expect } from 'vitest';
import { type Bytes, type Clock, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Connection } from '../../src/replica/link.ts';
import { RANGE_METHOD, Upstream, WATCH_METHOD } from '../../src/replica/upstream.ts';
import type { CallListener } from '../../src/wire/index.ts';

interface Script {
  readonly range: (request: pb.RangeRequest, listener: CallListener) => void;
  readonly watch: (request: pb.WatchRequest, listener: CallListener) => void;
}

export function answer(listener: CallListener, message: Bytes): void {
  listener.message(message);
  listener.ended({ code: Status.ok, message: '' });
}

export function scriptedUpstream(clock: Clock, script: Script): Upstream {
  const nothing = (): void => undefined;
  const connection: Connection = {
    isOpen: true,
    close: nothing,
    call: (path, listener) => ({
      write: (request: Bytes) => {
        if (path === RANGE_METHOD) script.range(pb.RangeRequest.decode(request), listener);
        else if (path === WATCH_METHOD) script.watch(pb.WatchRequest.decode(request), listener);
        else answer(listener, pb.StatusResponse.encode({ header: { cluster_id: 1 }, leader: 1 }).finish());
        return true;
      },
      end: nothing,
      cancel: nothing,
      pause: nothing,
      resume: nothing,
    }),
  };
  return new Upstream({
    endpoints: ['upstream'],
    open: (_, { onOpen }) => {
      queueMicrotask(onOpen);
      return connection;
    },
    clock,
    showsCertificate: false,
    onProblem: ({ reason }) => expect.fail(reason),
  });
}
