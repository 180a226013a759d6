/**
 * JSON web tokens (RFC 7519). A token states its user, when it expires, and the revision of the auth store. It is
 * signed with the private key; a member with only the public key can verify tokens.
 *
 *     { "username": "alice", "revision": 12, "exp": 1764000000 }
 *
 * Only the configured algorithm is accepted. So nobody can choose `none`, or have a public key taken for a shared
 * secret.
 */

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import type { JWTPayload } from 'jose';
import type { Clock } from '../../base/index.ts';

export interface JwtClaims {
  readonly username: string;
  readonly authRevision: number;
  /** Wall clock. */
  readonly expiresMs: number;
}

export interface JwtOptions {
  readonly clock: Clock;
  /** 'RS256', 'ES384', 'EdDSA'... */
  readonly signMethod: string;
  /** PEM; for HS the secret itself. */
  readonly publicKey: Uint8Array | undefined;
  readonly privateKey: Uint8Array | undefined;
  readonly ttlMs: number;
}

/** Valid tokens are shorter. */
const TOKEN_CHARACTERS_MAX = 8192;

export class JwtTokens {
  /** Loaded only if needed: it would take a tenth of a member's start. */
  readonly #jose = import('jose');
  readonly #clock: Clock;
  readonly #signMethod: string;
  readonly #ttlMs: number;
  readonly #signingKey: KeyObject | undefined;
  readonly #verifyingKey: KeyObject;

  /** Throws if a key is invalid or does not fit the sign method. */
  constructor({ clock, signMethod, publicKey, privateKey, ttlMs }: JwtOptions) {
    this.#clock = clock;
    this.#signMethod = signMethod;
    this.#ttlMs = ttlMs;
    if (signMethod.startsWith('HS')) {
      const secret = privateKey ?? publicKey;
      if (secret === undefined || secret.length === 0) throw new Error('a shared secret is needed');
      this.#signingKey = createSecretKey(secret);
      this.#verifyingKey = this.#signingKey;
      return;
    }
    this.#signingKey = privateKey === undefined ? undefined : createPrivateKey(Buffer.from(privateKey));
    const verifying = publicKey ?? privateKey;
    if (verifying === undefined) throw new Error('a key is needed');
    this.#verifyingKey = createPublicKey(Buffer.from(verifying));
    const kind = this.#verifyingKey.asymmetricKeyType ?? 'none';
    if (!KEY_KINDS[signMethod.slice(0, 2)]?.includes(kind))
      throw new Error(`a key of kind ${kind} is not for ${signMethod}`);
    const { modulusLength = RSA_BITS_MIN, namedCurve } = this.#verifyingKey.asymmetricKeyDetails ?? {};
    if (modulusLength < RSA_BITS_MIN) throw new Error(`it has ${modulusLength} bits, and needs ${RSA_BITS_MIN}`);
    const curve = CURVES[signMethod];
    if (namedCurve !== curve) throw new Error(`its curve is ${namedCurve}, and must be ${curve}`);
  }

  get canSign(): boolean {
    return this.#signingKey !== undefined;
  }

  /**
   * Rejects if nobody could use tokens with these keys: one is too short, or of another curve than the sign method's,
   * or the two keys do not match.
   */
  async check(): Promise<void> {
    const isChecked = await this.verify(this.canSign ? await this.sign('root', 0) : this.#forged());
    if (this.canSign && isChecked === undefined) throw new Error('the public key is not that of the private key');
  }

  /** A token with a wrong signature. Verifying it makes the library check the key. */
  #forged(): string {
    const header = Buffer.from(JSON.stringify({ alg: this.#signMethod })).toString('base64url');
    return `${header}.e30.AAAA`;
  }

  /** Rejects if there is no key to sign with. */
  async sign(username: string, authRevision: number): Promise<string> {
    if (this.#signingKey === undefined) throw new Error('tokens can only be checked here: there is no private key');
    const { SignJWT } = await this.#jose;
    const expires = Math.floor((this.#clock.wall() + this.#ttlMs) / 1000);
    return await new SignJWT({ username, revision: authRevision, exp: expires })
      .setProtectedHeader({ alg: this.#signMethod, typ: 'JWT' })
      .sign(this.#signingKey);
  }

  /** The token's claims; undefined if it is forged, expired, signed with another algorithm, or no JWT. */
  async verify(token: string): Promise<JwtClaims | undefined> {
    if (token.length > TOKEN_CHARACTERS_MAX) return undefined;
    const { errors, jwtVerify } = await this.#jose;
    try {
      const options = { algorithms: [this.#signMethod], currentDate: new Date(this.#clock.wall()) };
      const { payload } = await jwtVerify(token, this.#verifyingKey, options);
      return claimsOf(payload);
    } catch (error) {
      if (error instanceof errors.JOSEError) return undefined;
      throw error;
    }
  }
}

/** Shorter keys are rejected by the library, as RFC 7518 wants it. */
const RSA_BITS_MIN = 2048;

const CURVES: Readonly<Record<string, string>> = { ES256: 'prime256v1', ES384: 'secp384r1', ES512: 'secp521r1' };

const KEY_KINDS: Readonly<Record<string, readonly string[]>> = {
  RS: ['rsa'],
  PS: ['rsa', 'rsa-pss'],
  ES: ['ec'],
  Ed: ['ed25519', 'ed448'],
};

/** Tokens without an expiry are rejected: this server never makes any. */
function claimsOf({ username, revision, exp }: JWTPayload): JwtClaims | undefined {
  if (typeof username !== 'string' || username === '' || exp === undefined) return undefined;
  if (typeof revision !== 'number' || !Number.isSafeInteger(revision) || revision < 0) return undefined;
  return { username, authRevision: revision, expiresMs: exp * 1000 };
}
