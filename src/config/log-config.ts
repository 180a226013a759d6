/** The flags for the log. */

import { LOG_LEVELS, type LogLevel } from '../base/index.ts';
import type { LogRotation } from '../ops/index.ts';
import { ConfigError } from './flags/note.ts';
import type { Settings } from './flags/settings.ts';

export interface LogConfig {
  readonly level: LogLevel;
  readonly format: 'json' | 'console';
  readonly outputs: readonly string[];
  readonly rotation: LogRotation | undefined;
}

const STANDARD: ReadonlySet<string> = new Set(['default', 'stderr', 'stdout']);
const MEGABYTE = 1024 * 1024;
const MEGABYTES_DEFAULT = 100;

/** Throws ConfigError. */
export function logConfig(settings: Settings): LogConfig {
  const logger = settings.text('logger');
  // capnslog is etcd 3.4's older format.
  if (logger !== 'zap' && logger !== 'capnslog') throw new ConfigError(`unknown logger option "${logger}"`);
  const level = settings.boolean('debug') ? 'debug' : levelOf(settings.text('log-level'));
  const format = settings.text('log-format').toLowerCase() || 'json';
  if (format !== 'json' && format !== 'console') throw new ConfigError(`unknown log format: ${format}`);
  // systemd puts a service's stderr into the journal.
  const outputs = settings.names('log-outputs').map((name) => (name === 'systemd/journal' ? 'stderr' : name));
  if (outputs.length > 1 && outputs.includes('default')) {
    throw new ConfigError('multi logoutput for "default" is not supported yet');
  }
  const all = outputs.length === 0 ? ['default'] : [...new Set(outputs)];
  return { level, format, outputs: all, rotation: rotation(settings, all) };
}

/** As etcd does, in any case. */
function levelOf(text: string): LogLevel {
  const name = text.toLowerCase().replace(/^warning$/, 'warn');
  const level = LOG_LEVELS.find((known) => known === name);
  if (level === undefined) throw new ConfigError(`unknown level "${text}": ${LOG_LEVELS.join(', ')} are known`);
  return level;
}

function rotation(settings: Settings, outputs: readonly string[]): LogRotation | undefined {
  if (!settings.boolean('enable-log-rotation')) return undefined;
  if (outputs.every((output) => STANDARD.has(output))) {
    throw new ConfigError('--enable-log-rotation needs a file among --log-outputs');
  }
  const given = optionsOf(settings.text('log-rotation-config-json'));
  const count = (name: string): number => {
    const value = given[name] ?? 0;
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value;
    throw new ConfigError(`--log-rotation-config-json: ${name} is a whole number, not ${JSON.stringify(value)}`);
  };
  return {
    bytesMax: (count('maxsize') || MEGABYTES_DEFAULT) * MEGABYTE,
    daysMax: count('maxage'),
    filesMax: count('maxbackups'),
    isCompressed: given['compress'] === true,
    isLocalTime: given['localtime'] === true,
  };
}

function optionsOf(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) {
      return Object.fromEntries(Object.entries(value).map(([name, option]) => [name.toLowerCase(), option]));
    }
  } catch (error) {
    throw new ConfigError(`--log-rotation-config-json is no JSON: ${text}`, { cause: error });
  }
  throw new ConfigError(`--log-rotation-config-json is no object: ${text}`);
}
