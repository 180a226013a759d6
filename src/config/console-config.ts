/** The flags that control access to a member from a browser. */

import type { Settings } from './flags/settings.ts';

export type ConsoleMode = 'full' | 'read-only' | 'off';

const MODES: Readonly<Record<string, ConsoleMode>> = { false: 'off', 'read-only': 'read-only' };

export const consoleMode = (settings: Settings): ConsoleMode => MODES[settings.text('console')] ?? 'full';

/** Names under which browsers may know this member, in lower case; '*' is any. */
export function hostNames(settings: Settings): ReadonlySet<string> {
  const advertised = settings.urls('advertise-client-urls').map(({ host }) => host);
  return new Set([...settings.names('host-whitelist'), ...advertised].map((host) => host.toLowerCase()));
}
