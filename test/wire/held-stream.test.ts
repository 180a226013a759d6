/** A held stream delivers everything in order, later, and resumes the client only then. */

import { beforeEach, describe, expect, test } from 'vitest';
import { type Bytes, bytesOf, keyOf } from '../../src/base/index.ts';
import { type DuplexStream, HeldStream, type HeldStreamOptions } from '../../src/wire/index.ts';

let log: string[];
let message: (text: string) => void;
let halfClose: () => void;

function heldStream(options?: HeldStreamOptions): HeldStream {
  const client: DuplexStream = {
    write: () => true,
    onWritable: () => undefined,
    end: () => void log.push('ended'),
    fail: (error) => void log.push(`failed: ${String(error)}`),
    onMessage: (listener: (bytes: Bytes) => void) => {
      message = (text) => listener(bytesOf(text));
    },
    onHalfClose: (listener) => {
      halfClose = listener;
    },
    pause: () => void log.push('pause'),
    resume: () => void log.push('resume'),
  };
  const stream = new HeldStream(client, options);
  stream.onMessage((bytes) => void log.push(keyOf(bytes)));
  stream.onHalfClose(() => void log.push('half-close'));
  return stream;
}

beforeEach(() => {
  log = [];
});

test('what arrives while it is held is delivered at the release', () => {
  const stream = heldStream();
  stream.hold();
  message('a');
  message('b');
  halfClose();
  expect(log).toEqual(['pause']);
  stream.release();
  expect(log).toEqual(['pause', 'a', 'b', 'half-close', 'resume']);
});

test('a handler that has paused its client meanwhile resumes it itself', () => {
  const stream = heldStream();
  stream.hold();
  stream.resume();
  stream.pause();
  stream.release();
  expect(log).toEqual(['pause', 'pause']);
  stream.resume();
  message('a');
  expect(log).toEqual(['pause', 'pause', 'resume', 'a']);
});

describe('messages that wait for a promise', () => {
  let settle: Record<string, { readonly resolve: () => void; readonly reject: (error: Error) => void }>;
  const before = (bytes: Bytes): Promise<void> | undefined => {
    const text = keyOf(bytes);
    if (text === 'quick') return undefined;
    return new Promise((resolve, reject) => {
      settle[text] = { resolve, reject };
    });
  };

  beforeEach(() => {
    settle = {};
  });

  test('hold up those behind them', async () => {
    heldStream({ before });
    for (const text of ['quick', 'a', 'quick', 'b']) message(text);
    halfClose();
    expect(log.splice(0)).toEqual(['quick', 'pause']);
    settle['a']?.resolve();
    await Promise.resolve();
    expect(log.splice(0)).toEqual(['a', 'quick', 'pause']);
    settle['b']?.resolve();
    await Promise.resolve();
    expect(log).toEqual(['b', 'half-close', 'resume']);
  });

  test('end the stream if it is rejected', async () => {
    heldStream({ before, ended: () => void log.push('notified') });
    message('a');
    settle['a']?.reject(new Error('no'));
    await Promise.resolve().then(() => undefined);
    expect(log).toEqual(['pause', 'notified', 'failed: Error: no']);
  });
});

test('an error that is thrown for a message that has waited fails the stream', async () => {
  log = [];
  heldStream({
    before: (bytes) => {
      if (keyOf(bytes) === 'malformed') throw new Error('malformed');
      return Promise.resolve();
    },
  });
  message('a');
  message('malformed');
  await expect.poll(() => log).toEqual(['pause', 'a', 'failed: Error: malformed']);
});
