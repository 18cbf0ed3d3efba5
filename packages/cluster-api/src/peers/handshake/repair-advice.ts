import type { NodeId } from '@metad/raft-core';

// Advice for the operator of a node that its peers refuse. The operators of all nodes may read and follow the same
// advice at the same time. So no advice deletes anything, and a data directory is given up only after a leader has
// removed the node.

/**
 * For a node whose address differs from its membership record. If several nodes have new addresses, the node that gets
 * the command may reach no other node. It then needs the new addresses of the others too, so the command must list all.
 */
export function moveAdvice(node: NodeId): string {
  return `correct the address of node ${node} with metadctl member move ${node}=HOST:PORT (list all moved nodes in a single command)`;
}

/** For a member whose data directory is lost or was replaced. */
export function replaceAdvice(node: NodeId): string {
  return `if the node is a voter installed from a package, run metadctl cluster replace ${node}. Otherwise remove it with metadctl member remove ${node}; once that is done, start it with --standby (instead of initial_cluster) and a new, empty data directory. Do not delete the old directory. Then add the node with metadctl member add ${node} HOST:PORT`;
}

/** For a node that was removed. It can keep its data directory, unless its id belongs to another node now. */
export function addAgainAdvice(node: NodeId): string {
  return `if no other node has its id, add it again with metadctl member add ${node} HOST:PORT`;
}

/** For a node that is not a member. */
export function addAdvice(node: NodeId): string {
  return `start it with --standby (instead of initial_cluster) and a new, empty data directory. Do not delete the old directory. Then add the node with metadctl member add ${node} HOST:PORT`;
}
