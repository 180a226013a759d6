/** A kube-apiserver as a process, which keeps its objects in the members that it is given, and a client of it. */

import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createWriteStream, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Agent, type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const TOKEN = 'the-password-of-admin';
const READY_WITHIN_MS = 120_000;
const CALL_WITHIN_MS = 15_000;

/** An object, a list or a status of Kubernetes, as JSON. */
export interface KubeObject {
  readonly kind?: string;
  readonly code?: number;
  readonly reason?: string;
  readonly message?: string;
  readonly metadata?: {
    readonly name?: string;
    readonly resourceVersion?: string;
    readonly continue?: string;
    readonly [field: string]: unknown;
  };
  readonly items?: readonly KubeObject[];
  readonly data?: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

export interface WatchEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: KubeObject;
}

export interface ApiResponse {
  readonly status: number;
  readonly body: KubeObject;
}

export class ApiServer {
  readonly #process: ChildProcess;
  readonly #agent: Agent;
  readonly #port: number;

  private constructor(child: ChildProcess, port: number, certificate: Buffer) {
    this.#process = child;
    this.#port = port;
    this.#agent = new Agent({ keepAlive: true, ca: certificate });
  }

  /**
   * `program` is a kube-apiserver, `directory` for its keys and its log, `endpoints` where the members are. Resolves
   * when it is ready.
   */
  static async start(
    program: string,
    directory: string,
    port: number,
    endpoints: readonly string[],
  ): Promise<ApiServer> {
    mkdirSync(directory, { recursive: true });
    const file = (name: string): string => join(directory, name);
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(file('accounts.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
    writeFileSync(file('tokens.csv'), `${TOKEN},admin,1,system:masters\n`, { mode: 0o600 });
    const child = spawn(program, [
      `--etcd-servers=${endpoints.map((endpoint) => `http://${endpoint}`).join(',')}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      `--secure-port=${port}`,
      `--cert-dir=${directory}`,
      `--token-auth-file=${file('tokens.csv')}`,
      `--service-account-key-file=${file('accounts.key')}`,
      `--service-account-signing-key-file=${file('accounts.key')}`,
      '--service-account-issuer=https://kubernetes.default.svc',
      '--service-cluster-ip-range=10.0.0.0/24',
      '--disable-admission-plugins=ServiceAccount',
    ]);
    const log = createWriteStream(file('log'));
    child.stdout.pipe(log, { end: false });
    child.stderr.pipe(log, { end: false });
    process.on('exit', () => child.kill('SIGKILL'));
    const giveUpAt = Date.now() + READY_WITHIN_MS;
    for (;;) {
      if (existsSync(file('apiserver.crt'))) {
        const server = new ApiServer(child, port, readFileSync(file('apiserver.crt')));
        const ready = await server.call('GET', '/api/v1/namespaces/default').catch(() => undefined);
        if (ready?.status === 200) return server;
      }
      if (child.exitCode !== null) throw new Error(`the kube-apiserver ended: see ${file('log')}`);
      if (Date.now() > giveUpAt) {
        child.kill('SIGKILL');
        throw new Error(`the kube-apiserver was not ready within ${READY_WITHIN_MS} ms: see ${file('log')}`);
      }
      await sleep(200);
    }
  }

  /** Rejects if no response comes. */
  call(method: string, path: string, body?: KubeObject): Promise<ApiResponse> {
    return new Promise((resolve, reject) => {
      const signal = AbortSignal.timeout(CALL_WITHIN_MS);
      const outgoing = request({ ...this.#options(method, path), signal }, (response) => {
        response.setEncoding('utf8');
        let text = '';
        response.on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('error', reject);
        response.on('end', () => {
          const isJson = response.headers['content-type']?.includes('json') === true;
          const said = isJson ? (JSON.parse(text) as KubeObject) : { message: text };
          resolve({ status: response.statusCode ?? 0, body: said });
        });
      });
      outgoing.on('error', reject);
      outgoing.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  /** Events, until the server ends the watch, or the consumer stops. */
  async *watch(path: string, signal: AbortSignal): AsyncGenerator<WatchEvent, void> {
    const outgoing = request({ ...this.#options('GET', path), signal }).end();
    const [response] = (await once(outgoing, 'response')) as [NodeJS.ReadableStream];
    for await (const line of createInterface({ input: response })) yield JSON.parse(line) as WatchEvent;
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    const gone = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await gone;
  }

  #options(method: string, path: string): RequestOptions {
    const headers = { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/json' };
    return { host: '127.0.0.1', port: this.#port, agent: this.#agent, method, path, headers };
  }
}
