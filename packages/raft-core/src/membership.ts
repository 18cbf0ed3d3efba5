import type { NodeId } from './ids.ts';

/** The address of a member and its data directory. */
export interface NodeRecord {
  /** `host:port` of the member's cluster port. */
  readonly addr: string;
  /** The instance id of the member's data directory. Absent until the leader has learned it. */
  readonly instance?: string;
  /** Set for a learner that joined by this invitation. It never votes, and its `addr` is only a name: nobody dials it. */
  readonly invitation?: string;
}

/**
 * The members of a cluster. With one config the membership is uniform. With two it is joint, and every
 * decision needs a majority of each (paper §6). Nodes in no config are learners: they receive the log but
 * never vote.
 */
export interface Membership {
  readonly configs: readonly (readonly NodeId[])[];
  readonly nodes: ReadonlyMap<NodeId, NodeRecord>;
}

/** The membership of a node that has not joined a cluster. */
export const EMPTY_MEMBERSHIP: Membership = { configs: [], nodes: new Map() };

export function isVoter(membership: Membership, node: NodeId): boolean {
  return membership.configs.some((config) => config.includes(node));
}

/**
 * Whether `membership` refers to the disk `instance` as the voter `node`. A replacement disk finds old memberships in
 * the log, in which an earlier disk with its id was a voter. The node must not act as a voter because of those
 * memberships.
 */
export function isVotingDisk(
  membership: Membership,
  { node, instance }: { readonly node: NodeId; readonly instance: string | undefined },
): boolean {
  const recorded = membership.nodes.get(node)?.instance;
  const isMeant = recorded === undefined || instance === undefined || recorded === instance;
  return isMeant && isVoter(membership, node);
}

export function isJoint(membership: Membership): boolean {
  return membership.configs.length > 1;
}

/** The voters of all configs. */
export function voters(membership: Membership): ReadonlySet<NodeId> {
  return new Set(membership.configs.flat());
}

/** All nodes that receive the log: voters and learners. */
export function members(membership: Membership): ReadonlySet<NodeId> {
  return new Set([...membership.configs.flat(), ...membership.nodes.keys()]);
}

/** Whether `node` is the only voter, and is therefore a quorum by itself. */
export function isSoleVoter(membership: Membership, node: NodeId): boolean {
  return (
    membership.configs.length > 0 &&
    membership.configs.every((config) => config.length === 1 && config[0] === node)
  );
}
