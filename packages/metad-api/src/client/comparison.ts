import { isRecord } from './documents.ts';

/** The result of comparing the rows of all nodes at one index of the log, as one node sees it. */
export interface Comparison {
  readonly index: number;
  /** When it began, by the cluster's time. */
  readonly time: string;
  /** The voter whose rows an operator has declared to be right. Null: the majority decides. */
  readonly trusted: number | null;
  /**
   * - `equal`: a quorum agrees, and no node that has reported differs.
   * - `alone`: there is nobody to compare with. SQLite's own checks have passed.
   * - `outvoted`: a quorum agrees, and some nodes differ. They stop serving.
   * - `disputed`: nodes differ or are corrupt, and no quorum decides which are right.
   * - `incomplete`: no difference was found, but too few voters can confirm that.
   */
  readonly result: 'equal' | 'alone' | 'outvoted' | 'disputed' | 'incomplete';
  readonly nodes: Readonly<Record<string, ComparedNode>>;
}

export interface ComparedNode {
  /** `unconfirmed`: it has reported in an incomplete comparison. `absent`: it has not reported. */
  readonly verdict: 'agrees' | 'outvoted' | 'disputed' | 'unconfirmed' | 'absent';
  /** The hash of its rows. Null if it is absent, or if SQLite reports its state as corrupt. */
  readonly hash: string | null;
  /** The node that sent it a snapshot which no quorum had confirmed. It is a witness only against that node. */
  readonly unconfirmed_copy_of: number | null;
}

/** How a node has replaced its damaged state. */
export interface LastRepair {
  readonly time: string;
  readonly reason: string;
  /** Where the node keeps the replaced state. Null: an erase has removed it. */
  readonly kept_file: string | null;
}

export function isComparisonAnswer(document: unknown): document is { readonly Ok: Comparison } {
  return (
    isRecord(document) &&
    isRecord(document.Ok) &&
    typeof document.Ok.result === 'string' &&
    isRecord(document.Ok.nodes)
  );
}
