/**
 * Identifies a caller to the upstream: the replica forwards the caller's token. The upstream cannot see a certificate
 * that was shown to the replica, so a caller without a token has no user.
 *
 * If the replica itself shows a certificate upstream, a call without a token would get the replica's permissions. So
 * the replica adds an invalid placeholder token. While auth is off, the upstream ignores it. While auth is on, it
 * rejects the call, and the replica translates that to "user name is empty", which is the cause.
 *
 * etcd up to 3.4.27 and 3.5.9 rejects the placeholder even while auth is off. It gets the header of etcd's own JSON
 * gateway instead, which makes it ignore the certificate. Other servers must not get that header: etcd logs a warning
 * for each such call, and a server that does not know the header would grant the replica's permissions.
 */

import { type Clock, EMPTY_BYTES, ERRORS, type ErrorCode } from '../../base/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';
import { METHOD_TABLE } from '../../rpc/index.ts';
import { type CallContext, CallError, type CallMetadata, type CallStatus } from '../../wire/index.ts';
import {
  callUnary,
  decodeResponse,
  isUnavailable,
  NO_METADATA,
  STATUS_METHOD,
  type UpstreamConnection,
} from '../upstream/connection.ts';

const PLACEHOLDER = 'nobody';
const STATUS_MS_MAX = 3000;
/** The last patch release that rejects the placeholder, by minor version. */
const LAST_REJECTING: Readonly<Record<string, number>> = { '3.4': 27, '3.5': 9 };

const PLACEHOLDER_METADATA: CallMetadata = new Map([['token', PLACEHOLDER]]);

export class CallerIdentity {
  /** The metadata that is sent for callers without a token. */
  readonly nobody: CallMetadata;
  readonly #showsCertificate: boolean;

  constructor(showsCertificate: boolean) {
    this.#showsCertificate = showsCertificate;
    this.nobody = showsCertificate ? PLACEHOLDER_METADATA : NO_METADATA;
  }

  /** Returns '' if the caller shows no token. */
  tokenOf({ metadata }: CallContext): string {
    return metadata.get('token') ?? metadata.get('authorization') ?? '';
  }

  metadataOf(call: CallContext): CallMetadata {
    const { metadata } = call;
    // Authenticate needs no token, and etcd 3.4 rejects an invalid one even there.
    if (!this.#showsCertificate || this.tokenOf(call) !== '' || METHOD_TABLE.get(call.method)?.rule === 'open')
      return metadata;
    return metadata.size === 0 ? this.nobody : new Map([...metadata, ...this.nobody]);
  }

  /** Translates the rejection of the invalid token; returns any other status unchanged. */
  statusFor(call: CallContext, status: CallStatus): CallStatus {
    const isOurs = this.#showsCertificate && status.message === ERRORS.invalidAuthToken.text;
    return isOurs && this.tokenOf(call) === '' ? statusOf('userEmpty') : status;
  }

  /** Does the same with an error code. */
  rejectionFor(call: CallContext, rejection: ErrorCode | undefined): ErrorCode | undefined {
    const isOurs = this.#showsCertificate && rejection === 'invalidAuthToken';
    return isOurs && this.tokenOf(call) === '' ? 'userEmpty' : rejection;
  }
}

/** Whether the member is an etcd that rejects the placeholder while auth is off. Rejects if it does not respond. */
export async function rejectsPlaceholder(connection: UpstreamConnection, clock: Clock): Promise<boolean> {
  try {
    const options = { clock, timeoutMs: STATUS_MS_MAX, metadata: NO_METADATA };
    const { version } = decodeResponse(
      etcdserverpb.StatusResponse,
      await callUnary(connection, STATUS_METHOD, EMPTY_BYTES, options),
    );
    const [, minor = '', patch] = /^(\d+\.\d+)\.(\d+)/.exec(version) ?? [];
    return Number(patch) <= (LAST_REJECTING[minor] ?? -1);
  } catch (error) {
    // Only later versions want a permission for Status.
    if (error instanceof CallError && !isUnavailable(error)) return false;
    throw error;
  }
}

/** The metadata for such an etcd. */
export function withoutPlaceholder(metadata: CallMetadata): CallMetadata {
  if (metadata.get('token') !== PLACEHOLDER) return metadata;
  const replaced = new Map(metadata).set('grpcgateway-accept', '*/*');
  replaced.delete('token');
  return replaced;
}

function statusOf(code: ErrorCode): CallStatus {
  const { status, text } = ERRORS[code];
  return { code: status, message: text };
}
