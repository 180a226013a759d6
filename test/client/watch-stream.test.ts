import { expect, test } from 'vitest';
import { WHOLE_STORE } from '../../src/client/kv/keyspace.ts';
import type { StreamListeners } from '../../src/client/transport/connection.ts';
import type { Transport } from '../../src/client/transport/transport.ts';
import { WatchStream } from '../../src/client/watch/watch-stream.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { signal } from '../support/signal.ts';

test('a watch that begins after a token was rejected waits for the next stream', async () => {
  const opened: StreamListeners[] = [];
  const again = signal();
  let open = 0;
  const transport = {
    hasCredentials: true,
    invalidateToken: () => undefined,
    duplex: (_method: string, listeners: StreamListeners) => {
      open++;
      if (opened.push(listeners) > 1) again.resolve();
      return { endpoint: 'a', send: () => undefined, cancel: () => open--, pause: () => undefined };
    },
  } as unknown as Transport;
  const stream = new WatchStream({ transport, space: WHOLE_STORE, resumes: true, onClose: () => undefined });
  stream.watch('a');
  const rejection = { created: true, canceled: true, cancel_reason: 'etcdserver: invalid auth token' };
  opened[0]?.onMessage(pb.WatchResponse.encode(rejection).finish());
  stream.watch('b');
  expect(opened).toHaveLength(1);
  await again.promise;
  expect(open).toBe(1);
  stream.close();
  expect(open).toBe(0);
});

test('a watch with a wrong signal leaves nothing on its stream', () => {
  let sent = 0;
  const transport = { duplex: () => ({ send: () => sent++ }) } as unknown as Transport;
  const stream = new WatchStream({ transport, space: WHOLE_STORE, resumes: true, onClose: () => undefined });
  expect(() => stream.watch('a', { signal: new AbortController() as never })).toThrow(TypeError);
  stream.watch('b');
  expect(sent).toBe(1);
});
