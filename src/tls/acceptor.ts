/**
 * TLS termination for a port. It takes raw connections and passes on those whose handshake succeeded, decrypted.
 *
 *     16 ...                     a TLS record: the handshake, then the client's certificate if one is required
 *     GET / HTTP/1.1             plain text: a plaintext response, as Go's servers do
 *     anything else              closed
 *     (not done in 10 s)         closed
 *
 * `onRejected` is called once for each rejected connection. No other connection is affected.
 */

import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls';
import { type Clock, messageOf, type Timer } from '../base/index.ts';
import type { CurrentCredentials, TlsCredentials } from './credentials.ts';
import { type AllowedNames, nameProblem } from './names.ts';

/** The time from the connection to the end of the handshake. */
export const HANDSHAKE_MS_MAX = 10_000;

export interface RejectedConnection {
  /** 'host:port' of the client; 'unknown' if it has reset the connection during the handshake. */
  readonly address: string;
  readonly error: string;
}

export type OnRejected = (rejected: RejectedConnection) => void;

export interface TlsPolicy {
  readonly credentials: TlsCredentials;
  readonly clock: Clock;
  /** Whether the client must show a certificate of one of the CAs. */
  readonly requireCertificate: boolean;
  readonly allowed: AllowedNames;
  /** A further check of a client with a good certificate: the reason to reject it, or undefined. */
  readonly objection?: ((socket: TLSSocket) => Promise<string | undefined>) | undefined;
  readonly handshakeMsMax?: number;
}

/** The type of the first record of every TLS connection: handshake. */
export const TLS_HANDSHAKE = 0x16;
const PLAIN_HTTP = /^(?:GET|HEAD|POST|PUT|DELETE|OPTIONS) /;
const PLAIN_HTTP_RESPONSE = 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n';

/** Only errors of OpenSSL have a reason. */
type TlsError = Error & { readonly reason?: string };

/** A connection during its handshake. */
interface Handshake {
  readonly socket: Socket;
  readonly address: string;
  readonly limit: Timer;
}

export class TlsAcceptor {
  readonly #policy: TlsPolicy;
  readonly #server: Server;
  readonly #accepted: (socket: TLSSocket) => void;
  readonly #onRejected: OnRejected;
  /** By connectionOf, because a decrypted socket does not refer to its raw one. */
  readonly #waiting = new Map<string, Handshake>();
  #shown: CurrentCredentials;
  #closed = false;

  /** `protocols` are ALPN names, in order of preference. */
  constructor(
    policy: TlsPolicy,
    protocols: readonly string[],
    accepted: (socket: TLSSocket) => void,
    onRejected: OnRejected,
  ) {
    this.#policy = policy;
    this.#accepted = accepted;
    this.#onRejected = onRejected;
    this.#shown = policy.credentials.current;
    this.#server = createServer({
      ...this.#contextOptions(),
      requestCert: policy.requireCertificate,
      // The check is in #secured, which can report the reason.
      rejectUnauthorized: false,
      ALPNProtocols: [...protocols],
    });
    this.#server.on('secureConnection', (socket) => {
      const connection = connectionOf(socket);
      // The certificate is foreign data, and the client may be gone by now. A client that cannot be checked is
      // rejected.
      this.#secured(connection, socket).catch((error: unknown) => {
        this.#reject(connection, `its certificate cannot be judged: ${messageOf(error)}`);
      });
    });
    this.#server.on('tlsClientError', (error: TlsError, socket) => {
      if (socket.remoteAddress !== undefined) this.#reject(connectionOf(socket), reasonOf(error));
      // A client that sends an alert and resets the connection has no address any more. Its raw socket closes next.
      else if (error.reason !== undefined) this.#onRejected({ address: 'unknown', error: reasonOf(error) });
    });
  }

  accept(socket: Socket): void {
    if (this.#closed) {
      socket.destroy();
      return;
    }
    const connection = connectionOf(socket);
    const limit = this.#policy.clock.after(this.#policy.handshakeMsMax ?? HANDSHAKE_MS_MAX, () =>
      this.#reject(connection, 'no handshake in time'),
    );
    this.#waiting.set(connection, { socket, address: addressOf(socket), limit });
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#leave(connection));
    // TLS has no half-closed connections.
    socket.allowHalfOpen = false;
    socket.once('data', (data) => {
      if (data[0] !== TLS_HANDSHAKE) {
        this.#rejectPlaintext(connection, data);
        return;
      }
      socket.pause();
      socket.unshift(data);
      this.#renew();
      this.#server.emit('connection', socket);
    });
  }

  /** Takes no more connections, and closes those whose handshake is not done. */
  close(): void {
    this.#closed = true;
    for (const { socket } of this.#waiting.values()) socket.destroy();
  }

  // ---- Private ----

  #contextOptions(): SecureContextOptions {
    // A resumed session would not be checked against the revocation list again.
    const resuming = this.#policy.requireCertificate ? constants.SSL_OP_NO_TICKET : 0;
    // A second handshake could bring another certificate, which would name the user without being checked.
    return { ...this.#shown.options, secureOptions: resuming | constants.SSL_OP_NO_RENEGOTIATION };
  }

  #renew(): void {
    const { current } = this.#policy.credentials;
    if (current === this.#shown) return;
    this.#shown = current;
    this.#server.setSecureContext(this.#contextOptions());
  }

  async #secured(connection: string, socket: TLSSocket): Promise<void> {
    socket.on('error', () => socket.destroy());
    const problem = this.#certificateProblem(socket) ?? (await this.#policy.objection?.(socket));
    if (problem !== undefined) this.#reject(connection, problem);
    else if (this.#leave(connection) === undefined) socket.destroy();
    else this.#accepted(socket);
  }

  #certificateProblem(socket: TLSSocket): string | undefined {
    if (!this.#policy.requireCertificate) return undefined;
    const certificate = socket.getPeerCertificate(true);
    // Node gives an empty object when there is no certificate.
    if (Object.keys(certificate).length === 0) return 'the client has shown no certificate';
    if (!socket.authorized) return `the certificate of the client is not good: ${String(socket.authorizationError)}`;
    return this.#policy.credentials.revocation(certificate) ?? nameProblem(certificate, this.#policy.allowed);
  }

  #rejectPlaintext(connection: string, data: Buffer): void {
    const waiting = this.#leave(connection);
    if (waiting === undefined) return;
    const { socket, address } = waiting;
    this.#onRejected({ address, error: 'plain text on a port that speaks TLS' });
    if (PLAIN_HTTP.test(data.toString('latin1', 0, 8))) socket.end(PLAIN_HTTP_RESPONSE, () => socket.destroy());
    else socket.destroy();
  }

  /** Called once for each rejected connection. */
  #reject(connection: string, error: string): void {
    const waiting = this.#leave(connection);
    if (waiting === undefined) return;
    waiting.socket.destroy();
    this.#onRejected({ address: waiting.address, error });
  }

  /** Undefined if the connection no longer waits. */
  #leave(connection: string): Handshake | undefined {
    const waiting = this.#waiting.get(connection);
    this.#waiting.delete(connection);
    waiting?.limit.cancel();
    return waiting;
  }
}

/** Both ends of the connection, which identify it among the open ones. */
function connectionOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** 'host:port' of the other end. */
export function addressOf({ remoteAddress = 'unknown', remotePort = 0 }: Socket): string {
  return remoteAddress.includes(':') ? `[${remoteAddress}]:${remotePort}` : `${remoteAddress}:${remotePort}`;
}

/** OpenSSL's messages contain line numbers of its source around the reason. */
function reasonOf(error: TlsError): string {
  const reason = error.reason ?? error.message;
  return /alert .*(certificate|unknown ca)/.test(reason)
    ? `the client does not accept this certificate: ${reason}`
    : reason;
}
