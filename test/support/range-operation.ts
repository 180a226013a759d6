import { type Key, rangeOf } from '../../src/base/index.ts';
import type { RangeOperation } from '../../src/mvcc/index.ts';

/** A range read with the defaults of a request, except for `options`. */
export function rangeOperation(key: Key, end: Key = '', options: Partial<RangeOperation> = {}): RangeOperation {
  return {
    kind: 'range',
    range: rangeOf(key, end),
    limit: 0,
    revision: 0,
    sortOrder: 'none',
    sortTarget: 'key',
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
    ...options,
  };
}
