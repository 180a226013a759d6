/**
 * Reads and writes a plain socket past Node's streams.
 *
 * For each read a stream allocates 64 kB, copies what has arrived, and schedules a callback. For each write it makes a
 * request object and schedules another callback. A replicated write pays for that on every member.
 *
 * Node has no public way to do without on a socket that a server has accepted, so this file uses the socket's handle.
 * Where that is not as expected, and for TLS, everything goes through the stream. The stream always handles errors and
 * the end of the connection.
 */

import { writeSync, writevSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Bytes } from '../../base/index.ts';

interface Handle {
  readonly fd?: number;
  useUserBuffer?(buffer: Bytes): void;
}

/** All sockets read into this. A stream reads as much at a time. */
const RECEIVED_MEMORY = new ArrayBuffer(64 * 1024);
const RECEIVED: Bytes = new Uint8Array(RECEIVED_MEMORY);

/** Undefined for anything but a plain socket that is open. */
function handleOf(socket: Duplex): Handle | undefined {
  if (Object.getPrototypeOf(socket) !== Socket.prototype || socket.destroyed) return undefined;
  const { connecting, _handle: handle } = socket as Socket & { readonly _handle?: Handle | null };
  return connecting ? undefined : (handle ?? undefined);
}

/**
 * Writes as much of bytes[0, length) as the system takes at once, and returns how much that was. The caller writes the
 * rest to the stream.
 */
export function writeDirectly(socket: Duplex, bytes: Bytes, length: number): number {
  const fd = descriptorOf(socket);
  try {
    return fd < 0 ? 0 : writeSync(fd, bytes, 0, length);
  } catch {
    // The socket is full or broken. The stream waits for room, or reports the error.
    return 0;
  }
}

/** The same for several pieces in a row. */
export function writePiecesDirectly(socket: Duplex, pieces: readonly Bytes[]): number {
  const fd = descriptorOf(socket);
  try {
    return fd < 0 ? 0 : writevSync(fd, pieces);
  } catch {
    return 0;
  }
}

/** Below 0 if the socket must be written through its stream. Nothing may overtake what waits there. */
function descriptorOf(socket: Duplex): number {
  return socket.writableLength > 0 ? -1 : (handleOf(socket)?.fd ?? -1);
}

/** Like socket.on('data', take) for a socket without other readers. pause() and resume() work as usual. */
export function readDirectly(socket: Duplex, take: (chunk: Buffer) => void): void {
  socket.on('data', take);
  const handle = handleOf(socket);
  // Node keeps the option `onread` of a socket under these symbols.
  const symbols = Object.getOwnPropertySymbols(socket);
  const buffer = symbols.find(({ description }) => description === 'kBuffer');
  const callback = symbols.find(({ description }) => description === 'kBufferCb');
  if (handle?.useUserBuffer === undefined || buffer === undefined || callback === undefined) return;
  /** Returns whether to read on. */
  const received = (bytes: number): boolean => {
    const chunk = Buffer.allocUnsafe(bytes);
    chunk.set(new Uint8Array(RECEIVED_MEMORY, 0, bytes));
    // The chunk must not overtake those that wait in the stream.
    if (socket.readableFlowing !== true || socket.readableLength > 0) return socket.push(chunk);
    take(chunk);
    return true;
  };
  Object.assign(socket, { [buffer]: RECEIVED, [callback]: received });
  handle.useUserBuffer(RECEIVED);
}
