/**
 * Checks whether the author of a request has the permission for every key that it touches: in every operation of every
 * branch, nested ones included, whichever branch is taken later. Every member checks when it applies the entry; for
 * reads, the member that reads does.
 *
 *     put k                      write k
 *     put k, prev_kv             write k, read k
 *     put k, lease L             write k, and every key of L: the holder of a lease can let all of them expire
 *     delete [a, f), prev_kv     write [a, f), read [a, f)
 *     txn                        read what is compared; what each operation needs
 *     revoke lease L             write every key of L
 */

import { type Author, type AuthStore, type Caller, isAuthRequest } from '../auth/index.ts';
import { unreachable } from '../base/index.ts';
import { Leases } from '../lease/index.ts';
import type { Operation, PutOperation, TxnOperation } from '../mvcc/index.ts';
import type { MachineRequest } from './request.ts';

/** The keys of a lease; none if there is no such lease. */
export type KeysOfLeases = Pick<Leases, 'keysOf'>;

/** Throws RequestError userEmpty, oldAuthRevision, permissionDenied or userNotFound. */
export function checkRequest(auth: AuthStore, author: Author, request: MachineRequest, leased: KeysOfLeases): void {
  if (author === 'member' || !auth.enabled) return;
  if (isAuthRequest(request)) {
    // An authentication identifies the user by itself. Its password was compared at one revision, and the store may
    // have changed since.
    return request.kind === 'authenticate' ? auth.checkUnmoved(author) : auth.checkAdmin(author);
  }
  switch (request.kind) {
    case 'put':
    case 'deleteRange':
    case 'txn':
      return new OperationCheck(auth, author, leased).check(request);
    case 'leaseGrant':
      return auth.checkUser(author);
    case 'leaseRevoke':
      auth.checkUser(author);
      return auth.checkKeys(author, 'write', leased.keysOf(request.id));
    case 'alarm':
      return request.action === 'get' ? auth.checkUser(author) : auth.checkAdmin(author);
    case 'compaction':
      return auth.checkAdmin(author);
    case 'leaseCheckpoint':
    case 'configuration':
    case 'memberAttributes':
    case 'memberUpdate':
      // Members propose these themselves. The client requests that cause them are checked before.
      return undefined;
    default:
      return unreachable(request);
  }
}

/** The same for a transaction that only reads. */
export function checkTxnRead(auth: AuthStore, caller: Caller, txn: TxnOperation): void {
  if (auth.enabled) new OperationCheck(auth, caller, NO_LEASES).check(txn);
}

const NO_LEASES: KeysOfLeases = new Leases();

class OperationCheck {
  readonly #auth: AuthStore;
  readonly #caller: Caller;
  readonly #leased: KeysOfLeases;

  constructor(auth: AuthStore, caller: Caller, leased: KeysOfLeases) {
    this.#auth = auth;
    this.#caller = caller;
    this.#leased = leased;
  }

  check(operation: Operation): void {
    switch (operation.kind) {
      case 'range':
        return this.#auth.check(this.#caller, 'read', operation.range);
      case 'put':
        return this.#put(operation);
      case 'deleteRange':
        this.#auth.check(this.#caller, 'write', operation.range);
        if (operation.prevKv) this.#auth.check(this.#caller, 'read', operation.range);
        return undefined;
      case 'txn':
        for (const { range } of operation.compare) this.#auth.check(this.#caller, 'read', range);
        for (const inner of operation.success) this.check(inner);
        for (const inner of operation.failure) this.check(inner);
        return undefined;
      case 'empty':
        return undefined;
      default:
        return unreachable(operation);
    }
  }

  #put({ key, lease, prevKv }: PutOperation): void {
    const range = { key, end: undefined };
    this.#auth.check(this.#caller, 'write', range);
    if (lease !== 0n) this.#auth.checkKeys(this.#caller, 'write', this.#leased.keysOf(lease));
    if (prevKv) this.#auth.check(this.#caller, 'read', range);
  }
}
