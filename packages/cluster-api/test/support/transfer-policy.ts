import { pino } from 'pino';
import type { Node } from '../../src/node/consensus/node.ts';
import { TransferPolicy } from '../../src/node/leadership/transfer-policy.ts';
import { VoterConditions } from '../../src/node/leadership/voter-conditions.ts';
import { SYSTEM_RUNTIME } from '../../src/process/runtime.ts';

/** The transfer policy of a node that has a healthy disk, and a link with every member. */
export function policyOf(node: Node, logger = pino({ enabled: false })) {
  const conditions = new VoterConditions({
    node,
    transport: { linkedPeer: () => ({}) as never },
    writableBytes: new Map(),
    ownDisk: () => ({ hasFullDisk: false, hasBrokenDisk: false }),
  });
  return {
    conditions,
    transferPolicy: new TransferPolicy({ runtime: SYSTEM_RUNTIME, node, conditions, logger }),
  };
}
