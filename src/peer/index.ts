/**
 * The transport between members. Start at transport.ts, the interface. peer-link.ts carries Raft messages,
 * snapshot-upload.ts and incoming-snapshot.ts carry snapshots, and grpc-transport.ts carries requests.
 */

export * from './channel.ts';
export * from './grpc-transport.ts';
export { helloTo } from './hello.ts';
export * from './interruption.ts';
export * from './limits.ts';
export * from './log-throttle.ts';
export * from './peer-service.ts';
export { fetchState } from './state-transfer.ts';
export * from './transport.ts';
