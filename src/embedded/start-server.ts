/**
 * A server inside of a program. It has one member, or several that form a cluster.
 *
 *     await using server = await startServer();
 *     const client = connect(server);
 *
 * It leaves the process alone: it catches no signals, reads no arguments or variables, and sets no exit code.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Logger } from '../base/index.ts';
import { raftId } from '../codec/index.ts';
import { createLogger } from '../ops/index.ts';
import { EmbeddedMember } from './member.ts';
import { configOfOptions, wrongOption } from './options.ts';
import { HeldPorts, type MemberPlan, plansOf } from './plan.ts';
import type { ServerOptions } from './server-options.ts';

/** A server that runs in this process. Made by `startServer`. It keeps the process alive until it is closed. */
export interface RunningServer extends AsyncDisposable {
  /** Where clients reach it, one URL for each member: `http://127.0.0.1:41873`. `connect(server)` takes them. */
  readonly endpoints: readonly string[];
  /** The directory of its data. */
  readonly dataDir: string;
  /** Aborted if a member stops by itself, for example because its disk has failed. The reason is the error. */
  readonly signal: AbortSignal;
  /** Stops the server. Calls in flight end. Resolves when everything is closed and a temporary directory is removed. */
  close(): Promise<void>;
}

/**
 * Starts a server in this process. Resolves when it serves clients. Rejects with a TypeError for a wrong option, or
 * with an Error that says why the server cannot start. Leaves nothing open then.
 */
export async function startServer(options: ServerOptions = {}): Promise<RunningServer> {
  const isTemporary = options.dataDir === undefined;
  const dataDir = isTemporary ? await mkdtemp(join(tmpdir(), 'watchraft-')) : directoryOf(options.dataDir);
  const ports = new HeldPorts();
  const members: EmbeddedMember[] = [];
  const release = async (): Promise<void> => {
    for (const member of members) member.end();
    await Promise.all(members.map(({ ended }) => ended));
    ports.close();
    if (isTemporary) await rm(dataDir, { recursive: true, force: true });
  };
  try {
    const { logLevel = 'error', unsafeNoFsync = isTemporary } = options;
    const plans = await plansOf({ ...options, logLevel, unsafeNoFsync }, dataDir, ports);
    for (const plan of plans) members.push(startMember(plan, ports, plans.length === 1));
    if (members.length > 1) await sharePeerUrls(members, plans);
    await Promise.all(members.map(({ ready }) => ready));
    return new EmbeddedServer(members, {
      endpoints: plans.flatMap((plan) => plan.advertiseClientUrls),
      dataDir,
      release,
    });
  } catch (error) {
    await release();
    throw error;
  }
}

/** The absolute path: the program may change its working directory. */
function directoryOf(dataDir: unknown): string {
  if (typeof dataDir === 'string' && dataDir !== '') return resolve(dataDir);
  throw wrongOption('dataDir', dataDir, 'it must be the path of a directory');
}

/** `isAlone`: whether it is the only member in this process. */
function startMember(plan: MemberPlan, ports: HeldPorts, isAlone: boolean): EmbeddedMember {
  const { config, notes } = configOfOptions(plan);
  const logger = createLogger(config.log);
  const own: Logger = logger.child({ member: config.name });
  for (const { level, message, fields } of notes) own[level](message, fields);
  const held = {
    listenClientUrls: ports.handOver(config.listenClientUrls),
    listenPeerUrls: ports.handOver(config.listenPeerUrls),
    listenMetricsUrls: ports.handOver(config.listenMetricsUrls),
    listenClientHttpUrls: ports.handOver(config.listenClientHttpUrls),
  };
  const member = new EmbeddedMember({ ...config, ...held }, own, isAlone);
  void member.ended.then(() => logger.close());
  return member;
}

/** Gives each member the peer URLs of the others. Their data still has the ports of the last run. */
async function sharePeerUrls(members: readonly EmbeddedMember[], plans: readonly MemberPlan[]): Promise<void> {
  const failed = Promise.all(members.map(({ ready }) => ready)).then(() => []);
  const nodes = await Promise.race([Promise.all(members.map(({ node }) => node)), failed]);
  for (const [at, { memberId }] of nodes.entries()) {
    const urls = plans[at]?.initialAdvertisePeerUrls ?? [];
    for (const node of nodes) if (node.memberId !== memberId) node.peers.met({ id: raftId(memberId), urls });
  }
}

interface ServerHandle extends Pick<RunningServer, 'endpoints' | 'dataDir'> {
  readonly release: () => Promise<void>;
}

class EmbeddedServer implements RunningServer {
  readonly endpoints: readonly string[];
  readonly dataDir: string;
  readonly #release: () => Promise<void>;
  readonly #failure = new AbortController();
  #closed: Promise<void> | undefined;

  constructor(members: readonly EmbeddedMember[], { endpoints, dataDir, release }: ServerHandle) {
    this.endpoints = endpoints;
    this.dataDir = dataDir;
    this.#release = release;
    for (const { ended } of members) {
      void ended.then((error) => {
        if (error !== undefined) this.#failure.abort(error);
      });
    }
  }

  get signal(): AbortSignal {
    return this.#failure.signal;
  }

  close(): Promise<void> {
    this.#closed ??= this.#release();
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
