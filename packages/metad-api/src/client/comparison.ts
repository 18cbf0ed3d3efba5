// To detect damaged data, each node hashes its database at the same index of the Raft log, and the nodes compare their
// hashes. These types describe the result, as the API returns it and `metadctl check data` prints it.

import { isRecord, isString, shapeOf } from './guards.ts';

/** The result of one consistency check, as one node sees it. */
export interface Comparison {
  /** The log index at which the nodes hashed their data. */
  readonly index: number;
  /** When the consistency check began, by the cluster's clock. */
  readonly time: string;
  /** The id of the voter whose data an operator has declared correct. Null: the majority decides. */
  readonly trusted: number | null;
  /**
   * - `equal`: a quorum agrees, and no node has sent a different hash.
   * - `alone`: only one node has sent a hash. SQLite's integrity checks have passed.
   * - `outvoted`: a quorum agrees, and some nodes differ. Those nodes stop serving.
   * - `disputed`: nodes differ or are corrupt, and no quorum decides which are right.
   * - `incomplete`: no difference was found, but too few voters can confirm that.
   */
  readonly result: 'equal' | 'alone' | 'outvoted' | 'disputed' | 'incomplete';
  /** The result for each node, by its id. */
  readonly nodes: Readonly<Record<string, ComparedNode>>;
}

export interface ComparedNode {
  /** `unconfirmed`: the node has sent a hash, but too few voters did. `absent`: it has sent none. */
  readonly verdict: 'agrees' | 'outvoted' | 'disputed' | 'unconfirmed' | 'absent';
  /** The hash of the node's data. Null if it has sent none, or if SQLite finds its database corrupt. */
  readonly hash: string | null;
  /**
   * The id of the node from whose snapshot this node got its data, if no quorum has confirmed those data since. The copy
   * would repeat any damage of its source, so its hash is used only in a vote against that source.
   */
  readonly unconfirmed_copy_of: number | null;
}

/** The last time that a node replaced its damaged database. */
export interface LastRepair {
  readonly time: string;
  readonly reason: string;
  /** `deletedFile`: the database was intact, and only its file was gone. Later releases may add codes. */
  readonly cause?: string | undefined;
  /** The file in which the node keeps the damaged database. Null if a request to erase data has deleted it. */
  readonly kept_file: string | null;
}

export const isComparison = shapeOf<Comparison>({ result: isString, nodes: isRecord });
