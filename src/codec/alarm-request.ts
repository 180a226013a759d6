/** etcdserverpb.AlarmRequest as plain data: the only request of Maintenance that goes through the log. */

import type { Bytes } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import { decodeMessage, encodeMessage, uint64Of } from './generated.ts';

export interface AlarmOperation {
  readonly kind: 'alarm';
  readonly action: 'get' | 'activate' | 'deactivate';
  readonly memberId: bigint;
  readonly alarm: 'none' | 'nospace' | 'corrupt';
}

const ACTIONS: readonly AlarmOperation['action'][] = ['get', 'activate', 'deactivate'];
const ALARMS: readonly AlarmOperation['alarm'][] = ['none', 'nospace', 'corrupt'];

/** An unknown action is read as GET, an unknown alarm as none. (etcd 3.4 crashes at an unknown action.) */
export function decodeAlarm(bytes: Bytes): AlarmOperation {
  const { action, memberID, alarm } = decodeMessage(pb.AlarmRequest, bytes);
  return {
    kind: 'alarm',
    action: ACTIONS[action] ?? 'get',
    memberId: uint64Of(memberID),
    alarm: ALARMS[alarm] ?? 'none',
  };
}

/** The encoded request, for one that a member makes itself. */
export function encodeAlarm({ action, memberId, alarm }: AlarmOperation): Bytes {
  return encodeMessage(pb.AlarmRequest, {
    action: ACTIONS.indexOf(action),
    memberID: memberId,
    alarm: ALARMS.indexOf(alarm),
  });
}
