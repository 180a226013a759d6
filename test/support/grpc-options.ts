import { RealClock } from '../../src/clock/index.ts';
import { type GrpcServerOptions, unobserved } from '../../src/wire/index.ts';

/** How tests serve gRPC, but for the methods. */
export const GRPC_OPTIONS: Omit<GrpcServerOptions, 'methods'> = {
  requestBytesMax: 1000,
  streamsMax: 1000,
  keepaliveIntervalMs: 60_000,
  keepaliveTimeoutMs: 20_000,
  clientPingMinMs: 5000,
  clock: new RealClock(),
  observer: unobserved,
  onError: (_, error) => {
    throw error;
  },
};
