import { expect, test } from 'vitest';
import { RequestError } from '../../src/base/index.ts';
import { joined } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { downgrade } from '../../src/rpc/maintenance.ts';
import { FakeMember } from '../support/fake-member.ts';

const { CANCEL, ENABLE, VALIDATE } = pb.DowngradeRequest.DowngradeAction;

function outcomeOf(action: pb.DowngradeRequest.DowngradeAction, version: string): string {
  const request = pb.DowngradeRequest.encode({ action, version }).finish();
  try {
    return pb.DowngradeResponse.decode(joined(downgrade(new FakeMember(), request))).version;
  } catch (error) {
    if (error instanceof RequestError) return error.code;
    throw error;
  }
}

test.each([VALIDATE, ENABLE])('a downgrade is rejected as by etcd: %s', (action) => {
  const responses = (...versions: readonly string[]): ReadonlySet<string> =>
    new Set(versions.map((version) => outcomeOf(action, version)));
  expect(responses('3.6', '3.6.0', '3.6.14-rc.1')).toEqual(new Set(['noDowngrade']));
  expect(responses('3.5', '3.7', '2.6', '3.8.0')).toEqual(new Set(['invalidDowngradeTarget']));
  expect(responses('', '3', 'abc', 'v3.6', '3.6.0.0', '3.6-rc')).toEqual(new Set(['badDowngradeVersion']));
});

test('a cancellation without a downgrade is rejected', () => {
  expect(outcomeOf(CANCEL, '')).toBe('3.7');
});
