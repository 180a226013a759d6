/**
 * Checks the caller's permissions before the replica answers from its copy. While auth is off at the upstream, there is
 * nothing to check.
 */

import { type Bytes, EMPTY_BYTES, ERRORS, type KeyRange, RequestError, rangeOf } from '../../base/index.ts';
import { decodeRange, decodeTxn, decodeWatchRequest } from '../../codec/index.ts';
import type { Operation } from '../../mvcc/index.ts';
import type { Permit } from '../../rpc/index.ts';
import { type CallContext, CallError, type CallStatus, HeldStream, type Method } from '../../wire/index.ts';
import { isAway } from '../upstream/link.ts';
import type { Upstream } from '../upstream/upstream.ts';
import type { Identity } from './identity.ts';
import type { CallerPermissions, UpstreamPermissions } from './permissions.ts';

const ROLE_LIST = '/etcdserverpb.Auth/RoleList';

/** Ends the watch streams of a caller who has lost a permission. It makes clients open new ones. */
const CHANGED: CallStatus = { code: ERRORS.leaderChanged.status, message: 'the permissions of this user have changed' };

export class ReplicaAuthorizer {
  readonly #rights: UpstreamPermissions;
  readonly #upstream: Upstream;
  readonly #identity: Identity;

  constructor(rights: UpstreamPermissions, upstream: Upstream) {
    this.#rights = rights;
    this.#upstream = upstream;
    this.#identity = upstream.identity;
  }

  /**
   * Rejects with a RequestError if the caller may not read all ranges, or with a CallError if that cannot be found out.
   */
  async checkReading(ranges: readonly KeyRange[], call: CallContext): Promise<void> {
    if (!this.#rights.isOn) return;
    const caller = this.#callerOf(call);
    await Promise.all(ranges.flatMap((range) => caller.learn(range) ?? []));
    for (const range of ranges) {
      const rejection = this.#identity.rejectionFor(call, caller.rejection(range));
      if (rejection !== undefined) throw new RequestError(rejection);
    }
  }

  /** Rejects with a CallError if the caller is no administrator. Only administrators may list all roles upstream. */
  async checkAdministrator(call: CallContext): Promise<void> {
    if (this.#rights.isOn) await this.#upstream.askAs(this.#identity.metadataOf(call), ROLE_LIST, EMPTY_BYTES);
  }

  /** Guards a method that reads the ranges in its request. */
  reading(method: Method, rangesOf: (request: Bytes) => readonly KeyRange[]): Method {
    const check = (request: Bytes, call: CallContext): Promise<void> => this.checkReading(rangesOf(request), call);
    switch (method.kind) {
      case 'unary': {
        const { handler } = method;
        return {
          kind: 'unary',
          handler: (request, call) =>
            this.#rights.isOn ? check(request, call).then(() => handler(request, call)) : handler(request, call),
        };
      }
      case 'serverStream': {
        const { handler } = method;
        return {
          kind: 'serverStream',
          async handler(request, stream, call) {
            await check(request, call);
            await handler(request, stream, call);
          },
        };
      }
      case 'duplex':
        return method;
      default:
        return method satisfies never;
    }
  }

  /** Guards a method for administrators. */
  administering(method: Method): Method {
    if (method.kind !== 'unary') return method;
    const { handler } = method;
    return {
      kind: 'unary',
      handler: async (request, call) => {
        await this.checkAdministrator(call);
        return await handler(request, call);
      },
    };
  }

  /**
   * Guards Maintenance.Status: callers get it who would get the upstream's own. While the upstream cannot be asked,
   * everybody gets it, because it says that the replica is behind.
   */
  describing(method: Method, isCurrent: () => boolean): Method {
    if (method.kind !== 'unary') return method;
    const { handler } = method;
    return {
      kind: 'unary',
      handler: async (request, call) => {
        if (this.#rights.isOn && isCurrent()) await this.#askFirst(request, call);
        return await handler(request, call);
      },
    };
  }

  /**
   * Guards Watch.Watch. A new watcher waits until its permissions are known (see permitOf). The stream ends when its
   * caller loses a permission.
   */
  watching(method: Method): Method {
    if (method.kind !== 'duplex') return method;
    const { handler } = method;
    return {
      kind: 'duplex',
      handler: (stream, call) => {
        if (!this.#rights.isOn) return handler(stream, call);
        const caller = this.#callerOf(call);
        const release = caller.hold(() => {
          release();
          stream.end(CHANGED);
        });
        call.onCancelled(release);
        const before = (message: Bytes): Promise<void> | undefined => learnWatch(caller, message);
        return handler(new HeldStream(stream, { before, ended: release }), call);
      },
    };
  }

  /** Tells the watch service which ranges a caller may read. */
  readonly permitOf = (call: CallContext): Permit => ({
    allowsAll: true,
    reasonToCancel: () => undefined,
    rejectionOfCreate: (range) =>
      this.#rights.isOn ? this.#identity.rejectionFor(call, this.#callerOf(call).rejectionOfWatch(range)) : undefined,
  });

  /** Rejects with the upstream's rejection. */
  async #askFirst(request: Bytes, call: CallContext): Promise<void> {
    try {
      await this.#upstream.askAs(this.#identity.metadataOf(call), call.method, request);
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (!isAway(error)) throw new CallError(this.#identity.statusFor(call, error.status));
    }
  }

  #callerOf(call: CallContext): CallerPermissions {
    return this.#rights.caller(this.#identity.tokenOf(call), call.metadata);
  }
}

function learnWatch(caller: CallerPermissions, message: Bytes): Promise<void> | undefined {
  const request = decodeWatchRequest(message);
  // An empty key stands for the smallest one, as in the watch service.
  return request.kind === 'create' ? caller.learn(rangeOf(request.key || '\0', request.rangeEnd)) : undefined;
}

export function rangeIn(request: Bytes): readonly KeyRange[] {
  return [decodeRange(request).range];
}

/** Returns all ranges that a transaction may read, whichever branch runs. */
export function rangesInTxn(request: Bytes): readonly KeyRange[] {
  return rangesOf(decodeTxn(request));
}

function rangesOf(operation: Operation): KeyRange[] {
  if (operation.kind === 'range') return [operation.range];
  if (operation.kind !== 'txn') return [];
  const { compare, success, failure } = operation;
  return [...compare.map(({ range }) => range), ...[...success, ...failure].flatMap(rangesOf)];
}
