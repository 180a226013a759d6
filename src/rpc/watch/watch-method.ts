/** Watch.Watch for the table of services. */

import { Scheduler } from '../../scheduler/index.ts';
import type { Method } from '../../wire/index.ts';
import { Delivery } from './delivery.ts';
import { ResponseEncoder } from './response-encoder.ts';
import { SendLoops } from './send-loops.ts';
import { ServerWatchStream } from './server-watch-stream.ts';
import { PermissionReview, type WatchService, type WatchServiceOptions } from './watch-service.ts';

/** A fragment may be larger than the largest request by this. */
const FRAGMENT_OVERHEAD_BYTES: number = 512 * 1024;

export function watchMethod(options: WatchServiceOptions): Method {
  const scheduler = new Scheduler(options.clock);
  const encoder = new ResponseEncoder(options.header);
  const sendLoops = new SendLoops(options.clock, (kind, seconds, messages, events, latencyMs) => {
    if (events > 0) options.watchable.latencies.add(latencyMs, messages);
    options.observe(kind, seconds, messages, events, latencyMs);
  });
  const delivery = new Delivery(encoder, sendLoops.scheduler, options.requestBytesMax + FRAGMENT_OVERHEAD_BYTES);
  const service: WatchService = {
    options,
    encoder,
    delivery,
    scheduler,
    sendLoops,
    review: new PermissionReview(scheduler),
  };
  options.watchable.sendQueue = sendLoops;
  options.access.onChanged?.(() => service.review.changed());
  return { kind: 'duplex', handler: (stream, call) => new ServerWatchStream(service, stream, call).serve() };
}
