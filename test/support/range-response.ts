import {
  type EncodedMessage,
  encodeFrames,
  ListWriter,
  listsOf,
  type ResponseHeader,
  writeLists,
} from '../../src/codec/index.ts';
import { finish } from '../../src/mvcc/index.ts';
import { lazyResult, type ReadResult } from './read-results.ts';

/** The whole response to a KV request at once. */
export function encodeResponse(header: ResponseHeader, read: ReadResult): EncodedMessage {
  const result = lazyResult(read);
  const out = new ListWriter();
  const written = finish(writeLists(out, listsOf(result), 0));
  out.end();
  return out.take(encodeFrames(header, result, written));
}
