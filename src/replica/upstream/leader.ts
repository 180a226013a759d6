/**
 * Who leads the upstream. Only Maintenance.Status says so, and some releases of etcd allow that call to root alone. So
 * nothing depends on it but what the replica reports.
 */

import { type Bytes, EMPTY_BYTES } from '../../base/index.ts';
import { uint64Of } from '../../codec/index.ts';
import { etcdserverpb as pb } from '../../gen/etcd.js';
import { type CallContext, CallError } from '../../wire/index.ts';
import { decodeResponse, STATUS_METHOD } from './connection.ts';
import type { Upstream } from './upstream.ts';

/** Clients wait 5 s for a replica's Status, and need it most when the upstream hangs. */
const STATUS_MS_MAX = 2000;

export class UpstreamLeader {
  /** 0n if unknown. */
  id = 0n;
  readonly #upstream: Upstream;

  constructor(upstream: Upstream) {
    this.#upstream = upstream;
  }

  /** Updates it as the replica's own user. If that fails, the leader is unknown. */
  async refresh(): Promise<void> {
    try {
      this.#read(await this.#upstream.call(STATUS_METHOD, EMPTY_BYTES));
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      this.id = 0n;
    }
  }

  /** Updates it in a caller's name. Rejects with a CallError. */
  async refreshAs(call: CallContext): Promise<void> {
    const metadata = this.#upstream.identity.metadataOf(call);
    this.#read(await this.#upstream.callAs(metadata, STATUS_METHOD, EMPTY_BYTES, STATUS_MS_MAX));
  }

  #read(status: Bytes): void {
    this.id = uint64Of(decodeResponse(pb.StatusResponse, status).leader);
  }
}
