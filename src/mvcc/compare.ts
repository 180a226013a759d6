/**
 * The comparisons of a transaction. A comparison with a range must hold for every key in it. There may be a million, so
 * they are compared in steps, all at one revision, while the store is written.
 *
 *     [a, z) version > 0       256 keys | 256 keys | 17 keys: the last has none, so it does not hold
 */

import { type Bytes, compareBytes, EMPTY_BYTES, type Key, unreachable } from '../base/index.ts';
import { decodeKeyValue, valueOf } from './key-value.ts';
import type { Compare, CompareOperand, CompareResult } from './operation.ts';
import type { KeyRevision } from './revision-numbers.ts';
import { RecordScan, type StoreState } from './state.ts';
import type { Steps } from './steps.ts';

export class Comparing {
  readonly #state: StoreState;
  readonly #at: number;
  readonly #scan: RecordScan;

  /** Compares with the keys as they are at revision `at`. */
  constructor(state: StoreState, at: number) {
    this.#state = state;
    this.#at = at;
    this.#scan = new RecordScan(state);
  }

  /** Whether all comparisons hold. It stops at the first that does not. */
  *holdAll(comparisons: readonly Compare[]): Steps<boolean> {
    for (const compare of comparisons) {
      const { key, end } = compare.range;
      const holds =
        end === undefined
          ? this.#holdsFor(compare, this.#state.index.get(key, this.#at))
          : yield* this.#holds(compare, key, end);
      if (!holds) return false;
    }
    return true;
  }

  *#holds(compare: Compare, key: Key, end: Key): Steps<boolean> {
    let found = false;
    let all = true;
    for (let from: Key | undefined = key; from !== undefined; ) {
      let next: Key | undefined;
      this.#state.index.visit(from, end, (entry) => {
        if (this.#scan.countKey()) {
          next = entry.key;
          return false;
        }
        const revision = entry.get(this.#at);
        if (revision === undefined) return true;
        found = true;
        all = this.#holdsFor(compare, revision);
        return all;
      });
      from = next;
      if (from !== undefined) yield;
    }
    return found ? all : this.#holdsFor(compare, undefined);
  }

  /** A key that does not exist has zeros for all numbers. A comparison of its value never holds. */
  #holdsFor({ result, operand }: Compare, revision: KeyRevision | undefined): boolean {
    if (revision === undefined && operand.target === 'value') return false;
    return matches(result, this.#order(revision, operand));
  }

  /** Negative, zero or positive: the store's side is less than, equal to or greater than the operand. */
  #order(revision: KeyRevision | undefined, operand: CompareOperand): number {
    switch (operand.target) {
      case 'version':
        return (revision?.version ?? 0) - operand.number;
      case 'create':
        return (revision?.createRevision ?? 0) - operand.number;
      case 'mod':
        return (revision?.main ?? 0) - operand.number;
      case 'value':
        return compareBytes(valueOf(this.#record(revision)), operand.value);
      case 'lease': {
        const { lease } = decodeKeyValue(this.#record(revision));
        return lease === operand.lease ? 0 : lease < operand.lease ? -1 : 1;
      }
      default:
        return unreachable(operand);
    }
  }

  #record(revision: KeyRevision | undefined): Bytes {
    return revision === undefined ? EMPTY_BYTES : this.#scan.record(revision);
  }
}

function matches(result: CompareResult, order: number): boolean {
  switch (result) {
    case 'equal':
      return order === 0;
    case 'notEqual':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
    default:
      return unreachable(result);
  }
}
