#!/usr/bin/env node
/**
 * Probes the member's /readyz, which makes a linearizable read. So ready means that there is a leader and a quorum.
 *
 *     node health.mjs                          now: exit code 0 or 1, and the reason on stdout
 *     node health.mjs --wait 90                until it is, for at most 90 seconds
 *     node health.mjs http://127.0.0.1:22379   a certain member
 *     node health.mjs --pid 4711               the member with this process id, if several run here
 *
 * Without an address it is the member that runs here: its own flags, variables and configuration file say where it listens, and which
 * certificate to show there. The member's certificate is not checked: who responds is on this machine.
 *
 * For images and units, where no curl is: it needs nothing but Node and the program itself.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { request as secureRequest } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

const RESPONSE_WITHIN_MS = 3000;
const POLL_MS = 250;
const RUNTIME = /(?:^|\/)(?:node|deno|bun)[^/]*$/;

const { values, positionals } = parseArgs({
  options: { wait: { type: 'string' }, pid: { type: 'string' } },
  allowPositionals: true,
});
const waitMs = Number(values.wait ?? 0) * 1000;
if (Number.isNaN(waitMs)) throw new TypeError(`--wait takes seconds, not ${values.wait}`);

/** Command line and environment of the member that runs here; those of this process, if it cannot be seen. */
function runningMember() {
  const wordsOf = (pid, file) => readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0').slice(0, -1);
  try {
    const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
    for (const pid of values.pid === undefined ? all : [values.pid]) {
      try {
        const words = wordsOf(pid, 'cmdline');
        const at = words.findIndex((word) => /(?:^|\/)(?:cli\/main\.js|watchraft)$/.test(word));
        // Other programs have the word, too: journalctl -u watchraft, sudo -u watchraft.
        if (at < 0 || ['snapshot', 'archive', 'revert'].includes(words[at + 1]) || !words.slice(0, at).some((word) => RUNTIME.test(word))) continue;
        const environment = Object.fromEntries(wordsOf(pid, 'environ').map((word) => word.split(/=(.*)/s, 2)));
        // Files may be named as seen from there.
        process.chdir(`/proc/${pid}/cwd`);
        return { argv: words.slice(at + 1), environment };
      } catch {
        // It has ended, or belongs to somebody else.
      }
    }
  } catch {
    // There is no /proc.
  }
  return { argv: [], environment: process.env };
}

/** The address to probe, and the certificate to present. */
async function target() {
  if (positionals[0] !== undefined) {
    const { protocol, hostname, port } = new URL(positionals[0]);
    return { isSecure: protocol === 'https:', host: hostname.replace(/^\[|\]$/g, ''), port };
  }
  const { parse, readCredential, readText, sharedFlags } = await import('../dist/cli/index.js');
  const { argv, environment } = runningMember();
  const flags = argv[0] === 'replica' ? sharedFlags(argv.slice(1), environment) : argv;
  const parsed = parse(flags, environment, readText, {});
  if (parsed.kind !== 'serve') throw new Error('the configuration of the member cannot be read');
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, httpHosts, tls } = parsed.config;
  const urls = [...(listenClientHttpUrls.length > 0 ? listenClientHttpUrls : listenClientUrls), ...listenMetricsUrls];
  const url = urls.find(({ scheme }) => scheme === 'http') ?? urls[0];
  const isSecure = url.scheme === 'https' || url.scheme === 'unixs';
  const { cert, key } = tls.client.callFiles;
  const shown = isSecure && cert && key ? readCredential({ cert, key }) : {};
  // Without TLS, the member responds only under the names of --host-whitelist.
  const [name] = isSecure || httpHosts.includes('*') ? [] : httpHosts;
  const headers = name === undefined ? {} : { host: name.includes(':') ? `[${name}]` : name };
  if (url.scheme.startsWith('unix')) return { isSecure, socketPath: url.host, headers, ...shown };
  // Who listens everywhere listens here.
  const host = { '': '127.0.0.1', '0.0.0.0': '127.0.0.1', '::': '::1' }[url.host] ?? url.host;
  return { isSecure, host, port: url.port, headers, ...shown };
}

/** What is wrong, or undefined. */
async function problem() {
  try {
    const { isSecure, ...address } = await target();
    const options = { ...address, path: '/readyz?verbose', agent: false, rejectUnauthorized: false };
    return await new Promise((resolve, reject) => {
      const probe = (isSecure ? secureRequest : request)({ ...options, timeout: RESPONSE_WITHIN_MS }, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk) => {
          text += chunk;
        });
        response.on('end', () => resolve(response.statusCode === 200 ? undefined : `${response.statusCode}: ${text}`));
      });
      probe.on('timeout', () => probe.destroy(new Error(`no response in ${RESPONSE_WITHIN_MS} ms`)));
      probe.on('error', reject).end();
    });
  } catch (error) {
    return error.message;
  }
}

const deadline = Date.now() + waitMs;
let found = await problem();
while (found !== undefined && Date.now() < deadline) {
  await sleep(POLL_MS);
  found = await problem();
}
console.log(found?.trim() ?? 'ready');
process.exitCode = found === undefined ? 0 : 1;
