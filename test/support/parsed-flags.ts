/** Parses flags, variables and a file as the server does, for tests. */

import { expect } from 'vitest';
import { type Parsed, parse, type ServerConfig } from '../../src/config/index.ts';

const RUNTIME = { node: 'v20.20.2', platform: 'linux', architecture: 'x64', version: '0.1.0', commit: undefined };

export interface Given {
  readonly environment?: Record<string, string>;
  readonly files?: Record<string, string>;
}

export function run(argv: readonly string[], { environment = {}, files = {} }: Given = {}): Parsed {
  const readFile = (path: string): string => {
    const text = files[path];
    if (text === undefined) throw new Error(`ENOENT: no such file or directory, open '${path}'`);
    return text;
  };
  return parse(argv, environment, readFile, RUNTIME);
}

export function serve(argv: readonly string[], given: Given = {}): { config: ServerConfig; notes: string[] } {
  const parsed = run(argv, given);
  if (parsed.kind !== 'serve') throw new Error(`rejected: ${JSON.stringify(parsed)}`);
  const notes = parsed.notes.map(({ level, message, fields }) => `${level}: ${message} ${JSON.stringify(fields)}`);
  return { config: parsed.config, notes };
}

/** The error that is logged when the process ends with 1. */
export function rejection(argv: readonly string[], given: Given = {}): unknown {
  const parsed = run(argv, given);
  if (parsed.kind !== 'exit') return 'accepted';
  expect(parsed).toMatchObject({ code: 1, stdout: '', stderr: '' });
  const last = parsed.notes.at(-1);
  expect(last).toMatchObject({ level: 'error', message: 'failed to verify flags' });
  return String(last?.fields['error']).replace(" See 'watchraft --help'.", '');
}

export const fromFile = (text: string): Given => ({ files: { 'c.yml': text } });
