import { expect, test } from 'vitest';
import type { FlagForm, FlagType } from '../../src/config/flags/flag.ts';
import { FLAGS, SECTIONS, variableOf } from '../../src/config/flags/flag-table.ts';
import { parseValue } from '../../src/config/flags/flag-value.ts';
import { parseUrl, parseUrls } from '../../src/config/flags/url.ts';

test.each<[FlagType, string, unknown]>([
  ['string', 'any text', 'any text'],
  ['string', '', ''],
  ['boolean', 'T', true],
  ['boolean', '0', false],
  ['boolean', 'Yes', true],
  ['boolean', 'off', false],
  ['integer', '-5', -5],
  ['integer', '+5', 5],
  ['integer', '0x1F', 31],
  ['integer', '0b101', 5],
  ['integer', '017', 15],
  ['integer', '0o17', 15],
  ['integer', '1_000', 1000],
  ['integer', '-0', 0],
  ['integer', '-9223372036854775808', -Number.MAX_SAFE_INTEGER],
  ['unsigned', '18446744073709551615', Number.MAX_SAFE_INTEGER],
  ['unsigned32', '4294967295', 4294967295],
  ['duration', '1m30s', 90_000],
  ['duration', '0', 0],
  ['duration', '5 s', 5000],
  ['duration', '1 hour 30 mins', 5_400_000],
  ['duration', '7d', 604_800_000],
  ['integer', '8.589934592e+09', 8_589_934_592],
  ['integer', '256.0', 256],
  ['list', 'a, b', ['a', 'b']],
  ['list', '', []],
])('%s: %j is read', (type, text, value) => {
  expect(parseValue({ type }, text)).toEqual(value);
});

test.each<[FlagType, string, string]>([
  ['boolean', 'maybe', 'parse error'],
  ['boolean', '', 'parse error'],
  ['boolean', 'toString', 'parse error'],
  ['integer', '5x', 'parse error'],
  ['integer', '', 'parse error'],
  ['integer', '09', 'parse error'],
  ['integer', '1.5', 'parse error'],
  ['integer', '9223372036854775808', 'value out of range'],
  ['unsigned', '-1', 'parse error'],
  ['unsigned', '+1', 'parse error'],
  ['unsigned', '18446744073709551616', 'value out of range'],
  ['unsigned32', '4294967296', 'value out of range'],
  ['duration', '5', 'parse error'],
  ['duration', '5 x', 'parse error'],
  ['duration', '5d3', 'parse error'],
])('%s: %j is rejected', (type, text, problem) => {
  expect(() => parseValue({ type }, text)).toThrow(problem);
});

test.each<[FlagForm, string, number]>([
  ['milliseconds', '5s', 5000],
  ['milliseconds', '100', 100],
  ['seconds', '5m', 300],
  ['bytes', '8GiB', 8_589_934_592],
  ['bytes', '0.3GiB', 322_122_547],
  ['bytes', '1.5 MiB', 1_572_864],
  ['bytes', '512Ki', 524_288],
])('%s may be written as %s', (form, text, value) => {
  expect(parseValue({ type: 'unsigned', form }, text)).toBe(value);
});

test.each<[FlagForm, string, string]>([
  ['milliseconds', '1ns', 'a whole number is wanted'],
  ['milliseconds', '-5s', 'a whole number is wanted'],
  ['bytes', '8GB', 'write 8GiB, or 8000000000'],
])('%s are not %s', (form, text, problem) => {
  expect(() => parseValue({ type: 'unsigned', form }, text)).toThrow(problem);
});

test('a flag with choices takes no other value', () => {
  const flag = { type: 'string' as const, choices: ['new', 'existing'] };
  expect(parseValue(flag, 'Existing')).toBe('existing');
  expect(() => parseValue(flag, 'old')).toThrow('invalid value');
});

test.each([
  ['http://127.0.0.1:2379', { scheme: 'http', host: '127.0.0.1', port: 2379 }],
  [' https://etcd.example.org:443 ', { scheme: 'https', host: 'etcd.example.org', port: 443 }],
  ['http://[::1]:1', { scheme: 'http', host: '::1', port: 1 }],
  ['http://:1', { scheme: 'http', host: '', port: 1 }],
  ['unix:///run/x', { scheme: 'unix', host: '/run/x', port: 0 }],
])('URL %s', (text, url) => {
  expect(parseUrl(text)).toEqual({ text: text.trim(), ...url });
});

/** The texts are those of etcd 3.4.23. */
test.each([
  ['foo', 'URL scheme must be http, https, unix, or unixs: foo'],
  ['ftp://a:1', 'URL scheme must be http, https, unix, or unixs: ftp://a:1'],
  ['', 'URL scheme must be http, https, unix, or unixs: '],
  ['db-1:2379', 'URL scheme must be http, https, unix, or unixs: db-1:2379 (did you mean http://db-1:2379?)'],
  ['http://127.0.0.1', 'URL address does not have the form "host:port": http://127.0.0.1 (the port is missing: :2379'],
  ['http://127.0.0.1:', 'URL address does not have the form "host:port": http://127.0.0.1:'],
  ['http://127.0.0.1:70000', 'URL address does not have the form "host:port": http://127.0.0.1:70000'],
  ['http://::1:1', 'URL address does not have the form "host:port": http://::1:1 (an IPv6 address needs brackets'],
  ['http://127.0.0.1:1/x', 'URL must not contain a path: http://127.0.0.1:1/x'],
])('bad URL %s', (text, problem) => {
  expect(() => parseUrl(text)).toThrow(problem);
});

test('a list of URLs is in order and has each once', () => {
  expect(parseUrls('http://b:1,http://a:1,http://b:1').map(({ text }) => text)).toEqual(['http://a:1', 'http://b:1']);
  expect(parseUrls('http://a:1; http://b:1 http://c:1,\n').map(({ host }) => host)).toEqual(['a', 'b', 'c']);
  expect(parseUrls('unix:///run/my dir/x').map(({ host }) => host)).toEqual(['/run/my dir/x']);
  expect(parseUrls('')).toEqual([]);
  expect(() => parseUrls(',')).toThrow('URL scheme');
});

test('the table: each flag once, with a default that it takes itself, a variable and a help', () => {
  const listed = SECTIONS.flatMap(({ flags }) => flags);
  expect(new Set(listed.map(({ name }) => name)).size).toBe(listed.length);
  const own = new Set([
    'auto-promote-learners',
    'auto-recover-space',
    'auto-recover-space-min-history',
    'auto-rejoin',
    'audit-log',
    'audit-log-exclude-prefixes',
    'audit-log-reads',
    'audit-log-rotation-config-json',
    'backend-cache-bytes',
    'console',
    'quota-memory-bytes',
    'quota-response-bytes',
    'strict-crl-check',
    'wire',
  ]);
  expect(listed.filter(({ name }) => own.has(name)).length).toBe(own.size);
  // etcd 3.7 has the others.
  expect(listed.length - own.size).toBe(111);
  for (const flag of listed) {
    expect(flag.name, flag.name).toMatch(/^[a-z0-9]+(-[a-z0-9]+)*$/);
    expect(() => parseValue(flag, flag.initial), flag.name).not.toThrow();
    expect(flag.help, flag.name).toMatch(/\.$/);
  }
  expect(new Set(Array.from(FLAGS.keys(), variableOf)).size).toBe(FLAGS.size);
  expect(variableOf('listen-client-urls')).toBe('ETCD_LISTEN_CLIENT_URLS');
});
