import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeMembersRequest,
  decodePeerMembers,
  encodeMembersRequest,
  encodePeerMembers,
  ProtocolError,
} from '../../src/codec/index.ts';
import { watchraftpb as pb } from '../../src/gen/etcd.js';

const id = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const urls = fc.array(fc.string(), { maxLength: 3 });
const members = fc.record({
  clusterId: id,
  members: fc.array(fc.record({ id, name: fc.string(), peerUrls: urls, clientUrls: urls, isLearner: fc.boolean() }), {
    maxLength: 4,
  }),
});

test('members survive encoding and decoding, and match the protocol file', () => {
  fc.assert(
    fc.property(members, (sent) => {
      const bytes = encodePeerMembers(sent);
      expect(decodePeerMembers(bytes)).toEqual(sent);
      const read = pb.PeerMembersResponse.toObject(pb.PeerMembersResponse.decode(bytes), {
        longs: String,
        arrays: true,
        defaults: true,
      });
      expect(read).toEqual({
        cluster_id: String(sent.clusterId),
        verdict: null,
        members: sent.members.map((member) => ({
          id: String(member.id),
          name: member.name,
          peer_urls: member.peerUrls,
          client_urls: member.clientUrls,
          is_learner: member.isLearner,
        })),
      });
    }),
    { seed: 11, numRuns: 300 },
  );
});

test('rejoin requests and verdicts survive encoding and decoding', () => {
  const loss = fc.constantFrom('empty', 'corrupt', 'outdated', 'removed');
  const request = fc.record({ name: fc.string(), peerUrls: urls, loss, formerId: id });
  const verdict = fc.oneof(
    fc.record({ kind: fc.constant('join'), id }),
    fc.record({ kind: fc.constant('wait'), reason: fc.string() }),
    fc.record({ kind: fc.constant('notMember'), reason: fc.string() }),
    fc.record({ kind: fc.constantFrom('notLeader', 'blank', 'lost') }),
  );
  fc.assert(
    fc.property(fc.option(request, { nil: undefined }), members, verdict, (sent, list, judged) => {
      expect(decodeMembersRequest(encodeMembersRequest(sent))).toEqual(sent);
      expect(decodePeerMembers(encodePeerMembers({ ...list, verdict: judged })).verdict).toEqual(judged);
    }),
    { seed: 11, numRuns: 200 },
  );
});

test('garbage is an error', () => {
  expect(() => decodePeerMembers(Uint8Array.of(0x12, 9))).toThrow(ProtocolError);
});
