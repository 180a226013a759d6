/**
 * The member's log: JSON lines in etcd's form, so that tools for etcd's logs can read them. Fields have zap's order and
 * time format:
 *
 *     {"level":"info","ts":"2026-11-20T23:44:50.76Z","caller":"node/node.ts:117","msg":"saved snapshot","index":10}
 *
 * With --log-format console, the same with tabs between:
 *
 *     2026-11-20T23:44:50.76Z	info	node/node.ts:117	saved snapshot	{"index":10}
 *
 * Every line is written before the call returns, so nothing is lost when the process ends. If the log cannot be written
 * (full disk, closed pipe), the member continues and reports it once on stderr.
 *
 * Fields with names that suggest a client's data are replaced (CENSORED below). This is a last resort: such data must
 * not be passed to the logger.
 */

import { readFileSync, writeSync } from 'node:fs';
import { type DestinationStream, destination, type Logger as Pino, pino } from 'pino';
import { LOG_LEVELS, type LogFields, type Logger, type LogLevel, messageOf } from '../base/index.ts';
import { LogFile, type LogRotation } from './log-file.ts';

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: 'json' | 'console';
  /**
   * Each is 'default', 'stderr', 'stdout', or a file's path. A file is appended to; it is created if its directory
   * exists.
   */
  readonly outputs: readonly string[];
  /** Undefined: files are never rotated. */
  readonly rotation?: LogRotation | undefined;
  /** Milliseconds since 1970. Default: the host's clock. */
  readonly wall?: () => number;
}

/** The process's logger. Its level can be changed at any time. */
export interface RootLogger extends Logger {
  level: LogLevel;
  /** Closes the files. The logger must not be used afterwards. */
  close(): void;
}

type LogMethod = 'debug' | 'info' | 'warn' | 'error' | 'fatal';

const CENSORED = new Set(['authorization', 'key', 'password', 'range_end', 'token', 'value']);
/** Names of the line's own fields. */
const RESERVED = new Set(['level', 'ts', 'logger', 'caller', 'msg']);

/** Opens the outputs. Throws if a file cannot be opened. */
export function createLogger(options: LoggerOptions): RootLogger {
  const wall = options.wall ?? Date.now;
  const outputs = options.outputs.map((name) => openOutput(name, options.rotation, wall));
  const shape = options.format === 'json' ? (line: string): string => line : consoleLine;
  const lines: DestinationStream = {
    write: (line) => {
      const text = shape(line);
      for (const output of outputs) output.write(text);
    },
  };
  const backend = pino(
    {
      level: options.level,
      customLevels: { panic: 55 },
      base: null,
      messageKey: 'msg',
      timestamp: () => `,"ts":"${formatTime(wall())}"`,
      formatters: { level: (level) => ({ level }) },
    },
    lines,
  );
  const close = (): void => {
    for (const output of outputs) output.close();
  };
  return new LineLogger(backend, close, '', {});
}

class LineLogger implements RootLogger {
  readonly #backend: Pino<'panic'>;
  readonly #close: () => void;
  readonly #name: string;
  readonly #fields: LogFields;

  constructor(backend: Pino<'panic'>, close: () => void, name: string, fields: LogFields) {
    this.#backend = backend;
    this.#close = close;
    this.#name = name;
    this.#fields = fields;
  }

  get level(): LogLevel {
    return LOG_LEVELS.find((level) => level === this.#backend.level) ?? 'info';
  }

  set level(level: LogLevel) {
    this.#backend.level = level;
  }

  debug(message: string, fields?: LogFields): void {
    this.#write('debug', message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#write('info', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#write('warn', message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#write('error', message, fields);
  }

  fatal(message: string, fields?: LogFields): void {
    this.#write('fatal', message, fields);
  }

  child(fields: LogFields): Logger {
    return new LineLogger(this.#backend, this.#close, this.#name, { ...this.#fields, ...fields });
  }

  named(name: string): Logger {
    return new LineLogger(this.#backend, this.#close, this.#name === '' ? name : `${this.#name}.${name}`, this.#fields);
  }

  close(): void {
    this.#close();
  }

  #write(method: LogMethod, message: string, fields: LogFields | undefined): void {
    if (!this.#backend.isLevelEnabled(method)) return;
    // pino puts a message last. As a field it keeps its position.
    const line: Record<string, unknown> = this.#name === '' ? {} : { logger: this.#name };
    line['caller'] = callerOf(this[method]);
    line['msg'] = message;
    for (const [name, value] of Object.entries({ ...this.#fields, ...fields })) {
      line[RESERVED.has(name) ? `field.${name}` : name] = CENSORED.has(name) ? '[censored]' : shown(value);
    }
    this.#backend[method](line);
  }
}

function shown(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString(16);
  if (Array.isArray(value)) return value.map(shown);
  if (!(value instanceof Error)) return value;
  const cause = value.cause === undefined ? '' : String(shown(value.cause));
  // Some messages contain their cause already.
  return value.message.includes(cause) ? value.message : `${value.message}: ${cause}`;
}

/** 'folder/file.ts:line' of the code that called `method`. */
function callerOf(method: (...given: never[]) => void): string {
  const limit = Error.stackTraceLimit;
  const holder: { stack?: string } = {};
  Error.stackTraceLimit = 1;
  Error.captureStackTrace(holder, method);
  Error.stackTraceLimit = limit;
  const location = /([^/\\\s(]+[/\\][^/\\\s]+:\d+):\d+\)?$/.exec(holder.stack ?? '');
  return sourceOf(location?.[1] ?? 'unknown');
}

/** In Go's layout 2006-01-02T15:04:05.999999Z0700: local time, without trailing zeros in the fraction, Z for UTC. */
export function formatTime(wallMs: number): string {
  const offsetMinutes = -new Date(wallMs).getTimezoneOffset();
  const [seconds = '', fraction = ''] = new Date(wallMs + offsetMinutes * 60_000).toISOString().slice(0, -1).split('.');
  const digits = fraction.replace(/0+$/, '');
  return `${seconds}${digits === '' ? '' : `.${digits}`}${formatZone(offsetMinutes)}`;
}

const two = (count: number): string => String(Math.trunc(count)).padStart(2, '0');

function formatZone(offsetMinutes: number): string {
  if (offsetMinutes === 0) return 'Z';
  const minutes = Math.abs(offsetMinutes);
  return `${offsetMinutes < 0 ? '-' : '+'}${two(minutes / 60)}${two(minutes % 60)}`;
}

function consoleLine(json: string): string {
  const { level, ts, logger, caller, msg, ...fields } = JSON.parse(json) as Record<string, unknown>;
  const columns = [ts, level, ...(logger === undefined ? [] : [logger]), caller, msg].map(String);
  if (Object.keys(fields).length > 0) columns.push(JSON.stringify(fields));
  return `${columns.join('\t')}\n`;
}

interface LogOutput {
  write(text: string): void;
  close(): void;
}

const STANDARD: ReadonlyMap<string, number> = new Map([
  ['default', 2],
  ['stderr', 2],
  ['stdout', 1],
]);

function openOutput(name: string, rotation: LogRotation | undefined, wall: () => number): LogOutput {
  const descriptor = STANDARD.get(name);
  const stream = destination({ dest: descriptor ?? name, sync: true });
  // Not into the log, which is in the middle of a line then. Unlike writeSync, console.error never throws.
  const onCleanupError = (error: unknown): void =>
    console.error(`cannot clean up after rotating the log ${name}: ${messageOf(error)}`);
  const file =
    descriptor === undefined && rotation !== undefined ? new LogFile(name, rotation, wall, onCleanupError) : undefined;
  let said = false;
  const complain = (error: unknown): void => {
    if (said || descriptor === 2) return;
    said = true;
    writeSync(2, `cannot write the log ${name}: ${messageOf(error)}\n`);
  };
  stream.on('error', complain);
  return {
    write: (text) => {
      try {
        if (file?.rotateIfFull(Buffer.byteLength(text)) === true) stream.reopen();
      } catch (error) {
        // The new file could not be opened: the old one stays in use.
        complain(error);
      }
      stream.write(text);
    },
    close: descriptor === undefined ? () => stream.destroy() : () => stream.flushSync(),
  };
}

/**
 * Maps a line of the bundled server to its source line, with a table that the build writes (vite.config.ts). When the
 * server runs from its sources, a line maps to itself.
 */
let sources: Readonly<Record<string, string>> | undefined;

/** `caller` is 'folder/file.js:line'. */
function sourceOf(caller: string): string {
  sources ??= readSources();
  return sources[caller] ?? caller;
}

function readSources(): Readonly<Record<string, string>> {
  try {
    return JSON.parse(readFileSync(new URL('../callers.json', import.meta.url), 'utf8')) as Record<string, string>;
  } catch {
    // The sources have no table. A log call must not throw, so any other error also leaves the lines unmapped.
    return {};
  }
}
