/** The flags for the log and the audit log. */

import { resolve } from 'node:path';
import { type Key, keyOf, LOG_LEVELS, type LogLevel } from '../base/index.ts';
import type { LoggerOptions, LogRotation } from '../ops/index.ts';
import { ConfigError } from './flags/flag.ts';
import { booleanOf } from './flags/flag-value.ts';
import type { Settings } from './flags/settings.ts';

export interface AuditConfig {
  readonly path: string;
  readonly rotation: LogRotation;
  readonly includesReads: boolean;
  readonly excludedPrefixes: readonly Key[];
}

const STANDARD: ReadonlySet<string> = new Set(['default', 'stderr', 'stdout']);
const MEGABYTE = 1024 * 1024;
const MEGABYTES_DEFAULT = 100;

/** Throws ConfigError. */
export function logConfig(settings: Settings): LoggerOptions {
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

/** Undefined without --audit-log. Throws ConfigError. */
export function auditConfig(settings: Settings): AuditConfig | undefined {
  const path = settings.text('audit-log');
  const includesReads = settings.boolean('audit-log-reads');
  const excludedPrefixes = settings.names('audit-log-exclude-prefixes').map((prefix) => keyOf(Buffer.from(prefix)));
  if (path === '') {
    if (!includesReads && excludedPrefixes.length === 0) return undefined;
    throw new ConfigError(`--audit-log-${includesReads ? 'reads' : 'exclude-prefixes'} needs a file in --audit-log`);
  }
  if (settings.names('log-outputs').some((output) => !STANDARD.has(output) && resolve(output) === resolve(path))) {
    throw new ConfigError(`--audit-log needs a file of its own: ${path} is among --log-outputs`);
  }
  return { path, rotation: rotationIn(settings, 'audit-log-rotation-config-json'), includesReads, excludedPrefixes };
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
  return rotationIn(settings, 'log-rotation-config-json');
}

function rotationIn(settings: Settings, flag: string): LogRotation {
  const given = optionsOf(flag, settings.text(flag));
  const count = (name: string): number => {
    const value = given[name] ?? 0;
    if (typeof value === 'number' && Number.isInteger(value) && value >= 0) return value;
    throw new ConfigError(`--${flag}: ${name} is a whole number, not ${JSON.stringify(value)}`);
  };
  const isOn = (name: string): boolean => booleanOf(String(given[name])) === true;
  return {
    bytesMax: (count('maxsize') || MEGABYTES_DEFAULT) * MEGABYTE,
    daysMax: count('maxage'),
    filesMax: count('maxbackups'),
    isCompressed: isOn('compress'),
    isLocalTime: isOn('localtime'),
  };
}

function optionsOf(flag: string, text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) {
      return Object.fromEntries(Object.entries(value).map(([name, option]) => [name.toLowerCase(), option]));
    }
  } catch (error) {
    throw new ConfigError(`--${flag} is no JSON: ${text}`, { cause: error });
  }
  throw new ConfigError(`--${flag} is no object: ${text}`);
}
