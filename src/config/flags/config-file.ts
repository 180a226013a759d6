/**
 * A configuration file in YAML or JSON: flags by name, without the dashes.
 *
 *     name: n1
 *     listen-client-urls: http://127.0.0.1:2379
 *     watch-progress-notify-interval: 600000000000     a duration in nanoseconds, or as on the command line: 10m
 *     log-outputs: [stderr, /var/log/n1.log]           lists may be YAML's, or text with commas
 *     initial-cluster: { n1: http://10.0.0.1:2380 }    pairs may be a mapping, a list, or text with commas
 *     client-transport-security:                       --cert-file, --key-file, ...
 *       cert-file: n1.crt
 *     peer-transport-security:                         --peer-cert-file, --peer-key-file, ...
 *       cert-file: n1.crt
 *
 * Every value is read as its flag reads it, from the text in the file. So `yes` means true for a boolean, and is a name
 * for --name. With a file, all other flags and the environment are ignored.
 */

import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';
import { messageOf } from '../../base/index.ts';
import { flagOfKey, isGroup, withMeaning } from './config-keys.ts';
import { unquoted } from './environment.ts';
import { ConfigError, type Flag, type FlagType, type Note } from './flag.ts';
import { sizeHint, wholeNumber } from './flag-value.ts';
import type { Settings } from './settings.ts';
import { ValueError } from './url.ts';

type Mapping = Readonly<Record<string, unknown>>;

/** Reads the file's `text` into `settings`. Throws ConfigError, which names `path`. */
export function readConfigFile(path: string, text: string, settings: Settings): Note[] {
  const { content, repeated, lineOf } = parsed(path, text);
  if (content === null) {
    return [
      { level: 'warn', message: 'the configuration file is empty: every flag has its default', fields: { path } },
    ];
  }
  const unknown: string[] = [];
  const tiny: string[] = [];
  const read = (mapping: Mapping, names: readonly string[]): void => {
    for (const [name, value] of Object.entries(mapping)) {
      const inner = [...names, name];
      const key = inner.join('.');
      const location = `${path}${lineOf(inner)}`;
      const flag = flagOfKey(key);
      if (isGroup(key)) {
        if (value !== null) read(mappingOf(location, `${key} must be a mapping`, value), inner);
      } else if (flag === undefined) unknown.push(withMeaning(key));
      else if (value !== null) set(location, key, flag, value, settings);
      if (flag?.type === 'duration' && TINY.test(String(value))) tiny.push(key);
    }
  };
  read(mappingOf(path, "must be a mapping of flags, with lines such as 'name: n1'", content), []);
  const notes: Note[] = [];
  const warn = (message: string, keys: readonly string[]): void => {
    if (keys.length > 0) notes.push({ level: 'warn', message, fields: { path, keys } });
  };
  warn('the config file has keys that are no flags', unknown);
  warn('the config file has keys more than once: the last counts', repeated);
  warn('durations without a unit are nanoseconds: write 5s for 5 seconds', tiny);
  return notes;
}

/** A number of nanoseconds that is less than a millisecond. */
const TINY = /^[1-9]\d{0,5}$/;

/** Clearer texts for errors that the parser describes in its own terms. */
const CAUSES: Partial<Record<Yaml.ErrorCode, string>> = {
  BAD_ALIAS: "a value that begins with * needs quotes: '*'",
  BLOCK_AS_IMPLICIT_KEY: 'a colon and a space within a value, which then needs quotes, or a wrong indentation',
  MULTIPLE_DOCS: 'a second document begins, but only one is read',
  TAB_AS_INDENT: 'a tab at the beginning: YAML takes only spaces there',
};

interface ParsedFile {
  /** Scalars are their text in the file. Nothing, ~ and null are null. */
  readonly content: unknown;
  readonly repeated: readonly string[];
  /** ': line 5' for the value under these keys; '' if it comes from an anchor. */
  readonly lineOf: (keys: readonly string[]) => string;
}

function parsed(path: string, given: string): ParsedFile {
  // YAML also accepts a single CR as a line end, which the parser does not know: a comment in the first line would hide
  // the whole file. Text copied from a web page may have a no-break space after its keys.
  const text = given.replaceAll(/\r\n?/g, '\n').replaceAll(/^(\s*[\w-]+:)\u00A0+/gm, '$1 ');
  const isJson = /^\s*(?:\{|\/\/)/.test(text);
  // Loaded only here: its many files would delay every start.
  const { isNode, isScalar, LineCounter, parseDocument, visit } = createRequire(import.meta.url)('yaml') as typeof Yaml;
  const lineCounter = new LineCounter();
  const document = parseDocument(isJson ? text.replaceAll(/^\s*\/\/.*/gm, '') : text, {
    schema: 'failsafe',
    customTags: ['null', 'merge'],
    uniqueKeys: false,
    prettyErrors: false,
    lineCounter,
  });
  const [error] = document.errors;
  if (error !== undefined) {
    // Without the line itself, which may contain a password.
    const { line } = lineCounter.linePos(error.pos[0]);
    throw new ConfigError(`${path}: line ${line}: ${CAUSES[error.code] ?? error.message}`, {
      cause: error,
    });
  }
  const repeated = new Set<string>();
  visit(document, {
    Alias(_, alias) {
      if (alias.resolve(document) !== undefined) return;
      throw new ConfigError(`${path}: line ${lineCounter.linePos(alias.range?.[0] ?? 0).line}: ${CAUSES.BAD_ALIAS}`);
    },
    Map(_, { items }) {
      const seen = new Set<string>();
      for (const { key } of items) {
        if (!isScalar(key) || typeof key.value !== 'string') continue;
        if (seen.has(key.value)) repeated.add(key.value);
        seen.add(key.value);
      }
    },
  });
  const lineOf = (keys: readonly string[]): string => {
    const node = document.getIn(keys, true);
    const at = isNode(node) ? node.range?.[0] : undefined;
    return at === undefined ? '' : `: line ${lineCounter.linePos(at).line}`;
  };
  try {
    return { content: document.toJS() as unknown, repeated: [...repeated], lineOf };
  } catch (cause) {
    throw new ConfigError(`${path}: ${messageOf(cause)}`, { cause });
  }
}

function mappingOf(location: string, problem: string, value: unknown): Mapping {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Mapping;
  throw new ConfigError(`${location}: ${problem}`);
}

const WANTED: Partial<Record<FlagType, string>> = {
  boolean: 'true or false',
  duration: 'whole nanoseconds or a duration like 10m',
  integer: 'a whole number',
  unsigned: 'a whole number from 0',
  unsigned32: 'a whole number from 0 to 4294967295',
};

function set(location: string, key: string, flag: Flag, value: unknown, settings: Settings): void {
  const text = textOf(flag, value);
  const problem = (why: string, cause?: unknown): ConfigError =>
    new ConfigError(`${location}: invalid value for ${key}: ${why}`, { cause });
  if (text === undefined) throw problem(`must be text, not ${JSON.stringify(value)}`);
  if (text.includes('\uFFFD')) throw problem('has characters that are not UTF-8: save the file as UTF-8');
  // Empty quotes are a string, but neither a number nor a choice.
  if (text === '' && (flag.type !== 'string' || flag.choices !== undefined)) return;
  try {
    settings.set(flag, text, 'file');
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const wanted = flag.choices?.join(' or ') ?? WANTED[flag.type];
    const rejected = `must be ${wanted}, not ${JSON.stringify(value)}${sizeHint(text)}`;
    throw problem(wanted === undefined ? error.message : rejected, error);
  }
}

/** The value as on the command line. Undefined if it has no such form. */
function textOf({ type, form }: Flag, value: unknown): string | undefined {
  if (form === 'pairs') return pairsOf(value);
  if (form === 'json' && typeof value === 'object') return JSON.stringify(value, (_, inner: unknown) => jsonOf(inner));
  if (Array.isArray(value) && (type === 'list' || type === 'urls'))
    return value.filter((entry) => entry !== null).join(',');
  if (typeof value !== 'string') return undefined;
  const text = unquoted(value);
  if (type !== 'duration') return text;
  const number = String(wholeNumber(text) ?? text);
  return /^[\d_]+(?:\.0+)?$/.test(number) ? `${number.replaceAll('_', '')}ns` : text;
}

/** 'n1=http://a:2380,n2=http://b:2380' for a list or a mapping of them, too. */
function pairsOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return unquoted(String(value));
  if (Array.isArray(value)) return value.map(pairsOf).join(',');
  return Object.entries(value)
    .flatMap(([name, sides]) => [sides].flat().map((side) => `${name}=${side}`))
    .join(',');
}

/** What JSON has for the text of a scalar. */
const jsonOf = (value: unknown): unknown =>
  typeof value === 'string' && /^(?:\d+|true|false)$/.test(value) ? JSON.parse(value) : value;
