/** Watch.Watch for the table of services. */

import type { Method } from '../../wire/index.ts';
import { SharedTurn } from '../shared-turn.ts';
import { PermissionReview } from './permission-review.ts';
import { ResponseEncoder } from './response-encoder.ts';
import { SendTurn } from './send-turn.ts';
import { ServerWatchStream } from './server-watch-stream.ts';
import type { WatchOptions, WatchService } from './watch-service.ts';

/** A fragment may be larger than the largest request by this. */
const FRAGMENT_OVERHEAD_BYTES: number = 512 * 1024;

export function watchMethod(options: WatchOptions): Method {
  const turn = new SharedTurn(options.clock);
  const service: WatchService = {
    options,
    encoder: new ResponseEncoder(options.header, options.requestBytesMax + FRAGMENT_OVERHEAD_BYTES),
    turn,
    sendTurn: new SendTurn(options.clock, (kind, seconds, messages, events, delayMs) => {
      if (events > 0) options.watchable.delays.add(delayMs, messages);
      options.observe(kind, seconds, messages, events, delayMs);
    }),
    review: new PermissionReview(turn),
  };
  options.watchable.sendTurns = service.sendTurn;
  options.access.onChanged?.(() => service.review.changed());
  return { kind: 'duplex', handler: (stream, call) => new ServerWatchStream(service, stream, call).serve() };
}
