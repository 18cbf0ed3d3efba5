import { COMPARISON_LEVEL } from '@metad/kv-store/internal';
import { type Result, unavailable } from '@metad/metad-api';
import { isVoter, type NodeId } from '@metad/raft-core';
import { DAMAGED } from '../../node/consensus/node-state.ts';
import type { StatusParts } from './node-status.ts';
import { jsonAnswer } from './openraft-json.ts';

/** Lets all nodes compare their rows. With `trusted`, the rows of that voter count as right. */
export async function compare(
  { node, dataChecks: { comparisons } }: Pick<StatusParts, 'node' | 'dataChecks'>,
  trusted: NodeId | null,
): Promise<Result> {
  // The barrier also brings the newest feature level and membership.
  const barrier = await node.readBarrier();
  if (barrier.type !== 'ready') return unavailable(barrier.message);
  if (!comparisons.isAvailable) {
    const message = `nodes compare their rows from feature level ${COMPARISON_LEVEL} on: upgrade all of them, and see metadctl status`;
    return { reason: 'conflict', message };
  }
  if (trusted !== null && !isVoter(node.status().membership.membership, trusted))
    return { reason: 'conflict', message: `node ${trusted} is no voter, so its rows can't be trusted` };
  const round = await comparisons.compare(trusted);
  if (round !== null) return jsonAnswer({ Ok: round.describe() });
  return unavailable(node.state.damage === null ? 'no leader has begun the comparison in time' : DAMAGED);
}
