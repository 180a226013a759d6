/**
 * Notifies systemd that the member is ready, for units with Type=notify. systemd waits for a datagram on a Unix socket.
 * Node cannot send one, so the program systemd-notify does. Unless the member runs as root, the unit needs
 * NotifyAccess=all: otherwise systemd accepts it from the main process only.
 */

import { promisify } from 'node:util';
import type { Logger } from '../base/index.ts';

/** Never rejects: the member serves anyway. Does nothing if NOTIFY_SOCKET is not set. */
export async function notifyReady(env: Readonly<NodeJS.ProcessEnv>, logger: Logger): Promise<void> {
  const path = env['NOTIFY_SOCKET'] ?? '';
  if (path === '') return;
  // Loaded only here, because most members do without it.
  const { execFile } = process.getBuiltinModule('node:child_process');
  try {
    await promisify(execFile)('systemd-notify', ['--ready'], { env: { ...env } });
  } catch (error) {
    logger.warn('cannot tell the service manager that the member is ready', { 'notify-socket': path, error });
  }
}
