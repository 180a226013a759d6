import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyOf } from '../../src/base/index.ts';
import {
  decodeAddressedRequest,
  decodeLeaseCheckpoint,
  decodeLeaseGrant,
  decodeLeaseKeepAlive,
  decodeLeaseRevoke,
  decodePeerRequest,
  decodePeerResponse,
  encodeAddressedRequest,
  encodeLeaseCheckpoint,
  encodeLeaseGrant,
  encodeLeaseKeepAlive,
  encodeLeaseResponse,
  encodeLeaseRevoke,
  encodePeerRequest,
  encodePeerResponse,
  type PeerRequest,
  type PeerResponse,
} from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';

const id = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
const ttl = fc.integer({ min: 0, max: 9_000_000_000 });

test('the requests of the log are those of etcd’s protocol', () => {
  fc.assert(
    fc.property(
      id,
      ttl,
      fc.array(fc.record({ id, remainingTtl: ttl }), { maxLength: 5 }),
      (some, seconds, checkpoints) => {
        const grant = { kind: 'leaseGrant' as const, id: some, ttl: seconds };
        expect(decodeLeaseGrant(encodeLeaseGrant(grant))).toEqual(grant);
        const granted = pb.LeaseGrantRequest.encode(pb.LeaseGrantRequest.fromObject({ TTL: seconds, ID: `${some}` }));
        expect(decodeLeaseGrant(granted.finish())).toEqual(grant);
        const revoke = { kind: 'leaseRevoke' as const, id: some };
        expect(decodeLeaseRevoke(encodeLeaseRevoke(revoke))).toEqual(revoke);
        const written = { kind: 'leaseCheckpoint' as const, checkpoints };
        expect(decodeLeaseCheckpoint(encodeLeaseCheckpoint(written))).toEqual(written);
        const message = pb.LeaseCheckpointRequest.fromObject({
          checkpoints: checkpoints.map((one) => ({ ID: `${one.id}`, remaining_TTL: one.remainingTtl })),
        });
        expect(decodeLeaseCheckpoint(pb.LeaseCheckpointRequest.encode(message).finish())).toEqual(written);
      },
    ),
    { seed: 51, numRuns: 300 },
  );
});

test('keepalives and their responses are those of etcd’s protocol', () => {
  const uint64 = fc.bigInt(0n, 2n ** 64n - 1n);
  const count = fc.integer({ min: 0, max: 2 ** 50 });
  const header = fc.record({ clusterId: uint64, memberId: uint64, revision: count, term: count });
  fc.assert(
    fc.property(id, ttl, header, (some, seconds, head) => {
      const requested = pb.LeaseKeepAliveRequest.encode(
        pb.LeaseKeepAliveRequest.fromObject({ ID: `${some}` }),
      ).finish();
      expect(decodeLeaseKeepAlive(requested)).toBe(some);
      expect(decodeLeaseKeepAlive(encodeLeaseKeepAlive(some))).toBe(some);
      const response = pb.LeaseKeepAliveResponse.decode(encodeLeaseResponse(head, some, seconds));
      const said = pb.LeaseKeepAliveResponse.toObject(response, { longs: String, defaults: true });
      expect(said).toEqual({
        header: {
          cluster_id: `${head.clusterId}`,
          member_id: `${head.memberId}`,
          revision: `${head.revision}`,
          raft_term: `${head.term}`,
        },
        ID: `${some}`,
        TTL: `${seconds}`,
      });
    }),
    { seed: 52, numRuns: 300 },
  );
});

test('requests between members and their responses survive encoding and decoding', () => {
  const request: fc.Arbitrary<PeerRequest> = fc.oneof(
    fc.record({ kind: fc.constant('renewLeases' as const), ids: fc.array(id) }),
    fc.record({ kind: fc.constant('leaseTime' as const), id, withKeys: fc.boolean() }),
    fc.constant<PeerRequest>({ kind: 'report' }),
    fc.record({ kind: fc.constant('hash' as const), revision: fc.maxSafeNat() }),
  );
  const key = fc.uint8Array({ maxLength: 5 }).map(keyOf);
  const time = fc.record({ ttl: fc.integer({ min: -1, max: 9e9 }), grantedTtl: ttl, keys: fc.array(key) });
  const number = fc.maxSafeNat();
  const memberReport = fc.record({
    version: fc.string(),
    release: fc.string(),
    memoryUsage: fc.constantFrom(undefined, 0, 0.25, 1.5),
    repairs: fc.array(fc.record({ atMs: number, action: fc.string(), what: fc.string(), reason: fc.string() })),
    blockedRepairs: fc.array(fc.record({ repair: fc.string(), reason: fc.string() })),
    atMs: number,
    revision: number,
    appliedIndex: number,
    sizeBytes: number,
    sizeInUseBytes: number,
    quotaBytes: number,
    keys: number,
    puts: number,
    deletes: number,
    ranges: number,
    events: number,
    watchers: number,
    slowWatchers: number,
    delays: fc.array(fc.nat(), { maxLength: 5 }),
    replicas: fc.array(fc.record({ description: fc.string(), revision: fc.nat() }), { maxLength: 3 }),
  });
  const hash = fc.record({ hash: fc.nat(2 ** 32 - 1), compactRevision: fc.integer({ min: -1 }) });
  const storeHash = fc.oneof(hash, fc.constant('hashing' as const), fc.constant(undefined));
  const response: fc.Arbitrary<PeerResponse> = fc.oneof(
    fc.record({ kind: fc.constant('renewedLeases' as const), ttls: fc.array(ttl) }),
    fc.record({ kind: fc.constant('leaseTime' as const), time }),
    fc.record({ kind: fc.constant('report' as const), report: memberReport }),
    fc.record({ kind: fc.constant('hash' as const), hash: storeHash }),
    fc.constant<PeerResponse>({ kind: 'rejected' }),
  );
  fc.assert(
    fc.property(request, response, (requested, responded) => {
      const hello = { clusterId: 1n, from: 2n, to: 3n, protocol: 1 };
      const sent = decodeAddressedRequest(encodeAddressedRequest({ hello, body: encodePeerRequest(requested) }));
      expect(sent.hello).toEqual(hello);
      expect(decodePeerRequest(sent.body)).toEqual(requested);
      expect(decodePeerResponse(encodePeerResponse(responded))).toEqual(responded);
    }),
    { seed: 52, numRuns: 300 },
  );
});

test('requests and responses of a newer version are recognized as unknown', () => {
  expect(decodePeerRequest(Uint8Array.of(0x7a, 0))).toBeUndefined();
  expect(decodePeerResponse(Uint8Array.of(0x7a, 0))).toEqual({ kind: 'rejected' });
});

test.each<[PeerRequest, string]>([
  [{ kind: 'renewLeases', ids: [7n, 0n, -1n] }, '0a130a0208070a000a0b08ffffffffffffffffff01'],
  [{ kind: 'leaseTime', id: 7n, withKeys: true }, '120408071001'],
  [{ kind: 'report' }, '1a00'],
])('the request %# has the bytes that 0.2.0 sends', (message, hex) => {
  expect(Buffer.from(encodePeerRequest(message)).toString('hex')).toBe(hex);
  expect(decodePeerRequest(Buffer.from(hex, 'hex'))).toEqual(message);
});

test.each<[PeerResponse, string]>([
  [{ kind: 'renewedLeases', ttls: [60, 0] }, '0a04083d0801'],
  [{ kind: 'leaseTime', time: { ttl: -1, grantedTtl: 60, keys: ['a'] } }, '121008ffffffffffffffffff01103c1a0161'],
  [{ kind: 'rejected' }, ''],
])('the response %# has the bytes that 0.2.0 sends', (message, hex) => {
  expect(Buffer.from(encodePeerResponse(message)).toString('hex')).toBe(hex);
  expect(decodePeerResponse(Buffer.from(hex, 'hex'))).toEqual(message);
});
