/** Configuration files, as programs and people write them. */

import { expect, test } from 'vitest';
import { fromFile, rejection, serve } from '../support/parsed-flags.ts';

test('with a configuration file, flags and variables are ignored', () => {
  const file = `
name: n1
data-dir: /d
listen-client-urls: http://127.0.0.1:1
advertise-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
max-txn-ops: 9
unsafe-no-fsync: true
watch-progress-notify-interval: 1500000000
auto-compaction-retention: 2
log-outputs: [stderr, /tmp/l]
wal-dir:
client-transport-security:
  cert-file: a
  client-cert-auth: true
peer-transport-security: { cert-file: b, allowed-cn: c }
nonsense: 3
constructor: 4
`;
  const environment = { ETCD_NAME: 'env', ETCD_MAX_TXN_OPS: 'x', ETCD_FOO: '1' };
  const { config, notes } = serve(['--name=flag', '--config-file', 'c.yml'], { environment, ...fromFile(file) });
  expect(config).toMatchObject({
    name: 'n1',
    dataDirectory: '/d',
    walDirectory: undefined,
    txnOperationsMax: 9,
    noFsync: true,
    watchProgressMs: 1500,
    autoCompaction: { mode: 'periodic', retentionMs: 7_200_000 },
    advertiseClientUrls: ['http://127.0.0.1:1', 'http://127.0.0.1:2'],
    log: { outputs: ['stderr', '/tmp/l'] },
    initialCluster: [{ name: 'n1', peerUrls: ['http://localhost:2380'] }],
    tls: {
      client: { files: { cert: { flag: 'cert-file', path: 'a' }, key: undefined }, certAuth: true },
      peer: { files: { cert: { flag: 'peer-cert-file', path: 'b' } }, allowed: { commonNames: ['c'], hostnames: [] } },
    },
  });
  expect(notes).toEqual([
    'warn: loading server configuration from a file: all other flags and environment variables are ignored if provided {"path":"c.yml"}',
    'warn: the config file has keys that are no flags {"path":"c.yml","keys":["nonsense","constructor"]}',
    'warn: scheme is HTTP while key and cert files are present; ignoring key and cert files {"client-url":"http://127.0.0.1:1"}',
    'warn: scheme is HTTP while --client-cert-auth is enabled; ignoring client cert auth for this URL {"client-url":"http://127.0.0.1:1"}',
    'warn: scheme is HTTP while key and cert files are present; ignoring key and cert files {"peer-url":"http://localhost:2380"}',
  ]);
  expect(serve([], { environment: { ETCD_CONFIG_FILE: 'c.yml' }, ...fromFile('{"name": "json"}') }).config.name).toBe(
    'json',
  );
  expect(serve(['--config-file=c.yml'], fromFile('')).config.name).toBe('default');
});

test.each([
  ['max-txn-ops: "abc"', 'c.yml: line 1: invalid value for max-txn-ops: must be a whole number from 0, not "abc".'],
  ['max-txn-ops: -1', 'c.yml: line 1: invalid value for max-txn-ops: must be a whole number from 0, not "-1".'],
  [
    'name: n1\nquota-backend-bytes: 8GB',
    'c.yml: line 2: invalid value for quota-backend-bytes: must be a whole number, not "8GB": write 8GiB, or 8000000000.',
  ],
  ['pre-vote: perhaps', 'c.yml: line 1: invalid value for pre-vote: must be true or false, not "perhaps".'],
  [
    'watch-progress-notify-interval: soon',
    'c.yml: line 1: invalid value for watch-progress-notify-interval: must be whole nanoseconds or a duration like 10m, not "soon".',
  ],
  [
    'initial-cluster-state: old',
    'c.yml: line 1: invalid value for initial-cluster-state: must be new or existing, not "old".',
  ],
  [
    'data-dir: /srv/M\uFFFDller',
    'c.yml: line 1: invalid value for data-dir: has characters that are not UTF-8: save the file as UTF-8.',
  ],
  ['name: [a]', 'c.yml: line 1: invalid value for name: must be text, not ["a"].'],
  ['ETCD_NAME=n1', "c.yml: must be a mapping of flags, with lines such as 'name: n1'."],
  ['name: n1\nhost-whitelist: *.example.org', "c.yml: line 2: a value that begins with * needs quotes: '*'."],
  ['peer-transport-security:\n  <<: tls', 'c.yml: Merge sources must be maps or map aliases.'],
  ['max-txn-ops: 0o', 'c.yml: line 1: invalid value for max-txn-ops: must be a whole number from 0, not "0o".'],
  ['cors: *', "c.yml: line 1: a value that begins with * needs quotes: '*'."],
  ['name: n1\n---\nname: n2', 'c.yml: line 2: a second document begins, but only one is read.'],
  [
    'name: n1\n data-dir: /d',
    'c.yml: line 1: a colon and a space within a value, which then needs quotes, or a wrong indentation.',
  ],
  [
    'peer-transport-security:\n  client-cert-auth: x',
    'c.yml: line 2: invalid value for peer-transport-security.client-cert-auth: must be true or false, not "x".',
  ],
  ['name: n1\n\tdata-dir: /d', 'c.yml: line 2: a tab at the beginning: YAML takes only spaces there.'],
  ['log-level: loud', 'c.yml: unknown level "loud": debug, info, warn, error, panic, fatal are known.'],
  ['client-transport-security: x', 'c.yml: line 1: client-transport-security must be a mapping.'],
])('a bad config file ends with 1: %s', (text, problem) => {
  expect(rejection(['--config-file=c.yml'], fromFile(text))).toBe(problem);
});

test('a configuration file that is missing or not YAML is named', () => {
  expect(rejection(['--config-file=none.yml'])).toMatch(/^cannot read the config file: ENOENT.*none\.yml/);
  const problem = rejection(['--config-file=c.yml'], fromFile('name: n1\ndiscovery-password: [secret'));
  expect(problem).toMatch(/^c\.yml: line 2: Flow sequence/);
  expect(problem).not.toContain('secret');
});

test('a configuration file may be written as people write YAML', () => {
  const file = `
# The keys of etcd's sample file, some as they stand there.
data-dir:
quota-backend-bytes: 2_000_000_000
max-txn-ops: 256.0
bcrypt-cost:\u00A012
cors:
Discovery:
discovery-fallback: 'proxy'
discovery-proxy: ~
proxy: 'off'
strict_reconfig_check: no
unsafe-no-fsync: On
name: no
name: yes
auto-compaction-retention: "1"
watch-progress-notify-interval: 10m
grpc-keepalive-min-time: 3_000_000_000.0
initial-cluster-token: 0123
log–level: “debug”
client-transport-security: &tls
  cert-file: a
  key-file: b
  client-cert-auth: yes
peer-transport-security:
  <<: *tls
  cert-file: c
log-outputs: [stderr]
`;
  for (const text of [file, file.replaceAll('\n', '\r\n'), file.replaceAll('\n', '\r')]) {
    const { config, notes } = serve(['--config-file=c.yml'], fromFile(text));
    expect(config).toMatchObject({
      name: 'yes',
      dataDirectory: 'yes.etcd',
      quotaBytes: 2_000_000_000,
      txnOperationsMax: 256,
      auth: { bcryptCost: 12 },
      strictReconfigCheck: false,
      noFsync: true,
      autoCompaction: { retentionMs: 3_600_000 },
      watchProgressMs: 600_000,
      keepalive: { clientMinMs: 3000 },
      clusterToken: '0123',
      log: { level: 'debug' },
      tls: {
        client: { files: { cert: { path: 'a' }, key: { path: 'b' } }, certAuth: true },
        peer: { files: { cert: { path: 'c' }, key: { path: 'b' } }, certAuth: true },
      },
    });
    expect(notes.filter((note) => !note.includes('scheme is HTTP')).slice(1)).toEqual([
      'warn: the config file has keys more than once: the last counts {"path":"c.yml","keys":["name"]}',
      'warn: flags that have no effect {"--discovery-fallback":"always \'exit\'"}',
    ]);
  }
});

test.each([
  ['a list', 'initial-cluster:\n  - n1=http://a:1\n  - n1=http://a:2\n  - n2=http://b:1'],
  ['a mapping', 'initial-cluster:\n  n1: [http://a:1, http://a:2]\n  n2: http://b:1'],
  ['a list of mappings', 'initial-cluster: [{ n1: http://a:1 }, { n1: http://a:2 }, { n2: http://b:1 }]'],
  ['lines', 'initial-cluster: |\n  n1=http://a:1\n  n1=http://a:2\n  n2=http://b:1\n'],
  ['JSON', '{\n\t// all members\n\t"initial-cluster": {"n1": ["http://a:1", "http://a:2"], "n2": "http://b:1"}\n}'],
])('the members may be %s', (_form, text) => {
  expect(serve(['--config-file=c.yml'], fromFile(text)).config.initialCluster).toEqual([
    { name: 'n1', peerUrls: ['http://a:1', 'http://a:2'] },
    { name: 'n2', peerUrls: ['http://b:1'] },
  ]);
});

test('options in JSON may be YAML', () => {
  const text = 'enable-log-rotation: true\nlog-outputs: /l\nlog-rotation-config-json: { maxsize: 5, compress: true }';
  const { rotation } = serve(['--config-file=c.yml'], fromFile(text)).config.log;
  expect(rotation).toMatchObject({ bytesMax: 5 * 1024 * 1024, isCompressed: true });
});

test.each([
  ['yes', true],
  ['"true"', true],
  ['no', false],
])('a switch among options in JSON may be written as %s', (value, isOn) => {
  const text = `audit-log: /a\naudit-log-rotation-config-json: { compress: ${value}, localtime: ${value} }`;
  const { audit } = serve(['--config-file=c.yml'], fromFile(text)).config;
  expect(audit?.rotation).toMatchObject({ isCompressed: isOn, isLocalTime: isOn });
});

test('a number of revisions may have an exponent, as Helm writes it', () => {
  const { repair } = serve(['--config-file=c.yml'], fromFile('auto-recover-space-min-history: 1e+06')).config;
  expect(repair.minHistory).toEqual({ revisions: 1_000_000 });
});

test('a misspelled key is reported with the flag that was meant, and so is a duration that lacks its unit', () => {
  const text = 'dataDir: /d\nnmae: n1\nwarning-apply-duration: 5000\ngrpc-keepalive-interval: 0';
  expect(serve(['--config-file=c.yml'], fromFile(text)).notes.slice(1)).toEqual([
    'warn: the config file has keys that are no flags {"path":"c.yml","keys":["dataDir (did you mean data-dir?)","nmae (did you mean name?)"]}',
    'warn: durations without a unit are nanoseconds: write 5s for 5 seconds {"path":"c.yml","keys":["warning-apply-duration"]}',
  ]);
});

test('an empty configuration file causes a warning', () => {
  for (const text of ['', '\n', '# name: n1\n']) {
    expect(serve(['--config-file=c.yml'], fromFile(text)).notes[1]).toBe(
      'warn: the configuration file is empty: every flag has its default {"path":"c.yml"}',
    );
  }
});

test('a key that a group has twice causes a warning, too', () => {
  const text = 'client-transport-security:\n  client-cert-auth: true\n  client-cert-auth: false';
  expect(serve(['--config-file=c.yml'], fromFile(text)).notes.slice(1)).toEqual([
    'warn: the config file has keys more than once: the last counts {"path":"c.yml","keys":["client-cert-auth"]}',
  ]);
});

test.each([
  ["initial-cluster-state: ''\nlog-format: ''\nauto-compaction-mode: ''", ''],
  ['watch-progress-notify-interval: 5e+09', 'watch-progress-notify-interval: 5s'],
  ['log-outputs:\n  - stderr\n  -', 'log-outputs: stderr'],
  ['// n1\n{"name": "n1"}', 'name: n1'],
])('a template may write %j', (text, meant) => {
  const configOf = (file: string): unknown => serve(['--config-file=c.yml'], fromFile(file)).config;
  expect(configOf(text)).toEqual(configOf(meant));
});

test('the variable for the file may have quotes and a line end, as all others', () => {
  const environment = { ETCD_CONFIG_FILE: '"c.yml"\r' };
  expect(serve([], { environment, ...fromFile('name: n1') }).config.name).toBe('n1');
});

test('a file needs no advertise-client-urls, as for etcd', () => {
  const { config } = serve(['--config-file=c.yml'], fromFile('listen-client-urls: http://127.0.0.1:1'));
  expect(config.advertiseClientUrls).toEqual(['http://localhost:2379']);
});
