/**
 * Identifies a caller to the upstream: the replica forwards the caller's token. The upstream cannot see a certificate
 * that was shown to the replica, so a caller without a token has no user.
 *
 * If the replica itself shows a certificate upstream, a call without a token would get the replica's rights. So the
 * replica adds an invalid token. The rejection that follows is translated to "user name is empty", which is the cause.
 */

import { ERRORS, type ErrorCode } from '../../base/index.ts';
import { GUARD_TABLE } from '../../rpc/index.ts';
import type { CallContext, CallMetadata, CallStatus } from '../../wire/index.ts';

const NO_METADATA: CallMetadata = new Map();
const NOBODYS_TOKEN: CallMetadata = new Map([['token', 'nobody']]);

export class Identity {
  /** The metadata that is sent for callers without a token. */
  readonly nobody: CallMetadata;
  readonly #showsCertificate: boolean;

  constructor(showsCertificate: boolean) {
    this.#showsCertificate = showsCertificate;
    this.nobody = showsCertificate ? NOBODYS_TOKEN : NO_METADATA;
  }

  /** Returns '' if the caller shows no token. */
  tokenOf({ metadata }: CallContext): string {
    return metadata.get('token') ?? metadata.get('authorization') ?? '';
  }

  metadataOf(call: CallContext): CallMetadata {
    const { metadata } = call;
    // Signing in needs no token, and etcd 3.4 rejects an invalid one even there.
    if (!this.#showsCertificate || this.tokenOf(call) !== '' || GUARD_TABLE.get(call.method) === 'open')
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

function statusOf(code: ErrorCode): CallStatus {
  const { status, text } = ERRORS[code];
  return { code: status, message: text };
}
