/** Reads and checks the keys that --auth-token names. */

import type { KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type Clock, messageOf } from '../../base/index.ts';
import type { JwtConfig, ServerConfig } from '../../config/index.ts';
import { JwtTokens } from '../../rpc/index.ts';
import { privateKeyIn, publicKeyIn } from '../../tls/index.ts';

/**
 * Undefined if the tokens are simple. Rejects with what is wrong with a key: once auth is on, nobody could log in to
 * turn it off.
 */
export async function jwtTokens({ auth }: ServerConfig, clock: Clock): Promise<JwtTokens | undefined> {
  if (auth.jwt === undefined) return undefined;
  const { signMethod, ttlMs } = auth.jwt;
  const [publicKey, privateKey] = await Promise.all([
    read(auth.jwt, 'pub-key', publicKeyIn),
    read(auth.jwt, 'priv-key', privateKeyIn),
  ]);
  try {
    const tokens = new JwtTokens({ clock, signMethod, publicKey, privateKey, ttlMs });
    await tokens.check();
    return tokens;
  } catch (error) {
    throw new Error(`--auth-token: the key cannot be used for ${signMethod}: ${messageOf(error)}`, { cause: error });
  }
}

/** A key in PEM form. For HS256 and its like any file is a secret, used byte by byte. */
async function read(
  config: JwtConfig,
  option: 'pub-key' | 'priv-key',
  parse: (file: Buffer) => KeyObject,
): Promise<Uint8Array | undefined> {
  const path = option === 'pub-key' ? config.publicKey : config.privateKey;
  if (path === undefined) return undefined;
  const file = await readFile(path).catch((error: unknown) => {
    throw new Error(`--auth-token: ${option} ${path} cannot be read: ${messageOf(error)}`, { cause: error });
  });
  if (config.signMethod.startsWith('HS')) return file;
  try {
    const key = parse(file);
    return Buffer.from(key.export({ type: option === 'pub-key' ? 'spki' : 'pkcs8', format: 'pem' }));
  } catch (error) {
    throw new Error(`--auth-token: ${option} ${path} ${messageOf(error)}`, { cause: error });
  }
}
