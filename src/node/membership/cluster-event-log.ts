/**
 * Writes a log line when a member joins or leaves the cluster, and when an alarm is raised or disarmed. It compares the
 * current state with the one that it reported last, so it works the same for entries and for snapshots.
 *
 *     reported: n1 n2            current: n1 n2 n3            added member n3
 *     reported: n1 n2 n3         current: n1 n3, NOSPACE      removed member n2, alarm raised
 *
 * Messages and field names are etcd's, so that searches for them work.
 */

import type { Logger } from '../../base/index.ts';
import type { Alarm, ClusterMember, Machine } from '../../machine/index.ts';

type LoggedState = Pick<Machine, 'alarms'> & { readonly membership: Pick<Machine['membership'], 'list'> };

export class ClusterEventLog {
  readonly #logger: Logger;
  #members: ReadonlyMap<bigint, ClusterMember>;
  #alarms: ReadonlyMap<string, Alarm>;

  /** `state` is the state at the start. It is logged as it is, not as a change. */
  constructor(logger: Logger, own: { readonly clusterId: bigint; readonly memberId: bigint }, state: LoggedState) {
    this.#logger = logger.child({ 'cluster-id': own.clusterId, 'local-member-id': own.memberId });
    this.#members = membersOf(state);
    this.#alarms = alarmsOf(state);
    for (const { id, name, peerUrls, isLearner } of this.#members.values()) {
      this.#logger.info('recovered/added member from store', {
        'recovered-remote-peer-id': id,
        'recovered-remote-peer-name': name,
        'recovered-remote-peer-urls': peerUrls,
        'recovered-remote-peer-is-learner': isLearner,
      });
    }
    for (const alarm of this.#alarms.values()) this.#logAlarm('an alarm is still raised', alarm);
  }

  logChanges(state: LoggedState): void {
    const members = membersOf(state);
    for (const member of members.values()) this.#logMember(member, this.#members.get(member.id));
    for (const { id, name, peerUrls } of this.#members.values()) {
      if (members.has(id)) continue;
      this.#logger.info('removed member', {
        'removed-remote-peer-id': id,
        'removed-remote-peer-name': name,
        'removed-remote-peer-urls': peerUrls,
      });
    }
    const alarms = alarmsOf(state);
    for (const [key, alarm] of alarms) if (!this.#alarms.has(key)) this.#logAlarm('alarm raised', alarm);
    for (const [key, alarm] of this.#alarms) if (!alarms.has(key)) this.#logAlarm('alarm disarmed', alarm);
    this.#members = members;
    this.#alarms = alarms;
  }

  #logMember({ id, peerUrls, isLearner }: ClusterMember, before: ClusterMember | undefined): void {
    if (before === undefined) {
      this.#logger.info('added member', {
        'added-peer-id': id,
        'added-peer-peer-urls': peerUrls,
        'added-peer-is-learner': isLearner,
      });
      return;
    }
    if (before.isLearner && !isLearner) this.#logger.info('promote member', { 'promoted-member-id': id });
    if (before.peerUrls.join() !== peerUrls.join()) {
      this.#logger.info('updated member', { 'updated-remote-peer-id': id, 'updated-remote-peer-urls': peerUrls });
    }
  }

  #logAlarm(message: string, { memberId, type }: Alarm): void {
    this.#logger.warn(message, { alarm: type.toUpperCase(), from: memberId });
  }
}

const membersOf = ({ membership }: LoggedState): ReadonlyMap<bigint, ClusterMember> =>
  new Map(membership.list().map((member) => [member.id, member]));

const alarmsOf = (state: LoggedState): ReadonlyMap<string, Alarm> =>
  new Map(state.alarms().map((alarm) => [`${alarm.type} ${alarm.memberId}`, alarm]));
