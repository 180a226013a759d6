/** Certificates. Start at credentials.ts for what they are, at acceptor.ts for the connections. */

export * from './acceptor.ts';
export * from './credential-files.ts';
export * from './credentials.ts';
export * from './names.ts';
export { privateKeyIn, publicKeyIn } from './pem.ts';
export * from './self-signed.ts';
