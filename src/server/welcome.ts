/**
 * What a person at a terminal sees below the log when the server is ready: where the console is, and what to type.
 * Programs read the log, which has none of this.
 */

import type { MemberUrl, ServerConfig } from '../config/index.ts';

type WelcomeConfig = Pick<ServerConfig, 'console' | 'dataDirectory' | 'listenClientHttpUrls' | 'listenClientUrls'>;

/** Where etcdctl looks by itself. */
const DEFAULT_PORT = 2379;
const LOCAL = new Set(['localhost', '127.0.0.1']);
/** Servers listen there on all addresses. */
const ALL = new Set(['', '0.0.0.0', '::']);

export function welcome({ console, dataDirectory, listenClientHttpUrls, listenClientUrls }: WelcomeConfig): string {
  const [web] = [...listenClientHttpUrls, ...listenClientUrls].filter(isTcp).map(reached);
  const client = listenClientUrls.map(reached)[0];
  const isDefault = client?.scheme === 'http' && client.port === DEFAULT_PORT && LOCAL.has(client.host);
  const etcdctl = isDefault ? 'etcdctl' : `etcdctl --endpoints=${client?.text}`;
  return [
    '',
    `watchraft is ready, with its data in ${dataDirectory}`,
    '',
    ...(console === 'off' || web === undefined ? [] : [`  in a browser   ${web.text}/console/`]),
    `  in a shell     ${etcdctl} watch --prefix /greeting/`,
    `                 ${etcdctl} put /greeting/en hello`,
    '  to stop        Ctrl-C',
    '',
    '',
  ].join('\n');
}

const isTcp = ({ scheme }: MemberUrl): boolean => scheme === 'http' || scheme === 'https';

/** As a client on this machine writes it. */
function reached(url: MemberUrl): MemberUrl {
  if (!isTcp(url) || !ALL.has(url.host)) return url;
  return { ...url, host: '127.0.0.1', text: `${url.scheme}://127.0.0.1:${url.port}` };
}
