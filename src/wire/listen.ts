/** Listening on a TCP address or on a Unix socket, which is a file. */

import { once } from 'node:events';
import { lstat, unlink } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';

export type ListenAddress =
  | {
      readonly host: string;
      readonly port: number;
      /** Lets several processes listen at the same port. The system gives each connection to one of them. */
      readonly reusePort?: boolean;
    }
  | { readonly path: string }
  /** A server that holds the port already (holdPort). Connections go to the new server from then on. */
  | { readonly held: Server };

const [MAJOR = 0, MINOR = 0] = process.versions.node.split('.').map(Number);

/** Earlier versions of Node ignore the option without an error. */
const CAN_SHARE = MAJOR > 23 || (MAJOR === 23 && MINOR >= 1) || (MAJOR === 22 && MINOR >= 12);

/** Resolves to the port; 0 for a Unix socket. Rejects if the address is not available. */
export async function listenAt(server: Server, address: ListenAddress): Promise<number> {
  if ('held' in address) server.listen(address.held);
  else await listenAgain(server, address);
  // Rejects at an 'error' event.
  await once(server, 'listening');
  return 'path' in address ? 0 : (server.address() as AddressInfo).port;
}

async function listenAgain(server: Server, address: Exclude<ListenAddress, { readonly held: Server }>): Promise<void> {
  if ('path' in address) await removeLeftOver(address.path);
  else if (address.reusePort === true && !CAN_SHARE) throw new Error('sharing a port needs Node 22.12 or later');
  server.listen(address);
}

/**
 * Reserves a free port for a server that is started later, so that its port is known before. Until then connections are
 * closed. To be closed if it is not used.
 */
export async function holdPort(host: string): Promise<{ readonly port: number; readonly held: Server }> {
  const held = createServer((socket) => socket.destroy());
  return { port: await listenAt(held, { host, port: 0 }), held };
}

/**
 * Removes the socket file of a process that was killed. It stays if a server listens there, or if it is not a socket.
 */
async function removeLeftOver(path: string): Promise<void> {
  // If the path cannot be examined, listen() reports why.
  const isSocket = await lstat(path).then(
    (state) => state.isSocket(),
    () => false,
  );
  if (isSocket && !(await isServed(path))) await unlink(path);
}

async function isServed(path: string): Promise<boolean> {
  const socket = connect({ path });
  try {
    await once(socket, 'connect');
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ECONNREFUSED';
  } finally {
    socket.destroy();
  }
}
