/**
 * A server in a process of its own. It is started directly, so that signals reach its pid; it is polled until it
 * responds; and it ends by a signal. Any server with etcd's flags will do.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError, type ClientTls, connect } from '../../src/client/index.ts';
import { isListening } from './listening.ts';
import { serverSaid } from './server-output.ts';

export interface ServerOptions {
  /** The program and its first arguments. */
  readonly command: readonly [string, ...string[]];
  readonly dataDir: string;
  /** On 127.0.0.1. */
  readonly clientPort: number;
  /** Options to reach a client port with TLS. */
  readonly tls?: ClientTls | undefined;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const READY_WITHIN_MS = 120_000;
const PROBE_EVERY_MS = 20;
/** The newest output is kept for error messages. */
const OUTPUT_CHARACTERS_MAX = 16 * 1024;

export class ServerProcess {
  readonly endpoint: string;
  readonly pid: number;
  readonly #child: ChildProcess;
  readonly #exited: Promise<Exit>;
  readonly #killWithUs: () => void;
  #exit: Exit | undefined;
  #output = '';

  private constructor(child: ChildProcess, pid: number, endpoint: string) {
    this.#child = child;
    this.pid = pid;
    this.endpoint = endpoint;
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8');
      stream?.on('data', (text: string) => {
        this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS_MAX);
        serverSaid(child.spawnfile, pid, () => text);
      });
    }
    this.#killWithUs = () => void child.kill('SIGKILL');
    // It comes first: the server must have stopped before its files are removed.
    process.prependListener('exit', this.#killWithUs);
    this.#exited = new Promise((resolve) => {
      // Not 'exit': its last output may come after that.
      child.on('close', (code, signal) => {
        process.off('exit', this.#killWithUs);
        this.#exit = { code, signal };
        resolve(this.#exit);
      });
    });
  }

  /** Starts a server and resolves when it responds. Rejects with its last output if it ends or takes too long. */
  static async start(options: ServerOptions): Promise<ServerProcess> {
    // It would be taken for the new server.
    if (await isListening(options.clientPort))
      throw new Error(`something listens on port ${options.clientPort} already`);
    const [program, ...first] = options.command;
    const url = `${options.tls === undefined ? 'http' : 'https'}://127.0.0.1:${options.clientPort}`;
    const flags = ['--data-dir', options.dataDir, '--listen-client-urls', url, '--advertise-client-urls', url];
    const child = spawn(program, [...first, ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...options.env },
    });
    if (child.pid === undefined) {
      const [error] = (await once(child, 'error')) as [Error];
      throw new Error(`${program} could not be started: ${error.message}`, { cause: error });
    }
    const server = new ServerProcess(child, child.pid, `127.0.0.1:${options.clientPort}`);
    try {
      await server.#ready(options);
    } catch (error) {
      await server.kill('SIGKILL');
      throw error;
    }
    return server;
  }

  /** The newest part of its standard output and standard error. */
  get output(): string {
    return this.#output;
  }

  get running(): boolean {
    return this.#exit === undefined;
  }

  /** Resolves when the process is gone. */
  get exited(): Promise<Exit> {
    return this.#exited;
  }

  /** Sends the signal and resolves when the process is gone. */
  kill(signal: NodeJS.Signals = 'SIGTERM'): Promise<Exit> {
    if (this.running) this.#child.kill(signal);
    return this.#exited;
  }

  async #ready({ clientPort, tls }: ServerOptions): Promise<void> {
    const giveUpAt = Date.now() + READY_WITHIN_MS;
    const client = connect({ endpoints: [this.endpoint], tls, deadlineMs: 1000 });
    try {
      for (;;) {
        const rejected = (await isListening(clientPort))
          ? await client.get('\0', { limit: 1, keysOnly: true }).then(
              () => undefined,
              (error: unknown) => error,
            )
          : new Error('nothing listens at its port');
        if (rejected === undefined || isOurRejection(rejected)) return;
        if (this.#exit !== undefined) {
          throw new Error(`the server ended before it was ready (${describe(this.#exit)}):\n${this.#output}`);
        }
        if (Date.now() > giveUpAt) {
          throw new Error(`the server was not ready within ${READY_WITHIN_MS} ms:\n${this.#output}`, {
            cause: rejected,
          });
        }
        await sleep(PROBE_EVERY_MS);
      }
    } finally {
      client.close();
    }
  }
}

/** A server with auth on rejects this request, but it does respond. */
function isOurRejection(error: unknown): boolean {
  return error instanceof ClientError && (error.code === 'userEmpty' || error.code === 'permissionDenied');
}

function describe(exit: Exit): string {
  return exit.signal === null ? `exit code ${exit.code}` : `signal ${exit.signal}`;
}
