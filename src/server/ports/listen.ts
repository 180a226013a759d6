/**
 * Opens the addresses that a member listens at: groups URLs by address, and explains an address that cannot be opened.
 */

import { isSecure, type MemberUrl } from '../../config/index.ts';
import type { TlsPolicy } from '../../tls/index.ts';
import type { Entrance, ListenAddress } from '../../wire/index.ts';

export interface Listening {
  readonly flag: string;
  readonly urls: readonly MemberUrl[];
  readonly policyOf: (url: MemberUrl) => TlsPolicy | undefined;
  /** Whether other processes may listen at the same address. */
  readonly reusePort: boolean;
}

/**
 * Listens at every address in the URLs. http:// and https:// at the same address share a listener that accepts both.
 * Rejects with the first address that cannot be opened.
 */
export async function listenAll(
  { flag, urls, policyOf, reusePort }: Listening,
  open: (address: ListenAddress, entrance: Entrance) => Promise<unknown>,
): Promise<void> {
  for (const first of urls.filter((url, at) => urls.findIndex((one) => addressName(one) === addressName(url)) === at)) {
    const same = urls.filter((url) => addressName(url) === addressName(first));
    const secure = same.find(isSecure);
    const entrance: Entrance = {
      tls: secure === undefined ? undefined : policyOf(secure),
      takesPlain: same.some((url) => !isSecure(url)),
    };
    try {
      await open(listenAddressOf(first, reusePort), entrance);
    } catch (error) {
      const texts = same.map(({ text }) => text).join(' and ');
      throw new Error(`cannot listen on ${texts} (--${flag})${explained(error)}`, { cause: error });
    }
  }
}

const EXPLAINED: Readonly<Record<string, string>> = {
  EADDRINUSE: ': the address is in use. Stop what uses it, or choose another',
  EADDRNOTAVAIL: ': this machine does not have that address',
  EACCES: ': this user may not. Ports below 1024 are for root',
};

function explained(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return EXPLAINED[code] ?? '';
}

const isUnix = ({ scheme }: MemberUrl): boolean => scheme === 'unix' || scheme === 'unixs';

/** `localhost` is bound as IPv4 only, because every client uses etcd's default address. */
const addressOf = (host: string): string => (host === 'localhost' ? '127.0.0.1' : host);

const addressName = (url: MemberUrl): string => (isUnix(url) ? url.host : `${addressOf(url.host)} ${url.port}`);

function listenAddressOf(url: MemberUrl, reusePort: boolean): ListenAddress {
  if (url.held !== undefined) return { held: url.held };
  return isUnix(url) ? { path: url.host } : { host: addressOf(url.host), port: url.port, reusePort };
}
