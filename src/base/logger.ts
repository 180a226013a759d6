/**
 * Messages for the people who run a member. The real logger writes JSON lines (ops/logger.ts).
 *
 *     logger.info('recovered the log', { entries: 12, 'member-id': 0x8e9en })
 *
 * A message is a fixed sentence, and everything that varies is a field: people search for the one and filter by the
 * other. Never log a client's data: keys, values, passwords, tokens.
 */

/** A bigint is an id and is shown in hexadecimal. An Error is shown by its message and causes. */
export type LogFields = Readonly<Record<string, unknown>>;

/** In rising order. 'panic' is here because etcd's --log-level has it. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  /** Something is wrong, and the member copes with it. */
  warn(message: string, fields?: LogFields): void;
  /** Something failed that needs a person's attention. A graceful start and stop log none. */
  error(message: string, fields?: LogFields): void;
  /** The last message of a member that cannot continue. It does not end the process. */
  fatal(message: string, fields?: LogFields): void;
  /** A logger that adds these fields to each line. */
  child(fields: LogFields): Logger;
  /** A logger for a part: its name goes into the line; names within names are joined with '.'. */
  named(name: string): Logger;
}

const nothing = (): void => {};

/** Discards all messages. */
export const SILENT_LOGGER: Logger = {
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
  fatal: nothing,
  child: () => SILENT_LOGGER,
  named: () => SILENT_LOGGER,
};
