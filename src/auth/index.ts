/** Users, roles and permissions. Start at auth-store.ts. */

export * from './auth-records.ts';
export * from './auth-store.ts';
export * from './permission.ts';
export * from './request.ts';
