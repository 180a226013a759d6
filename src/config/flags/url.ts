/** The URLs of members and clients: scheme, host and port without a path, or scheme and path of a Unix socket. */

import type { Server } from 'node:net';

export interface MemberUrl {
  /** As given, trimmed. */
  readonly text: string;
  readonly scheme: 'http' | 'https' | 'unix' | 'unixs';
  /** An IPv6 address has no brackets. For a Unix socket, its path. */
  readonly host: string;
  /** 0 for a Unix socket. */
  readonly port: number;
  /** A server that holds the port until this one listens: see holdPort. */
  readonly held?: Server;
}

/** A value that its flag does not accept. The message says why. */
export class ValueError extends Error {
  override readonly name = 'ValueError';
}

/** Whether it uses TLS. */
export const isSecure = ({ scheme }: MemberUrl): boolean => scheme === 'https' || scheme === 'unixs';

const SCHEME = /^(?<scheme>[a-z][a-z0-9+.-]*):\/\/(?<rest>.*)$/i;
const ADDRESS = /^(?:\[(?<bracketed>[^\]]*)\]|(?<plain>[^:/[\]]*)):(?<port>\d*)(?<path>\/.*)?$/;
const PORT_MAX = 65_535;

/** Throws ValueError. */
export function parseUrl(given: string): MemberUrl {
  // Browsers add a slash at the end.
  const text = given
    .trim()
    .replace(/^[a-z]+:\/\//i, (start) => start.toLowerCase())
    .replace(/^(https?:\/\/.+)\/$/, '$1');
  const { scheme, rest = '' } = SCHEME.exec(text)?.groups ?? {};
  if (scheme !== 'http' && scheme !== 'https' && scheme !== 'unix' && scheme !== 'unixs') {
    const hint = ADDRESS.test(text) ? ` (did you mean http://${text}?)` : '';
    throw new ValueError(`URL scheme must be http, https, unix, or unixs: ${text}${hint}`);
  }
  if (scheme === 'unix' || scheme === 'unixs') {
    if (rest === '') throw new ValueError(`URL has no path of a socket: ${text}`);
    return { text, scheme, host: rest, port: 0 };
  }
  const groups = ADDRESS.exec(rest)?.groups;
  const port = groups?.['port'] ?? '';
  if (groups === undefined || port === '' || Number(port) > PORT_MAX) {
    throw new ValueError(`URL address does not have the form "host:port": ${text}${addressHint(rest)}`);
  }
  if (groups['path'] !== undefined) throw new ValueError(`URL must not contain a path: ${text}`);
  return { text, scheme, host: groups['bracketed'] ?? groups['plain'] ?? '', port: Number(port) };
}

function addressHint(rest: string): string {
  if (/^[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*$/i.test(rest)) return ' (an IPv6 address needs brackets: http://[::1]:2379)';
  return /^[^:/]+$/.test(rest) ? ' (the port is missing: :2379 for clients, :2380 for members)' : '';
}

/** Commas separate them. People also write semicolons, spaces or lines, and a comma at the end. */
export function partsOf(text: string): string[] {
  const parts = text.split(/[,;]|(?<![=\s])\s+(?=[^\s=]\S*:\/\/)/).filter((part) => part.trim() !== '');
  return parts.length === 0 ? [text] : parts;
}

/** Each URL once, sorted by text. Empty for an empty text. Throws ValueError. */
export function parseUrls(text: string): MemberUrl[] {
  if (text === '') return [];
  const urls = new Map(
    partsOf(text)
      .map((one) => parseUrl(one))
      .map((url) => [url.text, url]),
  );
  return [...urls.values()].sort((a, b) => (a.text < b.text ? -1 : 1));
}
