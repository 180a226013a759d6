import { expect, test } from 'vitest';
import { FLAGS, SECTIONS, variableOf } from '../../src/config/flags/flag-table.ts';
import { bootstrapProblem } from '../../src/config/index.ts';
import { PEER_MESSAGE_BYTES_MAX } from '../../src/peer/index.ts';
import { receiveBytesMax } from '../../src/rpc/index.ts';
import { fromFile, rejection, run, serve } from '../support/parsed-flags.ts';

const portTls = (side: string, checkAddress: boolean): object => ({
  side,
  files: {},
  callFiles: {},
  isAuto: false,
  certAuth: false,
  allowed: { commonNames: [], hostnames: [] },
  checkAddress,
});

test('0 streams mean no limit, as in etcd', () => {
  expect(serve(['--max-concurrent-streams=0']).config.streamsMax).toBe(2 ** 32 - 1);
});

test('the help fits on a terminal of 80 columns', () => {
  const parsed = run(['--help']);
  if (parsed.kind !== 'exit') throw new Error('--help does not end');
  expect(parsed.stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
});

test('the defaults are those of etcd', () => {
  const { config, notes } = serve([]);
  const peer = { text: 'http://localhost:2380', scheme: 'http', host: 'localhost', port: 2380 };
  expect(config).toEqual({
    name: 'default',
    dataDirectory: 'default.etcd',
    walDirectory: undefined,
    noFsync: false,
    snapshotEntries: 10_000,
    heartbeatMs: 100,
    electionMs: 1000,
    listenClientUrls: [{ ...peer, text: 'http://localhost:2379', port: 2379 }],
    advertiseClientUrls: ['http://localhost:2379'],
    listenPeerUrls: [peer],
    advertisePeerUrls: ['http://localhost:2380'],
    namesPeerUrls: false,
    initialCluster: [{ name: 'default', peerUrls: ['http://localhost:2380'] }],
    initialClusterState: 'new',
    clusterToken: 'etcd-cluster',
    forceNewCluster: false,
    fastForward: true,
    strictReconfigCheck: true,
    learnersMax: 1,
    repair: { rejoin: false, promoteLearners: false, recoverSpace: false, minHistory: { revisions: 0 } },
    reusePort: false,
    servesGateway: true,
    httpHosts: [],
    httpOrigins: [],
    hostNames: new Set(['localhost']),
    listenClientHttpUrls: [],
    catchUpEntries: 5000,
    quotaBytes: 0,
    memoryQuotaBytes: 0,
    responseQuotaBytes: 0,
    cacheBytes: 0,
    txnOperationsMax: 128,
    usesCertificates: false,
    requestBytesMax: 1_572_864,
    streamsMax: 4_294_967_295,
    wire: 'native',
    keepalive: { clientMinMs: 5000, intervalMs: 7_200_000, timeoutMs: 20_000 },
    autoCompaction: undefined,
    corruptCheckMs: 0,
    compactionBatchRevisionsMax: 1000,
    compactionPauseMs: 0,
    watchProgressMs: 600_000,
    applyWarningMs: 100,
    requestWarningMs: 300,
    metricsExtensive: false,
    listenMetricsUrls: [],
    tls: {
      client: portTls('client', false),
      peer: portTls('peer', true),
      protocol: { minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3', ciphers: [] },
      needsCurrentLists: false,
      selfSignedYears: 1,
    },
    auth: { jwt: undefined, tokenTtlMs: 300_000, bcryptCost: 10 },
    console: 'full',
    log: { level: 'info', format: 'json', outputs: ['default'] },
  });
  expect(notes).toEqual([]);
  expect(bootstrapProblem(config)).toBeUndefined();
});

test('flags may be written as Go takes them; the last of two counts', () => {
  for (const argv of [
    ['--name=n1'],
    ['--name', 'n1'],
    ['-name=n1'],
    ['-name', 'n1'],
    ['--name=x', '--name=n1', '--'],
  ]) {
    expect(serve(argv).config.name, argv.join(' ')).toBe('n1');
  }
  expect(serve(['--name=a=b']).config.name).toBe('a=b');
  expect(serve(['--unsafe-no-fsync', '--name', 'n1']).config).toMatchObject({ noFsync: true, name: 'n1' });
  expect(serve(['--unsafe-no-fsync=false']).config.noFsync).toBe(false);
  expect(serve(['--initial-cluster-token', '-x']).config.clusterToken).toBe('-x');
});

test('flags that take effect reach the configuration', () => {
  const { config, notes } = serve(
    (
      '--data-dir d --wal-dir w --snapshot-count 5 --listen-client-urls http://127.0.0.1:1,http://[::1]:2 ' +
      '--advertise-client-urls http://a:1 --quota-backend-bytes=-1 --quota-memory-bytes=-1 --max-txn-ops 7 --max-request-bytes 99 ' +
      '--max-concurrent-streams 3 --grpc-keepalive-min-time 1s --grpc-keepalive-interval 2s --grpc-keepalive-timeout 3s ' +
      '--compaction-batch-limit 10 --compaction-sleep-interval 4ms --watch-progress-notify-interval 5s ' +
      '--warning-apply-duration 6ms --warning-unary-request-duration 7ms --metrics extensive ' +
      '--listen-metrics-urls http://127.0.0.1:3 --log-level debug --log-format console --log-outputs stderr,/tmp/l'
    ).split(' '),
  );
  expect(config).toMatchObject({
    dataDirectory: 'd',
    walDirectory: 'w',
    snapshotEntries: 5,
    listenClientUrls: [
      { host: '127.0.0.1', port: 1 },
      { host: '::1', port: 2 },
    ],
    advertiseClientUrls: ['http://a:1'],
    quotaBytes: -1,
    memoryQuotaBytes: -1,
    txnOperationsMax: 7,
    requestBytesMax: 99,
    streamsMax: 3,
    keepalive: { clientMinMs: 1000, intervalMs: 2000, timeoutMs: 3000 },
    compactionBatchRevisionsMax: 10,
    compactionPauseMs: 4,
    watchProgressMs: 5000,
    applyWarningMs: 6,
    requestWarningMs: 7,
    metricsExtensive: true,
    listenMetricsUrls: [{ port: 3 }],
    log: { level: 'debug', format: 'console', outputs: ['stderr', '/tmp/l'] },
  });
  expect(notes).toEqual([]);
});

test('every flag accepts its default from the command line, a variable and a file, without a warning', () => {
  const flags = [...FLAGS.values()].filter(({ name }) => name !== 'version' && name !== 'config-file');
  const texts = flags.map((flag) => [flag, flag.initial] as const);
  const line = serve(texts.map(([{ name }, text]) => `--${name}=${text}`));
  expect(line.notes).toEqual([]);

  const set = texts.filter(([, text]) => text !== '');
  const environment = Object.fromEntries(set.map(([{ name }, text]) => [variableOf(name), text]));
  const fromEnvironment = serve([], { environment });
  expect(fromEnvironment.config).toEqual(line.config);
  expect(fromEnvironment.notes.filter((note) => note.startsWith('warn'))).toEqual(
    // An older name does not stand over the one of today.
    flags
      .filter(({ successor }) => successor !== undefined && environment[variableOf(successor)] !== undefined)
      .map(
        ({ name }) =>
          `warn: recognized environment variable, but unused: shadowed by corresponding flag {"variable-name":"${variableOf(name)}"}`,
      ),
  );

  const file = set.map(([{ name }, text]) => `${name}: ${JSON.stringify(text)}`).join('\n');
  const loaded = serve(['--config-file=c.yml'], fromFile(file));
  expect(loaded.config).toEqual(line.config);
  expect(loaded.notes).toHaveLength(1);
});

test('a data directory whose ~ no shell has replaced gets a warning', () => {
  expect(serve(['--data-dir=~/data']).notes.join()).toContain("a directory with the name '~'");
  expect(serve(['--data-dir=${HOME}/data']).notes.join()).toContain("the name '${HOME}'");
  expect(serve(['--data-dir=/home/ann/~data']).notes).toEqual([]);
});

test('every request that is accepted fits into a message between members', () => {
  const { config, notes } = serve(['--max-request-bytes=4294967295']);
  expect(receiveBytesMax(config.requestBytesMax)).toBeLessThan(PEER_MESSAGE_BYTES_MAX);
  expect(notes).toEqual([
    'warn: --max-request-bytes is more than members can send each other; taken as 66060288 {"max-request-bytes":4294967295}',
  ]);
});

test('a flag without effect causes a warning with the reason; one that cannot be honoured is rejected', () => {
  const idle = ['--max-wals=9', '--pre-vote=false', '--experimental-downgrade-check-time=1s', '--snapshot'];
  expect(serve(idle).notes).toEqual([
    'warn: flags that have no effect {"--max-wals":"the log keeps what it needs","--pre-vote":"always on",' +
      '"--downgrade-check-time":"it is known at once","--snapshot":"etcd ignores it, too"}',
  ]);
  expect(rejection(['--enable-v2'])).toBe('--enable-v2 cannot be had: the v2 API is not served.');
  expect(rejection(['--proxy=on'])).toBe('--proxy cannot be had: there is no v2 proxy.');
  expect(rejection(['--discovery=https://discovery.example/x'])).toBe(
    '--discovery cannot be had: use --discovery-endpoints.',
  );
});

test('renamed flags are accepted under both names', () => {
  expect(serve(['--experimental-watch-progress-notify-interval=5s']).config.watchProgressMs).toBe(5000);
  expect(serve([], { environment: { ETCD_EXPERIMENTAL_MAX_LEARNERS: '3' } }).config.learnersMax).toBe(3);
  expect(serve(['--debug']).config.log.level).toBe('debug');
  expect(serve(['--logger=capnslog']).config.log).toEqual(serve([]).config.log);
});

test.each([
  ['--nope', 'flag provided but not defined: -nope'],
  ['--nmae=n1', 'flag provided but not defined: -nmae (did you mean --name?)'],
  ['--nope=3', 'flag provided but not defined: -nope'],
  ['---x', 'bad flag syntax: ---x'],
  ['--=x', 'bad flag syntax: --=x'],
  ['--name', 'flag needs an argument: -name'],
  ['--max-txn-ops=x', 'invalid value "x" for flag -max-txn-ops: parse error: a whole number is wanted'],
  [
    '--quota-backend-bytes=8GB',
    'invalid value "8GB" for flag -quota-backend-bytes: parse error: a whole number is wanted: write 8GiB, or 8000000000',
  ],
  ['--max-txn-ops=-1', 'invalid value "-1" for flag -max-txn-ops: parse error: a whole number is wanted'],
  ['--pre-vote=maybe', 'invalid boolean value "maybe" for -pre-vote: parse error: true or false is wanted'],
  [
    '--grpc-keepalive-min-time=5',
    'invalid value "5" for flag -grpc-keepalive-min-time: parse error: a duration such as 100ms or 1h30m is wanted',
  ],
  [
    '--initial-cluster-state=foo',
    'invalid value "foo" for flag -initial-cluster-state: invalid value: new or existing is wanted',
  ],
  [
    '--listen-client-urls=foo',
    'invalid value "foo" for flag -listen-client-urls: URL scheme must be http, https, unix, or unixs: foo',
  ],
])('a line that cannot be read ends with 2 and the usage: %s', (word, problem) => {
  const parsed = run([word]);
  expect(parsed).toMatchObject({ kind: 'exit', code: 2, stdout: '', notes: [] });
  if (parsed.kind === 'exit') expect(parsed.stderr.split('\n').slice(0, 2)).toEqual([problem, 'Usage:']);
});

test.each([
  ['extra', "'extra' is not a valid flag."],
  ['grpc-proxy start', "'grpc-proxy' is not a valid flag: 'watchraft replica' answers in front of a cluster."],
  ['–name=n1', "'–name=n1' is not a valid flag: write its dashes as '-'."],
  ['--auto-tls false', "'false' is not a valid flag: a switch takes its value after '=', as in --auto-tls=false."],
  ['version', "'version' is not a valid flag: --version is."],
  ['n1.yml', "'n1.yml' is not a valid flag: --config-file takes the path of a configuration file."],
  ['-', "'-' is not a valid flag."],
  ['-- --name=x', "'--name=x' is not a valid flag."],
  [
    '--listen-client-urls=http://127.0.0.1:1',
    '--advertise-client-urls is required when --listen-client-urls is set explicitly.',
  ],
  [
    '--listen-peer-urls=http://example.com:1',
    'expected IP in URL for binding (http://example.com:1): 0.0.0.0 stands for all addresses.',
  ],
  [
    '--listen-metrics-urls=https://127.0.0.1:1',
    'TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme (--listen-metrics-urls).',
  ],
  [
    '--listen-peer-urls=https://127.0.0.1:1 --cert-file=c --key-file=k',
    'cannot listen on TLS for 127.0.0.1:1: KeyFile and CertFile are not presented (--peer-cert-file, --peer-key-file).',
  ],
  ['--max-txn-ops=0', '--max-txn-ops must be at least 1 (set to 0).'],
  ['--max-request-bytes=0', '--max-request-bytes must be at least 1 (set to 0).'],
  ['--cipher-suites=FOO', 'unexpected TLS cipher suite "FOO".'],
  ['--cipher-suites=TLS_RSA_WITH_RC4_128_SHA', 'unexpected TLS cipher suite "TLS_RSA_WITH_RC4_128_SHA".'],
  [
    '--tls-min-version=TLS1.3 --cipher-suites=TLS_AES_128_GCM_SHA256',
    'cipher suites cannot be configured when only TLS1.3 is enabled.',
  ],
  ['--tls-min-version=TLS1.1', 'unexpected TLS version "TLS1.1" (--tls-min-version).'],
  ['--tls-min-version=TLS1.3 --tls-max-version=TLS1.2', 'min version (TLSv1.3) is greater than max version (TLSv1.2).'],
  [
    '--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b',
    'AllowedCN and AllowedHostname are mutually exclusive (cn="a", hostname="b").',
  ],
  ['--advertise-client-urls=http://:1', 'unexpected empty host (http://:1).'],
  ['--election-timeout=200', '--election-timeout[200ms] should be at least as 5 times as --heartbeat-interval[100ms].'],
  ['--election-timeout=60000', '--election-timeout[60000ms] is too long, and should be set less than 50000ms.'],
  ['--heartbeat-interval=0', '--heartbeat-interval must be >0 (set to 0ms).'],
  ['--election-timeout=0', '--election-timeout must be >0 (set to 0ms).'],
  ['--auto-compaction-mode=foo', 'unknown auto-compaction-mode "foo".'],
  [
    '--auto-compaction-retention=1x',
    'error parsing CompactionRetention: time: invalid duration "1x": hours or a duration such as 24h is wanted.',
  ],
  [
    '--auto-compaction-mode=revision --auto-compaction-retention=1h',
    'error parsing CompactionRetention: invalid revision "1h": a number of revisions is wanted.',
  ],
  ['--log-level=loud', 'unknown level "loud": debug, info, warn, error, panic, fatal are known.'],
  ['--log-format=xml', 'unknown log format: xml.'],
  ['--logger=foo', 'unknown logger option "foo".'],
  ['--log-outputs=stdout,default', 'multi logoutput for "default" is not supported yet.'],
  ['--initial-cluster=foo', "error setting up initial cluster: name=url is wanted for each member, not 'foo'."],
  ['--initial-cluster=a=b', 'error setting up initial cluster: URL scheme must be http, https, unix, or unixs: b.'],
  ['--compaction-batch-limit=-1', '--compaction-batch-limit must be at least 0 (set to -1).'],
  [
    '--initial-cluster=default=http://a:1 --discovery-endpoints=http://b:1',
    'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv".',
  ],
])('what cannot be done ends with 1 and an error in the log: %s', (line, problem) => {
  expect(rejection(line.split(' '))).toBe(problem);
});

test('an empty value means the default where it does in etcd', () => {
  const zero = [
    'snapshot-count',
    'max-concurrent-streams',
    'compaction-batch-limit',
    'compaction-sleep-interval',
    'watch-progress-notify-interval',
    'warning-unary-request-duration',
    'auth-token-ttl',
    'self-signed-cert-validity',
  ];
  expect(serve(zero.map((name) => `--${name}=0`)).config).toEqual(serve([]).config);
  const less = ['compaction-sleep-interval', 'corrupt-check-time', 'watch-progress-notify-interval'];
  expect(serve(less.map((name) => `--${name}=-1s`)).config).toEqual(serve([]).config);
});

test('the election timeout must be at least five heartbeats, and is bounded', () => {
  expect(serve(['--heartbeat-interval=100', '--election-timeout=500']).config.electionMs).toBe(500);
  expect(rejection(['--heartbeat-interval=100', '--election-timeout=499'])).toMatch(
    /^--election-timeout\[499ms\] should/,
  );
  expect(serve(['--election-timeout=50000']).config.electionMs).toBe(50_000);
  expect(rejection(['--election-timeout=50001'])).toMatch(/^--election-timeout\[50001ms\] is too long/);
});

test('a flag overrides its variable; unknown variables cause a warning without their values', () => {
  const environment = {
    ETCD_NAME: 'env',
    ETCD_DATA_DIR: 'env-dir',
    ETCD_LOG_LEVEL: '',
    ETCD_FOO: '1',
    ETCD_DATADIR: '/d',
    ETCD_UNSUPPORTED_ARCH: 'arm',
    ETCDCTL_API: '3',
    PATH: '/bin',
    ETCD_DISCOVERY_PASSWORD: 'secret',
  };
  const { config, notes } = serve(['--name=flag'], { environment });
  expect(config).toMatchObject({ name: 'flag', dataDirectory: 'env-dir' });
  expect(notes).toEqual([
    'warn: recognized environment variable, but unused: shadowed by corresponding flag {"variable-name":"ETCD_NAME"}',
    'info: recognized and used environment variable {"variable-name":"ETCD_DATA_DIR"}',
    'info: recognized and used environment variable {"variable-name":"ETCD_DISCOVERY_PASSWORD"}',
    'warn: unrecognized environment variable {"variable-name":"ETCD_DATADIR","did-you-mean":"ETCD_DATA_DIR"}',
    'warn: unrecognized environment variable {"variable-name":"ETCD_FOO"}',
  ]);
  expect(notes.join()).not.toContain('secret');
});

test('ETCD_VERSION is not a flag, and quotes and line ends around values are removed', () => {
  const environment = { ETCD_VERSION: 'v3.5.0', ETCD_NAME: '"n1"\r', ETCD_MAX_TXN_OPS: "'9'", ETCD_DATA_DIR: '"' };
  const { config, notes } = serve([], { environment });
  expect(config).toMatchObject({ name: 'n1', txnOperationsMax: 9, dataDirectory: '"' });
  expect(notes.filter((note) => note.startsWith('warn'))).toEqual([
    'warn: unrecognized environment variable {"variable-name":"ETCD_VERSION"}',
  ]);
});

test('a bad variable ends with 1', () => {
  expect(rejection([], { environment: { ETCD_MAX_TXN_OPS: 'x' } })).toBe(
    'invalid value "x" for ETCD_MAX_TXN_OPS: parse error: a whole number is wanted.',
  );
});

test('clients are pinged once a second at most, and not at all for 0 and less', () => {
  const interval = (text: string): number => serve([`--grpc-keepalive-interval=${text}`]).config.keepalive.intervalMs;
  expect(['30ns', '1500ms', '0', '-1s'].map(interval)).toEqual([1000, 1500, 0, 0]);
});

test.each(['0', '-1s'])('a keepalive timeout without a limit (%s) turns pings off', (text) => {
  const { keepalive } = serve(['--grpc-keepalive-interval=1s', `--grpc-keepalive-timeout=${text}`]).config;
  expect(keepalive.intervalMs).toBe(0);
});

test('progress notifications come at most ten times a second', () => {
  expect(serve(['--watch-progress-notify-interval=10ns']).config.watchProgressMs).toBe(100);
});

test('the addresses and clients of HTTP', () => {
  const { config } = serve([
    '--listen-client-urls=unix://run/etcd.sock,http://127.0.0.1:1,https://127.0.0.1:1/',
    '--advertise-client-urls=http://127.0.0.1:1',
    '--auto-tls',
    '--listen-client-http-urls=http://127.0.0.1:2',
    '--enable-grpc-gateway=false',
    '--host-whitelist=a, b',
    '--cors=https://a.example',
    '--socket-reuse-port',
  ]);
  expect(config).toMatchObject({
    listenClientUrls: [{ text: 'http://127.0.0.1:1' }, { text: 'https://127.0.0.1:1' }, { host: 'run/etcd.sock' }],
    listenClientHttpUrls: [{ port: 2 }],
    servesGateway: false,
    httpHosts: ['a', 'b'],
    httpOrigins: ['https://a.example'],
    reusePort: true,
  });
});

test('a full log file can be rotated', () => {
  const { config } = serve([
    '--enable-log-rotation',
    '--log-outputs=/var/log/etcd.log',
    '--log-rotation-config-json={"maxsize": 5, "maxbackups": 3, "compress": true}',
  ]);
  expect(config.log.rotation).toEqual({
    bytesMax: 5 * 1024 * 1024,
    daysMax: 0,
    filesMax: 3,
    isCompressed: true,
    isLocalTime: false,
  });
  expect(rejection(['--enable-log-rotation'])).toBe('--enable-log-rotation needs a file among --log-outputs.');
  const file = ['--enable-log-rotation', '--log-outputs=/l'];
  expect(rejection([...file, '--log-rotation-config-json={'])).toBe('--log-rotation-config-json is no JSON: {.');
  expect(rejection([...file, '--log-rotation-config-json={"maxage":"x"}'])).toBe(
    '--log-rotation-config-json: maxage is a whole number, not "x".',
  );
});

const compaction = (line: string): unknown => serve(line.split(' ')).config.autoCompaction;

test('a retention is hours, a duration or revisions', () => {
  expect(compaction('--auto-compaction-retention=3')).toEqual({ mode: 'periodic', retentionMs: 10_800_000 });
  expect(compaction('--auto-compaction-retention=5m')).toEqual({ mode: 'periodic', retentionMs: 300_000 });
  expect(compaction('--auto-compaction-mode=revision --auto-compaction-retention=100')).toEqual({
    mode: 'revision',
    keepRevisions: 100,
  });
  expect(compaction('--auto-compaction-mode=revision')).toBeUndefined();
});

test.each([
  ['--name=“n1”', { name: 'n1' }],
  ['--name="n1"', { name: 'n1' }],
  ['--log-level=WARNING', { log: { level: 'warn' } }],
  [
    '--initial-cluster=default =http://n1:1, n2= http://n2:1',
    { initialCluster: [{ name: 'default' }, { name: 'n2' }] },
  ],
  ['--dataDir=/d', { dataDirectory: '/d' }],
  ['--DATA_DIR=/d', { dataDirectory: '/d' }],
  ['--log-format=JSON', { log: { format: 'json' } }],
  ['--tls-min-version=1.3', { tls: { protocol: { minVersion: 'TLSv1.3' } } }],
  ['--election-timeout=5s', { electionMs: 5000 }],
  ['--advertise-client-urls=HTTP://n1:2379', { advertiseClientUrls: ['http://n1:2379'] }],
  [
    '--initial-cluster=default=http://n1:2380,',
    { initialCluster: [{ name: 'default', peerUrls: ['http://n1:2380'] }] },
  ],
])('what etcd or people write is taken: %s', (word, config) => {
  expect(serve([word]).config).toMatchObject(config);
});

test('--initial-cluster must contain the member at its first start', () => {
  const problem = (line: string): string | undefined => bootstrapProblem(serve(line.split(' ')).config);
  const { config } = serve(['--initial-cluster=b=http://h:2,default=http://localhost:2380, b=http://h:1']);
  expect(config.initialCluster).toEqual([
    { name: 'b', peerUrls: ['http://h:1', 'http://h:2'] },
    { name: 'default', peerUrls: ['http://localhost:2380'] },
  ]);
  expect(bootstrapProblem(config)).toBeUndefined();
  expect(problem('--initial-cluster=default=http://127.0.0.1:2380')).toBeUndefined();
  expect(problem('--initial-cluster=bar=http://localhost:2380')).toBe(
    'couldn\'t find local name "default" in the initial cluster configuration: --name must be one of bar',
  );
  expect(problem('--initial-cluster=default=http://127.0.0.1:1')).toBe(
    '--initial-cluster has default=http://127.0.0.1:1 but missing from --initial-advertise-peer-urls=http://localhost:2380. ' +
      'Both must have the same URLs, such as --initial-advertise-peer-urls=http://127.0.0.1:1',
  );
  expect(problem('--initial-cluster=default=http://localhost:2380,b=http://localhost:2380')).toBe(
    'initial cluster default=http://localhost:2380,b=http://localhost:2380 has duplicate url',
  );
});

test('--version and --help', () => {
  expect(run(['--version'])).toEqual({
    kind: 'exit',
    code: 0,
    stderr: '',
    notes: [],
    stdout:
      'etcd Version: 3.7.1\nGit SHA: Not provided\nGo Version: node v20.20.2\nGo OS/Arch: linux/amd64\nwatchraft Version: 0.1.0\n',
  });
  expect(run(['--version', '--nope'])).toMatchObject({ code: 2 });
  for (const word of ['-h', '-help', '--help']) {
    const help = run([word]);
    expect(help).toMatchObject({ code: 0, stderr: '', stdout: expect.stringMatching(/^Usage:/) });
    if (help.kind !== 'exit') continue;
    for (const flag of SECTIONS.flatMap(({ flags }) => flags)) {
      expect(help.stdout).toContain(`\n  --${flag.name} '${flag.initial}'\n`);
    }
  }
});

test.each([
  ['', 'full'],
  ['console: true', 'full'],
  ['console: read-only', 'read-only'],
  ['console: false', 'off'],
  ["console: 'false'", 'off'],
])('a config file may say %j of the console', (text, mode) => {
  expect(serve(['--config-file=c.yml'], fromFile(text)).config.console).toBe(mode);
});

test('browsers may use the advertised and the listed host names', () => {
  const urls = ['--listen-client-urls=http://0.0.0.0:2379', '--advertise-client-urls=http://Etcd.example:2379'];
  expect(serve(urls).config.hostNames).toEqual(new Set(['etcd.example']));
  expect(serve([...urls, '--host-whitelist=a.example,*']).config.hostNames).toEqual(
    new Set(['etcd.example', 'a.example', '*']),
  );
});

test("systemd's journal is no file", () => {
  expect(serve(['--log-outputs=systemd/journal,stderr']).config.log.outputs).toEqual(['stderr']);
});

test('the options of log rotation may be in any case, as in etcd', () => {
  const flags = ['--enable-log-rotation', '--log-outputs=/l', '--log-rotation-config-json={"maxBackups":3,"MaxAge":7}'];
  expect(serve(flags).config.log.rotation).toMatchObject({ filesMax: 3, daysMax: 7 });
});
