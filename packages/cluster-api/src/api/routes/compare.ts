import { type Result, unavailable } from '@metad/metad-api/internal';
import { isVoter, type NodeId } from '@metad/raft-core';
import { DAMAGED } from '../../node/consensus/node-state.ts';
import type { StatusParts } from './node-status.ts';
import { jsonAnswer } from './openraft-json.ts';

/** Runs a consistency check on all nodes. If `trusted` is set, that voter's rows are treated as the correct copy. */
export async function compare(
  { node, dataChecks: { comparisons } }: Pick<StatusParts, 'node' | 'dataChecks'>,
  trusted: NodeId | null,
): Promise<Result> {
  // The read barrier also ensures that the membership is up to date.
  const barrier = await node.readBarrier();
  if (barrier.type !== 'ready') return unavailable(barrier.message);
  if (trusted !== null && !isVoter(node.status().membership.membership, trusted))
    return {
      reason: 'conflict',
      message: `node ${trusted} is not a voter, so its data cannot be declared the correct copy; specify a voter`,
    };
  const round = await comparisons.compare(trusted);
  if (round !== null) return jsonAnswer({ Ok: round.describe() });
  return unavailable(
    node.state.damage === null
      ? 'timed out waiting for a leader to start the consistency check; check metadctl status, and try again'
      : DAMAGED,
  );
}
