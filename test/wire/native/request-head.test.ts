import { expect, test } from 'vitest';
import { HeaderDecoder } from '../../../src/wire/native/header-decoder.ts';
import { HEADER_LIST_BYTES_MAX } from '../../../src/wire/native/limits.ts';
import { RequestHeads } from '../../../src/wire/native/request-head.ts';

const text = (value: string): number[] => [value.length, ...Buffer.from(value)];

/** :method POST, :scheme http, the path, and a content-type that stays out of the table (RFC 7541, section 6). */
const block = (path: readonly number[]): Buffer =>
  Buffer.from([0x83, 0x86, ...path, 0x0f, 0x10, ...text('application/grpc')]);
const adding = (path: string): Buffer => block([0x44, ...text(path)]);
const NEWEST = block([0xbe]);
const OLDER = block([0xbf]);

const DELETE = '/etcdserverpb.KV/DeleteRange';
const RANGE = '/etcdserverpb.KV/Range';

test('the same bytes name another method after the header table has changed', () => {
  const heads = new RequestHeads(new HeaderDecoder(HEADER_LIST_BYTES_MAX));
  const blocks = [adding(DELETE), NEWEST, NEWEST, adding(RANGE), NEWEST, NEWEST, OLDER, NEWEST, OLDER];
  const paths = [DELETE, DELETE, DELETE, RANGE, RANGE, RANGE, DELETE, RANGE, DELETE];
  expect(blocks.map((one) => heads.read(one))).toMatchObject(paths.map((path) => ({ path })));
});
