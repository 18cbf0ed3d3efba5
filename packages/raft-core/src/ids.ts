import { assert } from './assert.ts';

declare const brand: unique symbol;

/** A positive integer that identifies one member forever. Addresses may change. */
export type NodeId = number & { readonly [brand]: 'NodeId' };
/** Raft's logical clock; 0 before the first election. */
export type Term = number & { readonly [brand]: 'Term' };
/** The position of an entry in the log. The first entry has index 1; 0 means "before the first entry". */
export type LogIndex = number & { readonly [brand]: 'LogIndex' };

/**
 * Identifies one entry: entries with equal term and index are equal (log matching, paper §5.3). `leader` follows from
 * `term`. `leader` is included only for display.
 */
export interface LogId {
  readonly term: Term;
  readonly leader: NodeId;
  readonly index: LogIndex;
}

/** Throws a RangeError unless `value` is a positive safe integer. */
export function nodeId(value: number): NodeId {
  if (!Number.isSafeInteger(value) || value < 1)
    throw new RangeError(`node id must be a positive integer, not ${value}`);
  return value as NodeId;
}

/** Throws a RangeError unless `value` is a non-negative safe integer. */
export function term(value: number): Term {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new RangeError(`term must be a non-negative integer, not ${value}`);
  return value as Term;
}

/** Throws a RangeError unless `value` is a non-negative safe integer. */
export function logIndex(value: number): LogIndex {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new RangeError(`log index must be a non-negative integer, not ${value}`);
  return value as LogIndex;
}

/** The leader of ZERO_LOG_ID, where no leader exists yet. */
export const NO_NODE = 0 as NodeId;

/** The log id before the first entry. */
export const ZERO_LOG_ID: LogId = { term: 0 as Term, leader: NO_NODE, index: 0 as LogIndex };

export function nextIndex(index: LogIndex): LogIndex {
  return (index + 1) as LogIndex;
}

export function previousIndex(index: LogIndex): LogIndex {
  assert(index > 0, 'there is no index before 0');
  return (index - 1) as LogIndex;
}

export function nextTerm(value: Term): Term {
  return (value + 1) as Term;
}

/**
 * Orders logs by how up to date they are: first by last term, then by length (paper §5.4.1). All comparisons
 * of log ids use this function.
 */
export function compareLogId(a: LogId, b: LogId): number {
  return a.term - b.term || a.index - b.index;
}

/** The index `count` entries after `index`. */
export function addToIndex(index: LogIndex, count: number): LogIndex {
  assert(count >= 0, 'count must not be negative');
  return (index + count) as LogIndex;
}

export function minIndex(a: LogIndex, b: LogIndex): LogIndex {
  return a < b ? a : b;
}

export function maxIndex(a: LogIndex, b: LogIndex): LogIndex {
  return a > b ? a : b;
}

export function previousTerm(value: Term): Term {
  assert(value > 0, 'there is no term before 0');
  return (value - 1) as Term;
}

export function maxTerm(a: Term, b: Term): Term {
  return a > b ? a : b;
}
