/**
 * The users of a replica's callers. Only the upstream can verify a token, and etcd's API does not say whose it is. So
 * the replica remembers the tokens that it has seen Authenticate return. Other tokens have no name.
 */

import { EMPTY_BYTES } from '../../base/index.ts';
import { etcdserverpb as pb } from '../../gen/etcd.js';
import type { CallContext, Interceptor } from '../../wire/index.ts';
import { tokenOf } from '../auth/callers.ts';
import { decoded } from './peek.ts';
import { subjectReader } from './subject.ts';
import { tapUnary } from './tap.ts';

/** The oldest are forgotten first. */
const TOKENS_MAX = 10_000;
const NAME_LENGTH_MAX = 256;

export class TokenUsers {
  readonly #users = new Map<string, string>();

  readonly userOf = (call: CallContext): string => {
    const token = tokenOf(call);
    return (token === undefined ? call.commonName : this.#users.get(token)) ?? '';
  };

  readonly interceptor: Interceptor = (next, { name }) => {
    if (name !== '/etcdserverpb.Auth/Authenticate') return next;
    return tapUnary(next, {
      begin: () => undefined,
      finished: ({ request }, _begun, _status, response) => {
        const token = response && decoded(pb.AuthenticateResponse, response)?.token;
        if (token === undefined) return;
        this.#users.set(token, nameIn(request ?? EMPTY_BYTES).slice(0, NAME_LENGTH_MAX));
        const [oldest = ''] = this.#users.keys();
        if (this.#users.size > TOKENS_MAX) this.#users.delete(oldest);
      },
    });
  };
}

const subjectOf = subjectReader('Authenticate', 0);

function nameIn(request: Uint8Array): string {
  return Buffer.from(String(subjectOf(request).details?.['name'] ?? ''), 'latin1').toString();
}
