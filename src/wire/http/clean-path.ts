/**
 * Clients whose endpoint ends in a slash request '//v3/kv/range'. The server redirects them to the clean path, as Go's
 * servers do. Status 307 makes a client repeat the method and the body.
 */

import type { HttpResponse } from './route.ts';

/** '//v3/./kv/range' -> '/v3/kv/range'. A slash at the end stays. */
export function cleanPath(path: string): string {
  if (!path.startsWith('/') || !/\/(?:\/|\.\.?(?:\/|$))/.test(path)) return path;
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return `/${names.join('/')}${path.endsWith('/') && names.length > 0 ? '/' : ''}`;
}

export function redirect(path: string, query: string): HttpResponse {
  // Browsers read a backslash as a slash, and two slashes at the beginning as the name of another server.
  const safe = path.replaceAll('\\', '%5C');
  return { status: 307, headers: { Location: query === '' ? safe : `${safe}?${query}` }, body: '' };
}
