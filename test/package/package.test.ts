/**
 * The package as its users get it: packed, and installed outside of the checkout, where the examples of the docs run.
 */

import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { build } from 'vite';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { examplesOf, runExample } from '../support/doc-examples.ts';
import { type NpmRegistry, npmRegistry } from '../support/npm-registry.ts';
import { takePorts } from '../support/ports.ts';
import { type RunOptions, runProgram } from '../support/run-program.ts';
import { running, watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { hasTools } from '../support/tools.ts';

const PORT = takePorts();
const TOP = resolve(import.meta.dirname, '../..');
/** npm fetches all that the build needs, and builds. */
const GIT_WITHIN_MS = 400_000;
/** Packages for checks and tests. */
const TOOLS = /biome|oxlint|knip|publint|playwright|axe-core|vitest|fast-check|tsx|etcd3/;
const INSTALL_WITHIN_MS = 120_000;

let directory = '';
let registry: NpmRegistry;
let tarball = '';
/** Where the tarball is installed. */
let app = '';

/** Resolves to what the program says. Rejects if it fails. */
async function succeeds(program: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
  const { code, stdout, stderr } = await runProgram(program, args, options);
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}:\n${stdout}${stderr}`);
  return stdout;
}

const npm = (args: readonly string[], cwd: string, withinMs = INSTALL_WITHIN_MS): Promise<string> =>
  succeeds('npm', args, {
    cwd,
    withinMs,
    // npm 12 installs from git only if that is allowed.
    env: { npm_config_registry: registry.url, npm_config_cache: join(directory, 'cache'), npm_config_allow_git: 'all' },
  });

/** Removes packages that the build does not need. Installing them takes a minute. */
async function withoutTools(path: string): Promise<void> {
  const description = JSON.parse(await readFile(path, 'utf8')) as { devDependencies: Record<string, string> };
  const needed = Object.entries(description.devDependencies).filter(([name]) => !TOOLS.test(name));
  await writeFile(path, JSON.stringify({ ...description, devDependencies: Object.fromEntries(needed) }, undefined, 2));
}

async function emptyDirectory(name: string): Promise<string> {
  const path = join(directory, name);
  await mkdir(path);
  return path;
}

beforeAll(async () => {
  directory = await makeTemporaryDirectory();
  registry = await npmRegistry();
  await npm(['pack', '--ignore-scripts', '--pack-destination', directory], TOP);
  tarball = join(directory, (await readdir(directory)).find((name) => name.endsWith('.tgz')) ?? '');
  app = await emptyDirectory('app');
  await npm(['install', tarball], app);
}, INSTALL_WITHIN_MS);

afterAll(async () => {
  await registry[Symbol.asyncDispose]();
  await removeDirectory(directory);
});

describe('the package', () => {
  test('passes publint', async () => {
    const { buffer } = await readFile(tarball);
    const { messages, pkg } = await publint({ pack: { tarball: buffer }, strict: true });
    expect(messages.map((message) => formatMessage(message, pkg, { color: false }))).toEqual([]);
  });

  test('has neither tests nor sources, and needs no development dependency', async () => {
    const files = await readdir(join(app, 'node_modules/watchraft'), { recursive: true, withFileTypes: true });
    const odd = files.filter((file) => file.isFile() && !/\.(js|json|proto|md|d\.ts)$|^LICENSE$/.test(file.name));
    expect(odd.filter(({ parentPath }) => !parentPath.includes('dist/console'))).toEqual([]);
    // The console is there as it is served.
    expect(odd.map(({ name }) => name)).toContain('index.html.br');
    const { devDependencies } = JSON.parse(await readFile(join(TOP, 'package.json'), 'utf8')) as {
      readonly devDependencies: Readonly<Record<string, string>>;
    };
    const installed = await readdir(join(app, 'node_modules'));
    expect(Object.keys(devDependencies).filter((name) => installed.includes(name))).toEqual([]);
  });
});

test('the files that its modules look for beside themselves are there', async () => {
  const bundle = join(app, 'node_modules/watchraft/dist/bundle');
  const wanted: string[] = [];
  for (const name of await readdir(bundle)) {
    const text = await readFile(join(bundle, name), 'utf8');
    for (const [, path = ''] of text.matchAll(/new URL\("(\.[^"]+)", import\.meta\.url\)/g)) wanted.push(path);
  }
  expect(wanted).toContain('../gen/descriptor.json');
  expect(wanted.filter((path) => !existsSync(join(bundle, path)))).toEqual([]);
});

describe('installed', () => {
  test('it is a program', async () => {
    expect(await succeeds('npx', ['watchraft', '--help'], { cwd: app })).toContain('watchraft [flags]');
    const url = `http://127.0.0.1:${PORT}`;
    const flags = [
      `--data-dir=${join(directory, 'data')}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=http://127.0.0.1:${PORT + 1}`,
      '--log-outputs=stdout',
    ];
    const isReady = (log: string): boolean => log.includes('ready to serve client requests');
    // npx does not hand on the signal that ends it.
    const { stdout } = await runProgram(join(app, 'node_modules/.bin/watchraft'), flags, { until: isReady });
    expect(stdout).toMatch(/"caller":"server\/member-server\.ts:\d+","msg":"ready to serve client requests"/);
  });

  test(
    'installed globally, it is a command',
    async () => {
      const prefix = await emptyDirectory('global');
      await npm(['install', '--global', '--prefix', prefix, tarball], directory);
      expect(await succeeds(join(prefix, 'bin/watchraft'), ['--help'])).toContain('watchraft [flags]');
    },
    INSTALL_WITHIN_MS,
  );

  test.skipIf(!hasTools('git'))(
    'installed from a git repository, it is built',
    async () => {
      const repository = await emptyDirectory('repository');
      const isOwn = (path: string): boolean => !/^\/(\.git|node_modules|dist|src\/gen)$/.test(path.slice(TOP.length));
      await cp(TOP, repository, { recursive: true, filter: isOwn });
      // The package that is packed here has other bytes than the published one.
      const lock = join(repository, 'package-lock.json');
      await writeFile(lock, (await readFile(lock, 'utf8')).replaceAll(/^ *"integrity": .*\n/gm, ''));
      await withoutTools(join(repository, 'package.json'));
      const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
      await succeeds('git', ['init', '-q'], { cwd: repository });
      await succeeds('git', ['add', '-A'], { cwd: repository });
      await succeeds('git', [...author, 'commit', '-qm', 'test'], { cwd: repository });
      const path = await emptyDirectory('from-git');
      await npm(['install', `git+file://${repository}`], path, GIT_WITHIN_MS);
      const [program = ''] = examplesOf('embedding.md');
      await runExample(program, path, '');
    },
    GIT_WITHIN_MS,
  );

  test.each([
    ['client.md', 8],
    ['embedding.md', 3],
  ])('the examples of %s do what they say', async (page, least) => {
    const programs = examplesOf(page);
    expect(programs.length).toBeGreaterThan(least);
    await using member = await running(watchraft, PORT);
    for (const program of programs) await runExample(program, app, member.server.endpoint);
  });

  test('CommonJS programs can require it', async () => {
    const program = "console.log(typeof require('watchraft').startServer, typeof require('watchraft/client').connect)";
    expect(await succeeds(process.execPath, ['--no-warnings', '-e', program], { cwd: app })).toBe(
      'function function\n',
    );
  });
});

test('tools that do not read `exports` find the same files', async () => {
  const { exports, main, types, typesVersions } = JSON.parse(await readFile(join(TOP, 'package.json'), 'utf8'));
  expect({ types, default: main }).toEqual(exports['.']);
  expect(typesVersions['*'].client).toEqual([exports['./client'].types]);
});

test('the client can be bundled', async () => {
  const bundled = await emptyDirectory('bundled');
  await using member = await running(watchraft, PORT);
  const program = `import { connect, textOf } from 'watchraft/client';
const client = connect({ endpoints: ['${member.server.endpoint}'] });
const { revision } = await client.put('bundled', 'yes');
for await (const { kv } of client.watch('bundled', { startRevision: revision })) {
  console.log(textOf(kv.value));
  break;
}
client.close();`;
  await writeFile(join(app, 'program.mjs'), program);
  await build({
    root: app,
    configFile: false,
    logLevel: 'warn',
    ssr: { noExternal: true },
    build: { ssr: 'program.mjs', outDir: bundled, emptyOutDir: true },
  });
  expect(await succeeds(process.execPath, ['program.mjs'], { cwd: bundled })).toBe('yes\n');
});

const TYPED = `
import { ClientError, connect, get, put, textOf } from 'watchraft/client';
import { type ServerOptions, startServer } from 'watchraft';
const options: ServerOptions = { members: 3, maxTxnOps: 5, autoCompactionRetention: '1h' };
await using server = await startServer(options);
await using client = connect(server);
const { kvs } = await client.get('a');
for (const kv of kvs) console.log(textOf(kv.key), kv.modRevision.toFixed());
await client.txn({ success: [put('a', 'b'), get('a')] });
const code: string = new ClientError(14, 'x').code;
const lock = await client.within('team/').lock('jobs', { timeoutMs: 1000, signal: new AbortController().signal });
await client.update('a', (old) => \`\${old?.length}\`, { fence: lock });
const view = await client.view('config/', { parse: (text) => Number(text) });
const value: number | undefined = view.get('config/a');
for await (const leader of client.election('boss').observe()) console.log(leader?.key, value, code);
`;

const WRONG = [
  'client.txn({ success: [42] })',
  "client.put('n', 5)",
  "client.put('n', 'v', { lease: 5 })",
  'startServer({ maxTxnOp: 5 })',
  "startServer({ wire: 'tcp' })",
];

test.each([
  ['nodenext', 'nodenext'],
  ['esnext', 'bundler'],
])('it is typed, and its declarations are right, for module %s and resolution %s', async (module, moduleResolution) => {
  const compilerOptions = {
    strict: true,
    skipLibCheck: false,
    target: 'es2022',
    module,
    moduleResolution,
    noEmit: true,
  };
  const config = `tsconfig.${moduleResolution}.json`;
  const lines = [...TYPED.split('\n'), ...WRONG.map((line) => `void ${line};`)];
  await writeFile(join(app, config), JSON.stringify({ compilerOptions, files: ['program.mts'] }));
  await writeFile(join(app, 'program.mts'), lines.join('\n'));
  const { stdout } = await runProgram(join(TOP, 'node_modules/.bin/tsc'), ['--pretty', 'false', '-p', config], {
    cwd: app,
  });
  const complained = Array.from(stdout.matchAll(/^(\S+)\((\d+),\d+\): error/gm), ([, file, line]) => [
    file,
    lines[Number(line) - 1],
  ]);
  expect(complained, stdout).toEqual(WRONG.map((line) => ['program.mts', `void ${line};`]));
});

test('the examples of the docs are strict TypeScript, too', async () => {
  const programs = ['client.md', 'embedding.md'].flatMap((page) => examplesOf(page, ['js', 'ts']));
  const files = programs.map((_, i) => `example-${i}.mts`);
  for (const [i, program] of programs.entries()) await writeFile(join(app, files[i] ?? ''), program);
  const compilerOptions = {
    strict: true,
    noUncheckedIndexedAccess: true,
    target: 'es2022',
    module: 'nodenext',
    types: ['node'],
    typeRoots: [join(TOP, 'node_modules/@types')],
    noEmit: true,
  };
  await writeFile(join(app, 'tsconfig.examples.json'), JSON.stringify({ compilerOptions, files }));
  expect(await succeeds(join(TOP, 'node_modules/.bin/tsc'), ['-p', 'tsconfig.examples.json'], { cwd: app })).toBe('');
});
