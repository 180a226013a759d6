/**
 * Passwords as bcrypt hashes, in etcd's form. Making or comparing one takes tens of milliseconds of CPU time, by
 * design. A thread of its own does this, one password at a time, so that neither the event loop nor the threads that
 * write to the disk are blocked.
 *
 * For an unknown user, the password is compared with a hash that matches no known password. So neither the response nor
 * its time reveals which users exist.
 */

import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import type * as bcryptjs from 'bcryptjs';
import { RequestError } from '../../base/index.ts';

/** bcrypt ignores further bytes. */
const PASSWORD_BYTES_MAX = 72;

/** Passwords that may wait. More are rejected. */
export const PASSWORDS_WAITING_MAX = 256;

/** The thread's program, as text: it works wherever this file is installed. */
const THREAD = `
const { parentPort, workerData } = require('node:worker_threads');
const bcrypt = require(workerData);
parentPort.on('message', ({ password, hash, cost }) => {
  if (hash === undefined) return parentPort.postMessage(bcrypt.hashSync(password, cost));
  try {
    parentPort.postMessage(bcrypt.compareSync(password, hash));
  } catch {
    // The stored hash is malformed, so no password matches it.
    parentPort.postMessage(false);
  }
});
`;

type JobResult = ReturnType<typeof bcryptjs.hashSync> | ReturnType<typeof bcryptjs.compareSync>;

interface PasswordJob {
  readonly message: { readonly password: string; readonly hash?: string; readonly cost?: number };
  readonly resolve: (response: JobResult) => void;
  readonly reject: (error: Error) => void;
}

export class Passwords {
  readonly #cost: number;
  /** In order of arrival. The first one is being worked on. */
  readonly #jobs: PasswordJob[] = [];
  #worker: Worker | undefined;
  readonly #unknown: string;

  constructor(cost: number) {
    this.#cost = cost;
    this.#unknown = randomHash(cost);
  }

  /** Rejects with RequestError passwordTooLong, tooManyRequests. */
  async hash(password: string): Promise<string> {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) throw new RequestError('passwordTooLong');
    const response = await this.#run({ password, cost: this.#cost });
    if (typeof response !== 'string') throw new Error('a password could not be hashed');
    return response;
  }

  /**
   * Whether the password fits the hash; '' if there is no such user. Takes the same time either way. Rejects with
   * RequestError tooManyRequests.
   */
  async isRight(password: string, hash: string): Promise<boolean> {
    const response = await this.#run({ password, hash: hash === '' ? this.#unknown : hash });
    return hash !== '' && response === true && Buffer.byteLength(password) <= PASSWORD_BYTES_MAX;
  }

  /** Ends the thread. Pending jobs fail. */
  async close(): Promise<void> {
    this.#failed(new RequestError('stopped'));
    await this.#worker?.terminate();
    this.#worker = undefined;
  }

  #run(message: PasswordJob['message']): Promise<JobResult> {
    if (this.#jobs.length >= PASSWORDS_WAITING_MAX) return Promise.reject(new RequestError('tooManyRequests'));
    return new Promise((resolve, reject) => {
      this.#jobs.push({ message, resolve, reject });
      if (this.#jobs.length === 1) this.#next();
    });
  }

  #next(): void {
    const job = this.#jobs[0];
    if (job !== undefined) this.#thread().postMessage(job.message, []);
  }

  #thread(): Worker {
    if (this.#worker !== undefined) return this.#worker;
    const library = createRequire(import.meta.url).resolve('bcryptjs');
    // Without the options of the process: with --input-type=module the code would not run.
    const worker = new Worker(THREAD, { eval: true, workerData: library, execArgv: [] });
    // The thread does not keep the process running.
    worker.unref();
    worker.on('message', (response: JobResult) => {
      this.#jobs.shift()?.resolve(response);
      this.#next();
    });
    worker.on('error', (error) => {
      if (this.#worker === worker) this.#worker = undefined;
      this.#failed(error);
    });
    this.#worker = worker;
    return worker;
  }

  #failed(error: Error): void {
    for (const job of this.#jobs.splice(0)) job.reject(error);
  }
}

/** What bcrypt could have made of a password that nobody knows: its version, the cost, and 53 characters. */
export function randomHash(cost: number): string {
  const characters = randomBytes(40).toString('base64').replaceAll('+', '.').slice(0, 53);
  return `$2a$${String(cost).padStart(2, '0')}$${characters}`;
}
