/**
 * Servers for gRPC and plain HTTP. Start at port.ts, the interface for services. `native` and `grpc-js` implement it,
 * `http` has the plain requests, and client-port.ts puts them behind one port.
 */

export * from './call-status.ts';
export * from './client-port.ts';
export * from './held-bytes.ts';
export * from './held-stream.ts';
export * from './http/access.ts';
export * from './http/exchange.ts';
export * from './http/route.ts';
export * from './http/server.ts';
export * from './interceptor.ts';
export * from './listen.ts';
export * from './message-pump.ts';
export type { CallListener, ClientCall } from './native/client-call.ts';
export * from './native/client-connection.ts';
export * from './native/server.ts';
export * from './port.ts';
export * from './port-mux.ts';
export * from './server.ts';
