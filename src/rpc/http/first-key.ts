import type { KeyRange } from '../../base/index.ts';
import type { RangeOperation } from '../../mvcc/index.ts';

/** Reads the first key of a range from this member's own store, without its value. */
export function firstKeyOf(range: KeyRange): RangeOperation {
  return {
    kind: 'range',
    range,
    limit: 1,
    revision: 0,
    sortOrder: 'none',
    sortTarget: 'key',
    serializable: true,
    keysOnly: true,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}
