import type { ComparedNode, Comparison } from '@metad/metad-api/client';
import { type Membership, type NodeId, voteResult } from '@metad/raft-core';
import { ABSENT, CORRUPT, type RowReport } from '../../peers/wire/comparison-frame.ts';

export interface Evidence {
  /** The membership at the index of the consistency check. */
  readonly membership: Membership;
  readonly reports: ReadonlyMap<NodeId, Pick<RowReport, 'hash' | 'copyOf'>>;
  /** The voter whose rows an operator has declared to be correct. */
  readonly trusted: NodeId | null;
}

export interface Verdict {
  readonly result: Comparison['result'];
  readonly nodes: ReadonlyMap<NodeId, ComparedNode['verdict']>;
  /** The voters that have the correct rows. Empty if it is not known which rows are correct. */
  readonly agreeing: readonly NodeId[];
}

/**
 * Decides which rows are correct: those whose hash a quorum of the voters has reported, or those of the `trusted`
 * voter. A voter whose hash counts toward the quorum is called a witness. Learners are never witnesses.
 *
 * Rows from an unconfirmed snapshot (`copyOf`) contain any damage that their source had. A voter with such rows is
 * therefore a witness only against that source. A corrupt state agrees with no other state, and only a correct hash can
 * outvote it. As a result, an integrity check that fails on all nodes at once stops none of them.
 *
 * Later reports never reverse the verdicts `agrees` and `outvoted`, so a node may act on them immediately.
 */
export function decide(evidence: Evidence): Verdict {
  const { membership, reports, trusted } = evidence;
  const voters = [...new Set(membership.configs.flat())];
  const hashOf = (node: NodeId) => reports.get(node)?.hash ?? ABSENT;
  const right = findRightHash(evidence, voters);
  const hashes = [...membership.nodes.keys()].map(hashOf).filter((hash) => hash !== ABSENT);
  const hasDifference = hashes.some((hash) => hash === CORRUPT || hash !== hashes[0]);
  const verdictOf = (node: NodeId): ComparedNode['verdict'] => {
    if (hashOf(node) === ABSENT) return 'absent';
    if (right === undefined) return hasDifference ? 'disputed' : 'unconfirmed';
    if (hashOf(node) === right) return 'agrees';
    // A lone voter outvotes a learner only if the learner's state is corrupt. Otherwise either of them may be right.
    const isOutvoted = voters.includes(node)
      ? hasWitnesses(evidence, right, node)
      : voters.length > 1 || hashOf(node) === CORRUPT;
    return isOutvoted || trusted !== null ? 'outvoted' : 'disputed';
  };
  const nodes = new Map([...membership.nodes.keys()].map((node) => [node, verdictOf(node)]));
  const verdicts = new Set(nodes.values());
  const agreeing = voters.filter((voter) => hashOf(voter) === right);
  const result = (['disputed', 'outvoted'] as const).find((verdict) => verdicts.has(verdict));
  if (result !== undefined) return { result, nodes, agreeing };
  if (right === undefined) return { result: 'incomplete', nodes, agreeing };
  return { result: hashes.length === 1 ? 'alone' : 'equal', nodes, agreeing };
}

function findRightHash(evidence: Evidence, voters: readonly NodeId[]): string | undefined {
  const hashOf = (node: NodeId) => evidence.reports.get(node)?.hash ?? ABSENT;
  const candidates = (evidence.trusted === null ? voters : [evidence.trusted])
    .map(hashOf)
    .filter((hash) => hash !== ABSENT && hash !== CORRUPT);
  if (evidence.trusted !== null) return candidates[0];
  return candidates.find((hash) => {
    const others = voters.filter((voter) => hashOf(voter) !== hash);
    // If all voters have the same rows, there are no others that could be right.
    if (others.length === 0 || hasWitnesses(evidence, hash, null)) return true;
    return others.some((voter) => hashOf(voter) !== ABSENT && hasWitnesses(evidence, hash, voter));
  });
}

/**
 * Whether a majority of each set of voters has the hash. An unconfirmed copy counts only if its source is the node
 * `against`.
 */
function hasWitnesses({ membership, reports }: Evidence, hash: string, against: NodeId | null): boolean {
  return isQuorum(membership, (voter) => {
    const report = reports.get(voter);
    return report?.hash === hash && (report.copyOf === null || report.copyOf === against);
  });
}

/** There are two sets of voters during a change, and a quorum is a majority of each. */
export function isQuorum({ configs }: Membership, counts: (voter: NodeId) => boolean): boolean {
  return configs.length > 0 && voteResult(configs, counts) === 'won';
}
