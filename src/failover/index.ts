/**
 * How a caller of a cluster chooses an endpoint, notices that it is bad, and moves on. The TypeScript client and the
 * replica share it; each brings its own kind of connection. Start at balancer.ts.
 */

export { Balancer } from './balancer.ts';
export * from './failure.ts';
export { HEALTH_METHOD, type ProbeDone } from './health-probe.ts';
export type { Route } from './route.ts';
export { type LoginResult, NO_TOKEN, TokenCache } from './token-cache.ts';
