/**
 * A map from half-open intervals of keys [begin, end) to values. It finds all intervals that contain a key in O(log n +
 * found). Watchers of ranges live in one: the key of an event finds the watchers to notify.
 *
 * It is an AVL tree ordered by (begin, end). Every node also knows `maxEnd`, the greatest end in its subtree, so a
 * search skips each subtree that ends before the key:
 *
 *                    [d, g) maxEnd=z                   'h':  [d, g) ends before h, but its subtrees may reach it:
 *                   /               \               left:  maxEnd c <= h, skipped
 *        [a, c) maxEnd=c         [f, z) maxEnd=z    right: [f, z) holds h: a hit
 *
 * Equal intervals share one node. A caller with several values for one interval keeps a list there. KEY_INFINITY is the
 * end of an interval that is open above.
 */

import { assert, type Key } from '../base/index.ts';

/** The keys k with begin <= k < end. */
export interface Interval {
  readonly begin: Key;
  readonly end: Key;
}

class IntervalNode<T> implements Interval {
  begin: Key;
  end: Key;
  value: T;
  left: IntervalNode<T> | undefined = undefined;
  right: IntervalNode<T> | undefined = undefined;
  height = 1;
  maxEnd: Key;

  constructor(begin: Key, end: Key, value: T) {
    this.begin = begin;
    this.end = end;
    this.value = value;
    this.maxEnd = end;
  }
}

type Tree<T> = IntervalNode<T> | undefined;

function compare(a: Interval, b: Interval): number {
  if (a.begin !== b.begin) return a.begin < b.begin ? -1 : 1;
  if (a.end !== b.end) return a.end < b.end ? -1 : 1;
  return 0;
}

function heightOf<T>(tree: Tree<T>): number {
  return tree === undefined ? 0 : tree.height;
}

/** Recomputes a node's height and maxEnd after one of its subtrees has changed. */
function update<T>(node: IntervalNode<T>): void {
  const { left, right } = node;
  node.height = Math.max(heightOf(left), heightOf(right)) + 1;
  let maxEnd = node.end;
  if (left !== undefined && left.maxEnd > maxEnd) maxEnd = left.maxEnd;
  if (right !== undefined && right.maxEnd > maxEnd) maxEnd = right.maxEnd;
  node.maxEnd = maxEnd;
}

function rotateRight<T>(node: IntervalNode<T>, left: IntervalNode<T>): IntervalNode<T> {
  node.left = left.right;
  left.right = node;
  update(node);
  update(left);
  return left;
}

function rotateLeft<T>(node: IntervalNode<T>, right: IntervalNode<T>): IntervalNode<T> {
  node.right = right.left;
  right.left = node;
  update(node);
  update(right);
  return right;
}

/**
 * Returns the root of the subtree after its two sides differ in height by at most one again. They differed by at most
 * two.
 */
function balance<T>(node: IntervalNode<T>): IntervalNode<T> {
  const { left, right } = node;
  const tilt = heightOf(left) - heightOf(right);
  if (left !== undefined && tilt > 1) {
    // One rotation would only mirror a left child that leans right: straighten it first.
    const inner = left.right;
    const straight = inner !== undefined && inner.height > heightOf(left.left) ? rotateLeft(left, inner) : left;
    return rotateRight(node, straight);
  }
  if (right !== undefined && tilt < -1) {
    const inner = right.left;
    const straight = inner !== undefined && inner.height > heightOf(right.right) ? rotateRight(right, inner) : right;
    return rotateLeft(node, straight);
  }
  update(node);
  return node;
}

function insertNode<T>(tree: Tree<T>, fresh: IntervalNode<T>): IntervalNode<T> {
  if (tree === undefined) return fresh;
  if (compare(fresh, tree) < 0) tree.left = insertNode(tree.left, fresh);
  else tree.right = insertNode(tree.right, fresh);
  return balance(tree);
}

/** Removes the leftmost node and hands it to `taken`. */
function removeFirst<T>(tree: IntervalNode<T>, taken: (first: IntervalNode<T>) => void): Tree<T> {
  if (tree.left === undefined) {
    taken(tree);
    return tree.right;
  }
  tree.left = removeFirst(tree.left, taken);
  return balance(tree);
}

function removeNode<T>(tree: Tree<T>, interval: Interval): Tree<T> {
  if (tree === undefined) return undefined;
  const order = compare(interval, tree);
  if (order < 0) {
    tree.left = removeNode(tree.left, interval);
    return balance(tree);
  }
  if (order > 0) {
    tree.right = removeNode(tree.right, interval);
    return balance(tree);
  }
  if (tree.left === undefined) return tree.right;
  if (tree.right === undefined) return tree.left;
  // The next node in order replaces the removed one.
  const right = removeFirst(tree.right, (first) => {
    tree.begin = first.begin;
    tree.end = first.end;
    tree.value = first.value;
  });
  tree.right = right;
  return balance(tree);
}

function collectContaining<T>(tree: Tree<T>, key: Key, into: T[]): void {
  let node = tree;
  while (node !== undefined && node.maxEnd > key) {
    collectContaining(node.left, key, into);
    if (node.begin > key) return;
    if (node.end > key) into.push(node.value);
    node = node.right;
  }
}

export class IntervalTree<T> {
  #root: Tree<T> = undefined;

  /** Adds the interval, or gives it a new value. Returns its former value. */
  insert(interval: Interval, value: T): T | undefined {
    assert(interval.begin < interval.end, () => `an interval of no keys: [${interval.begin}, ${interval.end})`);
    const present = this.#node(interval);
    if (present !== undefined) {
      const previous = present.value;
      present.value = value;
      return previous;
    }
    this.#root = insertNode(this.#root, new IntervalNode(interval.begin, interval.end, value));
    return undefined;
  }

  /** Removes the interval. Returns whether it was there. */
  delete(interval: Interval): boolean {
    if (this.#node(interval) === undefined) return false;
    this.#root = removeNode(this.#root, interval);
    return true;
  }

  /** The number of levels: 0 when empty, 1 with one interval. */
  height(): number {
    return heightOf(this.#root);
  }

  /** The value of exactly this interval. */
  find(interval: Interval): T | undefined {
    return this.#node(interval)?.value;
  }

  /** Adds to `into` the values of all intervals that contain `key`, in order of (begin, end). */
  collectContaining(key: Key, into: T[]): void {
    collectContaining(this.#root, key, into);
  }

  #node(interval: Interval): Tree<T> {
    let node = this.#root;
    while (node !== undefined) {
      const order = compare(interval, node);
      if (order === 0) return node;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }
}
