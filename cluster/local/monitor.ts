/**
 * Polls the members for their state: Maintenance Status, which a member serves without asking the others, and the
 * gauges of /metrics. A member that does not respond in time is silent, and its earlier state is not repeated.
 */

import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { text } from 'node:stream/consumers';
import {
  type Client,
  ClientError,
  type ClientTls,
  type Credentials,
  connect,
  type MemberStatus,
} from '../../src/client/index.ts';
import { isListening } from '../process/index.ts';
import { clientEndpointOf } from './layout.ts';
import type { Member } from './member.ts';

/** `guarded`: the member rejects the request, because auth is on and no credentials were given. */
export type Role =
  | 'leader'
  | 'follower'
  | 'candidate'
  | 'learner'
  | 'starting'
  | 'silent'
  | 'guarded'
  | 'paused'
  | 'down';

/** What to do about guarded members. */
export const LOGIN_REQUIRED = 'auth is on: give a user with ETCDCTL_USER=name:password';

export interface Gauges {
  readonly watchers: number;
  readonly slowWatchers: number;
  readonly pendingEvents: number;
  /** Snapshots that it received from other members since it started. */
  readonly snapshotsReceived: number;
}

export interface MemberView {
  readonly name: string;
  readonly endpoint: string;
  readonly pid: number | undefined;
  readonly role: Role;
  readonly status: MemberStatus | undefined;
  readonly gauges: Gauges | undefined;
}

export interface ClusterView {
  readonly members: readonly MemberView[];
  /** The leader of the highest term that has one; undefined if no member knows a leader. */
  readonly leader: string | undefined;
  readonly term: number;
}

const RESPONSE_WITHIN_MS = 700;

const REJECTIONS: ReadonlySet<string | undefined> = new Set(['userEmpty', 'authFailed']);

export class Monitor {
  readonly #tls: ClientTls | undefined;
  readonly #credentials: Credentials | undefined;
  readonly #clients = new Map<string, Client>();
  /** The members' names by id. They stay known while a member is silent, so the leader can always be named. */
  readonly #names = new Map<bigint, string>();
  /** Processes that have responded. */
  readonly #heard = new Set<number>();

  /** `tls` if the members use it, `credentials` for when auth is on. */
  constructor(tls?: ClientTls, credentials?: Credentials) {
    this.#tls = tls;
    this.#credentials = credentials;
  }

  async look(members: readonly Member[]): Promise<ClusterView> {
    const views = await Promise.all(members.map((member) => this.#lookAt(member)));
    const led = views
      .map(({ status }) => status)
      .filter((status) => status !== undefined && status.leader !== 0n)
      .reduce((best, status) => (best === undefined || (status?.term ?? 0) > best.term ? status : best), undefined);
    const term = Math.max(0, ...views.map(({ status }) => status?.term ?? 0));
    return { members: views, leader: led === undefined ? undefined : this.#names.get(led.leader), term };
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  async #lookAt(member: Member): Promise<MemberView> {
    const endpoint = clientEndpointOf(member.addresses);
    const view = { name: member.name, endpoint, pid: member.pid };
    if (member.state !== 'running') return { ...view, role: member.state, status: undefined, gauges: undefined };
    const isNew = view.pid !== undefined && !this.#heard.has(view.pid);
    if (isNew && !(await isListening(member.addresses.clientPort))) {
      return { ...view, role: 'starting', status: undefined, gauges: undefined };
    }
    const [status, gauges] = await Promise.all([this.#status(endpoint), gaugesAt(endpoint, this.#tls)]);
    if (status === 'rejected') return { ...view, role: 'guarded', status: undefined, gauges };
    if (status === undefined) return { ...view, role: isNew ? 'starting' : 'silent', status, gauges };
    this.#names.set(status.memberId, member.name);
    if (view.pid !== undefined) this.#heard.add(view.pid);
    return { ...view, role: roleOf(status), status, gauges };
  }

  async #status(endpoint: string): Promise<MemberStatus | 'rejected' | undefined> {
    let client = this.#clients.get(endpoint);
    if (client === undefined) {
      const [tls, credentials] = [this.#tls, this.#credentials];
      client = connect({ endpoints: [endpoint], tls, credentials, deadlineMs: RESPONSE_WITHIN_MS });
      this.#clients.set(endpoint, client);
    }
    return client
      .status()
      .catch((error: unknown) => (error instanceof ClientError && REJECTIONS.has(error.code) ? 'rejected' : undefined));
  }
}

function roleOf(status: MemberStatus): Role {
  if (status.isLearner) return 'learner';
  if (status.leader === 0n) return 'candidate';
  return status.leader === status.memberId ? 'leader' : 'follower';
}

async function gaugesAt(endpoint: string, tls: ClientTls | undefined): Promise<Gauges | undefined> {
  try {
    return gaugesOf(await text(await metricsOf(endpoint, tls)));
  } catch {
    return undefined;
  }
}

function metricsOf(endpoint: string, tls: ClientTls | undefined): Promise<IncomingMessage> {
  const signal = AbortSignal.timeout(RESPONSE_WITHIN_MS);
  return new Promise((resolve, reject) => {
    const request =
      tls === undefined
        ? getPlain(`http://${endpoint}/metrics`, { signal }, resolve)
        : getSecure(`https://${endpoint}/metrics`, { signal, ...tls }, resolve);
    request.on('error', reject);
  });
}

/** Reads the text of /metrics. Values with different labels are added up. */
export function gaugesOf(metrics: string): Gauges {
  const value = (name: string): number =>
    [...metrics.matchAll(new RegExp(`^etcd_${name}(?:\\{[^}]*\\})? (\\S+)`, 'gm'))].reduce(
      (sum, [, number]) => sum + Number(number),
      0,
    );
  return {
    watchers: value('debugging_mvcc_watcher_total'),
    slowWatchers: value('debugging_mvcc_slow_watcher_total'),
    pendingEvents: value('debugging_mvcc_pending_events_total'),
    snapshotsReceived: value('network_snapshot_receive_success'),
  };
}
