/** Whether a server listens yet. A connection that is rejected costs less than a call that waits for it. */

import { connect } from 'node:net';

/** Whether anything listens at a port of 127.0.0.1. */
export function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    const found = (isThere: boolean) => (): void => {
      socket.destroy();
      resolve(isThere);
    };
    socket.once('connect', found(true)).once('error', found(false));
  });
}
