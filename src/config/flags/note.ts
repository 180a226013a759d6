/** Messages from reading the configuration. They are kept until there is a log. */

import type { LogFields } from '../../base/index.ts';

export interface Note {
  readonly level: 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields: LogFields;
}

/** The configuration is invalid. The message is etcd's if etcd has one. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}
