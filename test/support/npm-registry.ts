/**
 * An npm registry on this machine, for tests that install packages without a network. It has the packages of
 * package-lock.json, and packs them from node_modules.
 */

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';

const TOP = resolve(import.meta.dirname, '../..');
const FOLDER = 'node_modules/';

interface Locked {
  readonly version: string;
  /** The hash of the published package. The one that is packed here has other bytes. */
  readonly integrity?: string;
}

export interface NpmRegistry extends AsyncDisposable {
  readonly url: string;
}

export async function npmRegistry(): Promise<NpmRegistry> {
  const { packages } = JSON.parse(readFileSync(join(TOP, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, Locked>>;
  };
  const server = createServer((request, response) => {
    const path = decodeURIComponent(request.url ?? '').slice(1);
    if (path.startsWith(FOLDER)) pack(path, response);
    else describe(path, packages, request, response);
  });
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((closed) => server.close(closed));
    },
  };
}

/** Responds with all versions of a package that the project uses, and where each is. */
function describe(
  name: string,
  packages: Readonly<Record<string, Locked>>,
  { headers }: IncomingMessage,
  response: ServerResponse,
): void {
  const versions: Record<string, unknown> = {};
  for (const [path, { integrity: _, ...locked }] of Object.entries(packages)) {
    if (!path.endsWith(FOLDER + name)) continue;
    versions[locked.version] = { name, ...locked, dist: { tarball: `http://${headers.host}/${path}` } };
  }
  const [latest] = Object.keys(versions);
  response.statusCode = latest === undefined ? 404 : 200;
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify({ name, 'dist-tags': { latest }, versions }));
}

function pack(path: string, response: ServerResponse): void {
  const tar = ['tar', '-c', '--exclude=./node_modules', '--transform=s,^\\.,package,', '-C', join(TOP, path), '.'];
  spawn('tar', tar.slice(1), { stdio: ['ignore', 'pipe', 'inherit'] }).stdout.pipe(response);
}
