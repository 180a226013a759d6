/**
 * Leases. Start at leases.ts, which has those that exist; lessor.ts decides when they end. Both keep their data outside
 * of V8's heap (lease-rows.ts, leased-keys.ts).
 */

export * from './deadline-heap.ts';
export * from './leases.ts';
export * from './lessor.ts';
export * from './limits.ts';
