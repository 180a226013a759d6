/** The type of a flag, functions for writing tables of flags, and the notes and errors from reading them. */

import type { LogFields } from '../../base/index.ts';

/** How a value is read. 'urls' and 'list' are separated by commas. */
export type FlagType = 'string' | 'boolean' | 'integer' | 'unsigned' | 'unsigned32' | 'duration' | 'urls' | 'list';

/**
 * Other ways to write a value: '5s' for 5000 milliseconds, '8GiB' for bytes, a mapping for 'name=url,name=url' or for
 * JSON.
 */
export type FlagForm = 'milliseconds' | 'seconds' | 'bytes' | 'pairs' | 'json';

export interface Flag {
  readonly name: string;
  readonly type: FlagType;
  /** The default, as text. */
  readonly initial: string;
  readonly help: string;
  /** See flag-table.ts. */
  readonly use: 'used' | 'idle' | 'rejected';
  /** Why it is idle or rejected. */
  readonly reason?: string;
  /** The accepted values, if they are limited. */
  readonly choices?: readonly string[];
  readonly form?: FlagForm;
  /** The flag that has replaced it, and that gets its value. */
  readonly successor?: string;
  /** Needs no value on the command line, whatever its type. */
  readonly isSwitch?: boolean;
}

export interface Section {
  readonly title: string;
  readonly flags: readonly Flag[];
}

export function used(name: string, type: FlagType, initial: string, help: string, form?: FlagForm): Flag {
  return { name, type, initial, help, use: 'used', ...(form !== undefined && { form }) };
}

export const idle = (name: string, type: FlagType, initial: string, help: string, reason: string): Flag => ({
  ...used(name, type, initial, help),
  use: 'idle',
  reason,
});

export const rejected = (name: string, type: FlagType, initial: string, help: string, reason: string): Flag => ({
  ...idle(name, type, initial, help, reason),
  use: 'rejected',
});

export const oneOf = (flag: Flag, ...choices: string[]): Flag => ({ ...flag, choices });

/** Messages from reading the configuration. They are kept until there is a log. */
export interface Note {
  readonly level: 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields: LogFields;
}

/** The configuration is invalid. The message is etcd's if etcd has one. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}
