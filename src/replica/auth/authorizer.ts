/**
 * Checks a caller's permissions before the replica serves from its copy. While auth is disabled at the upstream, there
 * is nothing to check.
 */

import { type Bytes, EMPTY_BYTES, type KeyRange, RequestError, rangeOf, Status } from '../../base/index.ts';
import { decodeWatchRequest } from '../../codec/index.ts';
import type { WatchAccess, WatchPermissions } from '../../rpc/index.ts';
import { type CallContext, type DuplexHandler, HeldStream } from '../../wire/index.ts';
import type { Upstream } from '../upstream/upstream.ts';
import type { CallerPermissions } from './caller-permissions.ts';
import type { UpstreamPermissions } from './permissions.ts';
import { ROLE_LIST } from './user-review.ts';

export class ReplicaAuthorizer implements WatchAccess {
  readonly #permissions: UpstreamPermissions;
  readonly #upstream: Pick<Upstream, 'identity' | 'callAs'>;

  constructor(permissions: UpstreamPermissions, upstream: Pick<Upstream, 'identity' | 'callAs'>) {
    this.#permissions = permissions;
    this.#upstream = upstream;
  }

  /** Rejects with a RequestError unless the caller may read all ranges, or with a CallError if that is unknown. */
  checkRead(ranges: readonly KeyRange[], call: CallContext): Promise<void> | undefined {
    return this.#permissions.enabled ? this.#checkRead(ranges, call) : undefined;
  }

  /** Rejects with a CallError unless the caller is an administrator. Only those may list all roles. */
  checkAdmin(call: CallContext): Promise<unknown> | undefined {
    if (!this.#permissions.enabled) return undefined;
    return this.#upstream.callAs(this.#upstream.identity.metadataOf(call), ROLE_LIST, EMPTY_BYTES);
  }

  /**
   * Guards Watch.Watch. A new watcher waits until its permission is known (see permissionsOf). The stream ends when its
   * caller loses a permission.
   */
  guardWatch(handler: DuplexHandler): DuplexHandler {
    return (stream, call) => {
      if (!this.#permissions.enabled) return handler(stream, call);
      const caller = this.#callerOf(call);
      const remove = caller.addStream((message) => {
        remove();
        // Unavailable makes clients open a new stream.
        stream.end({ code: Status.unavailable, message });
      });
      call.onCancelled(remove);
      const before = (message: Bytes): Promise<void> | undefined => learnWatch(caller, message);
      return handler(new HeldStream(stream, { before, ended: remove }), call);
    };
  }

  permissionsOf(call: CallContext): WatchPermissions {
    return {
      allowsAll: true,
      reasonToCancel: () => undefined,
      rejectionOfCreate: (range) =>
        this.#permissions.enabled
          ? this.#upstream.identity.rejectionFor(call, this.#callerOf(call).rejectionOfWatch(range))
          : undefined,
    };
  }

  /** Whether the caller is known to have the permission, with a token that is still valid. */
  mayWatch(call: CallContext, range: KeyRange): boolean {
    return !this.#permissions.enabled || this.#callerOf(call).rejection(range) === undefined;
  }

  async #checkRead(ranges: readonly KeyRange[], call: CallContext): Promise<void> {
    const caller = this.#callerOf(call);
    await Promise.all(ranges.flatMap((range) => caller.learn(range) ?? []));
    for (const range of ranges) {
      const rejection = this.#upstream.identity.rejectionFor(call, caller.rejection(range));
      if (rejection !== undefined) throw new RequestError(rejection);
    }
  }

  #callerOf(call: CallContext): CallerPermissions {
    return this.#permissions.caller(this.#upstream.identity.tokenOf(call), call.metadata);
  }
}

function learnWatch(caller: CallerPermissions, message: Bytes): Promise<void> | undefined {
  const request = decodeWatchRequest(message);
  // An empty key stands for the smallest one, as in the watch service.
  return request.kind === 'create' ? caller.learn(rangeOf(request.key || '\0', request.rangeEnd)) : undefined;
}
