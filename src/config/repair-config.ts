/** The flags with which a cluster repairs itself. */

import type { RepairSettings } from '../node/index.ts';
import { durationOf } from './flags/amount.ts';
import { ConfigError } from './flags/note.ts';
import type { Settings } from './flags/settings.ts';

export function repairConfig(settings: Settings): RepairSettings {
  return {
    rejoin: settings.boolean('auto-rejoin'),
    promoteLearners: settings.boolean('auto-promote-learners'),
    recoverSpace: settings.boolean('auto-recover-space'),
    minHistory: minHistoryOf(settings.text('auto-recover-space-min-history') || '0'),
  };
}

function minHistoryOf(text: string): RepairSettings['minHistory'] {
  if (/^\d+$/.test(text)) return { revisions: Number(text) };
  const ms = durationOf(text);
  if (ms === undefined || ms < 0) {
    throw new ConfigError(
      `invalid --auto-recover-space-min-history "${text}": a number of revisions or a duration such as 10m is wanted`,
    );
  }
  return ms === 0 ? { revisions: 0 } : { ms };
}
