/**
 * TLS to a server that is known by its IP address. grpc-js sends the host of each target as the server name (SNI). TLS
 * forbids an address there: Node.js 24 warns about it, and Node.js 26 throws. These credentials send no name, and check
 * the certificate against the address.
 */

import { checkServerIdentity } from 'node:tls';
import {
  type CallCredentials,
  ChannelCredentials,
  type ChannelOptions,
  credentials,
  type experimental,
} from '@grpc/grpc-js';

type Pem = readonly [ca: Buffer | null, key: Buffer | null, cert: Buffer | null];

class NamelessCredentials extends ChannelCredentials {
  readonly #tls: ChannelCredentials;

  constructor(tls: ChannelCredentials) {
    super();
    this.#tls = tls;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  override _createSecureConnector(
    _target: experimental.GrpcUri,
    _options: ChannelOptions,
    callCredentials?: CallCredentials,
  ): experimental.SecureConnector {
    // The connector gets a connected socket. It uses the target only for the server name.
    return this.#tls._createSecureConnector({ scheme: 'dns', path: '' }, {}, callCredentials);
  }
}

/** @internal */
export function credentialsForAddress(address: string, pem: Pem, verifies: boolean): ChannelCredentials {
  return new NamelessCredentials(
    credentials.createSsl(...pem, {
      rejectUnauthorized: verifies,
      checkServerIdentity: (_host, certificate) => checkServerIdentity(address, certificate),
    }),
  );
}
