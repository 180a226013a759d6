/**
 * Finds the flag for a key of a configuration file. Most keys have the flag's name; some are in groups:
 *
 *     client-transport-security.cert-file       --cert-file
 *     peer-transport-security.cert-file         --peer-cert-file
 *     discovery-config.client.secure.cacert     --discovery-cacert
 */

import type { Flag } from './flag.ts';
import { FLAGS, meantBy } from './flag-table.ts';

const GROUPS: ReadonlySet<string> = new Set([
  'client-transport-security',
  'peer-transport-security',
  'discovery-config',
  'discovery-config.client',
  'discovery-config.client.auth',
  'discovery-config.client.secure',
  'socket-options',
]);

/** Keys in groups whose names differ from their flags' names. */
const NAMES: ReadonlyMap<string, string> = new Map([
  ['client-transport-security.allowed-hostname', 'client-cert-allowed-hostname'],
  ['client-transport-security.allowed-hostnames', 'client-cert-allowed-hostname'],
  ['client-transport-security.crl-file', 'client-crl-file'],
  ['peer-transport-security.allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-cns', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-hostname', 'peer-cert-allowed-hostname'],
  ['peer-transport-security.allowed-hostnames', 'peer-cert-allowed-hostname'],
  ['peer-transport-security.skip-client-san-verification', 'peer-skip-client-san-verification'],
  ['discovery-config.client.auth.username', 'discovery-user'],
]);

const PREFIXES: readonly (readonly [group: string, prefix: string])[] = [
  ['client-transport-security.', ''],
  ['peer-transport-security.', 'peer-'],
  ['discovery-config.client.secure.', 'discovery-'],
  ['discovery-config.client.auth.', 'discovery-'],
  ['discovery-config.client.', 'discovery-'],
  ['discovery-config.', 'discovery-'],
  ['socket-options.', 'socket-'],
];

/** etcd ignores case. People write underscores, and the dashes of word processors. */
const plain = (key: string): string => key.toLowerCase().replaceAll(/[_\p{Pd}]/gu, '-');

export const isGroup = (key: string): boolean => GROUPS.has(plain(key));

/** `key`: group and name, separated by dots. Undefined if there is no such flag. */
export function flagOfKey(given: string): Flag | undefined {
  const key = plain(given);
  const named = NAMES.get(key);
  if (named !== undefined) return FLAGS.get(named);
  const [group, prefix] = PREFIXES.find(([start]) => key.startsWith(start)) ?? ['', ''];
  return FLAGS.get(`${prefix}${key.slice(group.length)}`);
}

/** 'dataDir (did you mean data-dir?)' for a key that is no flag. As etcd, a member continues without such a key. */
export function withMeaning(key: string): string {
  const meant = meantBy(key.slice(key.lastIndexOf('.') + 1));
  return meant === undefined ? key : `${key} (did you mean ${meant.name}?)`;
}
