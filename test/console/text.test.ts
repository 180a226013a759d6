/** How bytes and numbers are shown. */

import { spawnSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { quantile, sampleOf } from '../../src/console/api/rates.ts';
import type { Cluster, Report } from '../../src/console/api/types.ts';
import { linkTo, viewAddressOf } from '../../src/console/text/address.ts';
import {
  asPlainText,
  beginningOf,
  brief,
  hexDump,
  type Key,
  keyOf,
  prefixEnd,
  shown,
  typed,
} from '../../src/console/text/bytes.ts';
import { draftOf, isEditable, withEndsOf } from '../../src/console/text/draft.ts';
import { laidOut } from '../../src/console/text/json.ts';
import { duration, size } from '../../src/console/text/numbers.ts';
import { unknownMessage } from '../../src/console/text/protobuf.ts';
import { argument, etcdctl } from '../../src/console/text/shell.ts';

test.each([
  [typed('café/ключ'), 'café/ключ'],
  ['a\0\x01\n', 'a\\x00\\x01\\n'],
  ['\xff\xfe', '\\xff\\xfe'],
  [typed('\u202egnp.exe'), '\\u202egnp.exe'],
  [typed('zero\u200bwidth'), 'zero\\u200bwidth'],
])('%j is shown as %s', (bytes, text) => {
  expect(shown(bytes)).toBe(text);
});

test('a long key keeps its beginning and its end', () => {
  const text = brief(`/first/${'x'.repeat(500)}/last`);
  expect([text.length, text.slice(0, 7), text.slice(-5)]).toEqual([121, '/first/', '/last']);
});

test('editable text has no control characters, and keeps its byte order mark', () => {
  expect([asPlainText('a\tb\r\n'), asPlainText('a\0'), asPlainText('\xff')]).toEqual([
    'a\tb\r\n',
    undefined,
    undefined,
  ]);
  expect(asPlainText('\xef\xbb\xbfa')).toBe('\ufeffa');
});

test('an edited text keeps its line ends; a text with mixed ones cannot be edited', () => {
  expect([withEndsOf('a\r\nb', 'a\nc\n'), withEndsOf('a\nb', 'a\nc')]).toEqual(['a\r\nc\r\n', 'a\nc']);
  expect(['', 'a\nb\n', 'a\r\nb', 'a\r\nb\n', 'a\rb'].map(isEditable)).toEqual([true, true, true, false, false]);
});

test('an address can name any key, and can be typed', () => {
  const keyOf = (link: string): Key | undefined => viewAddressOf(link).query.get('key');
  fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      const key = Buffer.from(bytes).toString('latin1');
      expect(keyOf(linkTo('keys', { key, from: '1' }))).toBe(key);
    }),
    { seed: 7 },
  );
  expect(linkTo('keys', { key: '/jobs/a b' })).toBe('#/keys?key=/jobs/a%20b');
  for (const link of ['#/keys?key=/a=1/café?', '#/keys?key=%2Fa%3D1%2Fcaf%C3%A9%3F']) {
    expect(keyOf(link), link).toBe(typed('/a=1/café?'));
  }
  expect([viewAddressOf('').view, viewAddressOf('#/live').query.has('key')]).toEqual(['cluster', false]);
});

test('a hex dump has offset, bytes and letters', () => {
  expect(hexDump('0123456789abcdefg\0')).toBe(
    '00000000  30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 66  0123456789abcdef\n' +
      '00000010  67 00                                             g.',
  );
});

test('a shell gives a command the bytes of a key', () => {
  fc.assert(
    fc.property(fc.oneof(fc.string({ unit: 'grapheme' }).map(typed), fc.uint8Array().map(keyOf)), (key) => {
      const passed = argument(key);
      expect(passed === undefined).toBe(key.includes('\0'));
      if (passed === undefined) return;
      const { stdout } = spawnSync('bash', ['-c', `printf %s ${passed}`], { encoding: 'latin1' });
      expect(stdout, passed).toBe(key);
    }),
    { seed: 7, numRuns: 60 },
  );
  expect([typed('/jobs/café'), "it's", '\xff', '=ls', '/a-1'].map(argument)).toEqual([
    "'/jobs/café'",
    "'it'\\''s'",
    "$'\\xff'",
    "'=ls'",
    '/a-1',
  ]);
});

test('a command for etcdctl says where and who, if it has to', () => {
  const here = { origin: 'http://127.0.0.1:2379', user: '' };
  expect(etcdctl('get', ['/a'], here)).toBe('etcdctl get /a');
  expect(etcdctl('get', ['-a'], { origin: 'https://[::1]:2379', user: 'ann' })).toBe(
    "etcdctl --endpoints='https://[::1]:2379' --user=ann get -- -a",
  );
  expect(etcdctl('get', ['a'], { ...here, user: 'j\u00f6rg' })).toBe("etcdctl --user='j\u00f6rg' get a");
  expect(etcdctl('get', ['a\0'], here)).toBeUndefined();
});

test('the beginning of a text ends with a whole character', () => {
  const text = typed('a\u{1f600}b');
  expect([1, 2, 4, 5].map((max) => shown(beginningOf(text, max)))).toEqual(['a', 'a', 'a', 'a\u{1f600}']);
});

test('the end of a prefix', () => {
  expect([prefixEnd('/a/'), prefixEnd('a\xff'), prefixEnd('\xff'), prefixEnd('')]).toEqual(['/a0', 'b', '\0', '\0']);
});

test('JSON is laid out as JSON.stringify would, with its numbers as they were', () => {
  fc.assert(
    fc.property(fc.oneof(fc.object(), fc.array(fc.jsonValue())), (value) => {
      const text = JSON.stringify(value);
      expect(laidOut(text)).toBe(JSON.stringify(JSON.parse(text), undefined, 2));
    }),
    { seed: 7 },
  );
  expect(laidOut('{"id":9007199254740993,"n":1.10}')).toBe('{\n  "id": 9007199254740993,\n  "n": 1.10\n}');
  expect([laidOut('{"a":1'), laidOut('3'), laidOut('')]).toEqual([undefined, undefined, undefined]);
});

test('JSON of one line is edited laid out, and stored in one line as it was written', () => {
  const edited = (value: string): readonly string[] => {
    const draft = draftOf(value);
    expect(draft.stored(draft.text)).toBe(typed(value));
    return [draft.text, draft.stored(draft.text.replace('1', '2'))];
  };
  expect(edited('{"a":1,"b":[]}\r\n')).toEqual(['{\n  "a": 1,\n  "b": []\n}', '{"a":2,"b":[]}\r\n']);
  expect(edited('{"a": 1, "b": "é"}')).toEqual(['{\n  "a": 1,\n  "b": "é"\n}', typed('{"a": 2, "b": "é"}')]);
  // JSON that is laid out already is edited as it is. A text that is not JSON is stored as typed.
  expect(edited('{ "a" :1}')).toEqual(['{ "a" :1}', '{ "a" :2}']);
  expect(edited('{\r\n\t"a": 1\r\n}')).toEqual(['{\r\n\t"a": 1\r\n}', '{\r\n\t"a": 2\r\n}']);
  expect(draftOf('{"a":1}').stored('{\n  "a": \n}')).toBe('{\n  "a": \n}');
});

test('a protobuf message without a description is its fields by number', () => {
  expect(unknownMessage('\x08\x96\x01\x12\x02hi')).toBe('1: 150\n2: "hi"');
  // A message within one, behind the letters that Kubernetes writes; eight bytes and four.
  expect(unknownMessage('k8s\0\x0a\x04\x08\x01\x10\x02\x11\x01\0\0\0\0\0\0\0\x1d\x02\0\0\0')).toBe(
    '1 {\n  1: 1\n  2: 2\n}\n2: 0x0000000000000001\n3: 0x00000002',
  );
  expect([unknownMessage(''), unknownMessage('hello'), unknownMessage('\x0a\x7f')]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test('numbers with their units', () => {
  expect([0, 999, 1024, 2 ** 31, 1.5 * 2 ** 30].map(size)).toEqual(['0 B', '999 B', '1 KiB', '2 GiB', '1.5 GiB']);
  expect([0.25, 850, 8200, 59_999, 60_000, 3_720_000, 90_000_000].map(duration)).toEqual([
    '0.25 ms',
    '850 ms',
    '8.2 s',
    '59 s',
    '1 min',
    '1 h 2 min',
    '1 d 1 h',
  ]);
});

const REPORT: Report = {
  version: '3.7.1',
  atMs: 1000,
  revision: 1,
  sizeBytes: 0,
  sizeInUseBytes: 0,
  quotaBytes: 0,
  keys: 0,
  puts: 100,
  deletes: 0,
  ranges: 10,
  events: 0,
  watchers: 0,
  slowWatchers: 0,
  delays: [0, 0, 0],
};

function clusterOf(...reports: readonly (Report | undefined)[]): Cluster {
  const members = reports.map((report, id) => ({
    id: String(id),
    name: '',
    role: 'follower' as const,
    peerUrls: [],
    clientUrls: [],
    alarms: [],
    isReachable: report !== undefined,
    ...(report === undefined ? {} : { report }),
  }));
  const rest = { clusterId: '1', servedBy: '0', leader: '0', term: 1, revision: 1, isReadOnly: false, hasAuth: false };
  return { ...rest, user: '', delayBoundsMs: [1, 2], members };
}

test('rates are differences on each member’s own clock: puts once, reads and events of all', () => {
  const later = { ...REPORT, atMs: 1500, puts: 150, ranges: 20, events: 4, delays: [2, 2, 0] };
  const restarted = { ...REPORT, atMs: 10, puts: 3 };
  const sample = sampleOf(clusterOf(REPORT, REPORT, REPORT, REPORT), clusterOf(later, later, restarted, undefined), 5);
  expect(sample).toEqual({ time: 5, puts: 100, reads: 40, events: 16, latencyMedianMs: 1, latencyP99Ms: 1.98 });
  expect(sampleOf(clusterOf(REPORT), clusterOf(undefined), 6).puts).toBeNull();
});

test('a quantile lies within its bin, and beyond all bounds at the last one', () => {
  expect([
    quantile([4, 0, 0], [1, 2], 0.5),
    quantile([0, 0, 3], [1, 2], 0.5),
    quantile([0, 0, 0], [1, 2], 0.5),
  ]).toEqual([0.5, 2, null]);
});
