/** The plain HTTP routes of the client port. */

import { CLUSTER_VERSION, SERVER_VERSION, STORAGE_VERSION } from '../../base/index.ts';
import { getOnly, type HttpHandler, type HttpResponse, type HttpRoutes } from '../../wire/index.ts';
import { debugVars } from './debug-vars.ts';
import { type ProbeOptions, probeRoutes } from './probes.ts';

export interface HttpRoutesOptions extends ProbeOptions {
  /** The exposition for Prometheus, and its content type. */
  readonly metrics: () => Promise<{ readonly contentType: string; readonly text: string }>;
  /** The content of /debug/watchers. */
  readonly watchers: () => readonly object[];
  readonly isAuthEnabled: () => boolean;
}

const json = (value: unknown): HttpResponse => ({
  status: 200,
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify(value),
});

/** Order of the keys as etcd has it; Patroni and others read the first two. */
const version: HttpHandler = () =>
  json({ etcdserver: SERVER_VERSION, etcdcluster: CLUSTER_VERSION, storage: STORAGE_VERSION });

/** Nobody authenticates for this page, so with auth on it names neither keys nor users. */
function shownWatchers({ isAuthEnabled, watchers }: HttpRoutesOptions): readonly object[] {
  if (!isAuthEnabled()) return watchers();
  return watchers().map((watcher) => ({ ...watcher, range: undefined, user: undefined }));
}

export function httpRoutes(options: HttpRoutesOptions): HttpRoutes {
  const metrics: HttpHandler = async () => {
    const { contentType, text } = await options.metrics();
    return { status: 200, headers: { 'Content-Type': contentType }, body: text };
  };
  return new Map<string, HttpHandler>([
    ...probeRoutes(options),
    ['/metrics', metrics],
    ['/version', getOnly(version)],
    ['/debug/vars', getOnly(() => json(debugVars(options.member)))],
    ['/debug/watchers', getOnly(() => json(shownWatchers(options)))],
  ]);
}
