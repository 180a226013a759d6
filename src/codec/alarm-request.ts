/** etcdserverpb.AlarmRequest as plain data: the only request of Maintenance that goes through the log. */

import type { Bytes } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { AlarmRequest } from '../machine/index.ts';
import { encodeMessage } from './generated.ts';
import { ProtoReader } from './proto-reader.ts';

const ACTIONS: readonly AlarmRequest['action'][] = ['get', 'activate', 'deactivate'];
const ALARMS: readonly AlarmRequest['alarm'][] = ['none', 'nospace', 'corrupt'];

/**
 * An unknown action is read as GET, an unknown alarm as none. (etcd 3.4 crashes at an unknown action.) The generated
 * class would skip a field of the wrong type. Earlier releases skip such an entry, and all members must apply alike.
 */
export function decodeAlarm(bytes: Bytes): AlarmRequest {
  let action = 0;
  let memberId = 0n;
  let alarm = 0;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) action = reader.number();
    else if (reader.field === 2) memberId = reader.uint64();
    else if (reader.field === 3) alarm = reader.number();
    else reader.skip();
  }
  return { kind: 'alarm', action: ACTIONS[action] ?? 'get', memberId, alarm: ALARMS[alarm] ?? 'none' };
}

/** The encoded request, for one that a member makes itself. */
export function encodeAlarm({ action, memberId, alarm }: AlarmRequest): Bytes {
  return encodeMessage(pb.AlarmRequest, {
    action: ACTIONS.indexOf(action),
    memberID: memberId,
    alarm: ALARMS.indexOf(alarm),
  });
}
