/** The console of a member or a replica, if its flags let it have one. */

import { join } from 'node:path';
import type { Clock, Logger } from '../../base/index.ts';
import type { ServerConfig } from '../../config/index.ts';
import { type Callers, consoleCalls, consoleSite, type JsonHandler } from '../../rpc/index.ts';
import type { OpenPortOptions } from './client-port.ts';

/** Where `npm run build` puts the pages: beside this file's folder. */
const DIRECTORY = join(import.meta.dirname, '../console');

export interface SiteOptions {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly callers: Pick<Callers, 'identify'>;
  readonly jsonHandlers: ReadonlyMap<string, JsonHandler>;
}

export function siteOf({ config, clock, logger, callers, jsonHandlers }: SiteOptions): OpenPortOptions['site'] {
  if (config.console === 'off') return undefined;
  const isReadOnly = config.console === 'read-only';
  const onError = (path: string, error: unknown): void => logger.error('the console failed', { path, error });
  return (gateway) => {
    const calls = consoleCalls({ callers, clock, jsonHandlers, isReadOnly, gateway, onError });
    return consoleSite({ directory: DIRECTORY, calls, hosts: config.hostNames, onError });
  };
}
