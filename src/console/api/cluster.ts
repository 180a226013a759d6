/** The latest state of the cluster, for all views, and the samples for the charts. */

import { type Signal, signal } from '@preact/signals';
import { call } from './call.ts';
import { NOTHING, type Polled, poll } from './poll.ts';
import { type Sample, sampleOf } from './rates.ts';
import type { Cluster, Member } from './types.ts';

const PERIOD_MS = 1000;

/** Five minutes. */
export const SAMPLES_MAX = 300;

export const cluster: Signal<Polled<Cluster>> = signal(NOTHING);
export const samples: Signal<readonly Sample[]> = signal([]);

export function watchCluster(): () => void {
  let previous: Cluster | undefined;
  const load = async (signal: AbortSignal): Promise<Cluster> => {
    const now = await call<Cluster>('cluster', {}, signal);
    if (previous !== undefined) {
      samples.value = [...samples.value, sampleOf(previous, now, Date.now() / 1000)].slice(-SAMPLES_MAX);
    }
    previous = now;
    return now;
  };
  return poll(PERIOD_MS, load, cluster);
}

/** The member that serves the page. */
export function servingMember({ members, servedBy }: Cluster): Member | undefined {
  return members.find(({ id }) => id === servedBy);
}

/** Whether the store of the serving member has no keys. */
export const isEmpty = (seen: Cluster): boolean => servingMember(seen)?.report?.keys === 0;

/** A member that has not started has no name yet, and a replica need not have one: then its address stands for it. */
export function nameOf({ clientUrls, id, name, peerUrls }: Member): string {
  const [url = ''] = [...clientUrls, ...peerUrls];
  return name || url.replace(/^https?:\/\//, '') || id;
}

/** '0.3.0 (etcd 3.7.1)'. Undefined for a member that has not reported. */
export function versionOf({ report, follows }: Member): string | undefined {
  const { release = '', version } = report ?? follows ?? {};
  if (version === undefined) return undefined;
  return release === '' ? `etcd ${version}` : `${release} (etcd ${version})`;
}
