/**
 * Maintenance.Downgrade. In etcd it prepares a cluster for members that are one minor version older. Here that is never
 * possible: neither an older version of this server nor etcd could read the data. So the response says so before an
 * operator stops a member for it.
 *
 *     VALIDATE, ENABLE   3.6          rejected: no older version can take over
 *                        3.5, 3.7     rejected as in etcd, which goes back one minor version at a time
 *                        abc          rejected: not a version
 *     CANCEL                          rejected: no downgrade is in progress
 */

import { type Bytes, CLUSTER_VERSION, RequestError } from '../base/index.ts';
import { etcdserverpb as pb } from '../gen/etcd.js';
import type { Member } from '../node/index.ts';
import type { Message } from '../wire/index.ts';
import { headerOf } from './header.ts';
import { decodeMessage, encodeMessage, headerFields } from './message.ts';

/** '3.6', '3.6.0', or with a suffix. */
const VERSION = /^(\d+)\.(\d+)(?:\.\d+(?:[-+].*)?)?$/;

const [, MAJOR = '', MINOR = ''] = VERSION.exec(CLUSTER_VERSION) ?? [];

export function downgrade(member: Member, request: Bytes): Message {
  const { action, version } = decodeMessage(pb.DowngradeRequest, request);
  if (action !== pb.DowngradeRequest.DowngradeAction.CANCEL) throw new RequestError(rejectionOf(version ?? ''));
  return encodeMessage(pb.DowngradeResponse, {
    header: headerFields(headerOf(member)),
    version: `${MAJOR}.${MINOR}`,
  });
}

function rejectionOf(target: string): 'badDowngradeVersion' | 'invalidDowngradeTarget' | 'noDowngrade' {
  const [whole, major, minor] = VERSION.exec(target) ?? [];
  if (whole === undefined) return 'badDowngradeVersion';
  return major === MAJOR && Number(minor) === Number(MINOR) - 1 ? 'noDowngrade' : 'invalidDowngradeTarget';
}
