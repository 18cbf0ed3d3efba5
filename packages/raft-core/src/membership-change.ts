import type { LogId, NodeId } from './ids.ts';
import { isJoint, isVoter, type Membership, type NodeRecord } from './membership.ts';

export type MembershipChange =
  /** If the node is already a member with the same record, the same membership is appended again. */
  | { readonly type: 'addLearner'; readonly node: NodeId; readonly record: NodeRecord }
  | { readonly type: 'removeLearner'; readonly node: NodeId }
  /**
   * Sets the voters. All of them must be members already. Voters that are not in the list leave the
   * membership.
   */
  | { readonly type: 'setVoters'; readonly voters: readonly NodeId[] }
  /**
   * Changes the addresses of members. All changes are made at once, because members may have swapped
   * addresses.
   */
  | { readonly type: 'moveNodes'; readonly addresses: ReadonlyMap<NodeId, string> };

/** Reasons to refuse a change that do not depend on the leader's state. */
export type MembershipRefusal =
  | { readonly type: 'emptyMembership' }
  | { readonly type: 'learnerNotFound'; readonly node: NodeId }
  | { readonly type: 'conflict'; readonly message: string };

export type MembershipResult =
  /**
   * With new voters, `logId` is the joint entry. The change is complete when a uniform membership at or after
   * it commits.
   */
  | { readonly type: 'appended'; readonly logId: LogId }
  | { readonly type: 'notLeader'; readonly leader: NodeId | null }
  | { readonly type: 'transferring' }
  /** `change` must be committed first. It is an earlier change or the leader's first entry of its term. */
  | { readonly type: 'inProgress'; readonly change: LogId }
  /**
   * The new voter has no log entries on disk yet, as far as the leader knows, so it could not vote. Try again
   * later.
   */
  | { readonly type: 'learnerBehind'; readonly node: NodeId }
  /**
   * These voters of the new config have not responded to the leader within an election timeout. Either the new config
   * has no majority without them, or one of them is being promoted by this change.
   */
  | { readonly type: 'votersSilent'; readonly nodes: readonly NodeId[] }
  | MembershipRefusal;

export type ChangedMembership =
  { readonly type: 'changed'; readonly membership: Membership } | MembershipRefusal;

/** Returns the membership to append for `change`. It is joint if the set of voters changes (paper §6). */
export function changeMembership(present: Membership, change: MembershipChange): ChangedMembership {
  switch (change.type) {
    case 'addLearner':
      return addLearner(present, change.node, change.record);
    case 'removeLearner':
      return removeLearner(present, change.node);
    case 'setVoters':
      return setVoters(present, change.voters);
    case 'moveNodes':
      return moveNodes(present, change.addresses);
  }
}

function addLearner(present: Membership, node: NodeId, record: NodeRecord): ChangedMembership {
  const known = present.nodes.get(node);
  if (known?.invitation !== undefined) return invitedHasNoAddress(node);
  if (known !== undefined && record.invitation !== undefined)
    return { type: 'conflict', message: `node ${node} is already a member` };
  for (const [other, { addr, invitation }] of present.nodes) {
    if (other !== node && addr === record.addr && (invitation ?? record.invitation) === undefined) {
      return { type: 'conflict', message: `${addr} is already the address of node ${other}` };
    }
  }
  if (known !== undefined) {
    const sameInstance = known.instance !== undefined && known.instance === record.instance;
    if (known.addr !== record.addr && !sameInstance) {
      return { type: 'conflict', message: `node ${node} is already a member at ${known.addr}` };
    }
    if (known.instance !== undefined && record.instance !== undefined && !sameInstance) {
      return { type: 'conflict', message: `node ${node} is already a member with another data directory` };
    }
  }
  return { type: 'changed', membership: withNode(present, node, { ...known, ...record }) };
}

function moveNodes(present: Membership, addresses: ReadonlyMap<NodeId, string>): ChangedMembership {
  const nodes = new Map(present.nodes);
  for (const [node, addr] of addresses) {
    const record = nodes.get(node);
    if (record === undefined) return { type: 'learnerNotFound', node };
    if (record.invitation !== undefined) return invitedHasNoAddress(node);
    nodes.set(node, { ...record, addr });
  }
  const users = new Map<string, NodeId>();
  for (const [node, { addr, invitation }] of nodes) {
    if (invitation !== undefined) continue;
    const other = users.get(addr);
    if (other !== undefined)
      return {
        type: 'conflict',
        message: `${addr} would be the address of nodes ${other} and ${node}; each member needs its own address`,
      };
    users.set(addr, node);
  }
  return { type: 'changed', membership: { configs: present.configs, nodes } };
}

function invitedHasNoAddress(node: NodeId): MembershipRefusal {
  return {
    type: 'conflict',
    message: `node ${node} is an invited learner, which has no address: it joined with an invitation, and opens all its connections itself`,
  };
}

function withNode(present: Membership, node: NodeId, record: NodeRecord): Membership {
  return { configs: present.configs, nodes: sortedNodes([...present.nodes, [node, record]]) };
}

function removeLearner(present: Membership, node: NodeId): ChangedMembership {
  if (isVoter(present, node)) {
    return { type: 'conflict', message: `node ${node} is a voter: remove it from the voters first` };
  }
  if (!present.nodes.has(node)) return { type: 'learnerNotFound', node };
  const nodes = sortedNodes([...present.nodes].filter(([id]) => id !== node));
  return { type: 'changed', membership: { configs: present.configs, nodes } };
}

function setVoters(present: Membership, voters: readonly NodeId[]): ChangedMembership {
  const next = [...new Set(voters)].sort((a, b) => a - b);
  if (next.length === 0) return { type: 'emptyMembership' };
  for (const node of next) {
    const record = present.nodes.get(node);
    if (record === undefined) return { type: 'learnerNotFound', node };
    if (record.invitation !== undefined)
      return {
        type: 'conflict',
        message: `node ${node} is an invited learner, which can't vote: a node that joins with an invitation stays read-only`,
      };
  }
  const [old = []] = present.configs;
  const same = old.length === next.length && next.every((node) => old.includes(node));
  return { type: 'changed', membership: { configs: same ? [next] : [old, next], nodes: present.nodes } };
}

/** Returns the uniform membership that follows a joint one. Voters that are not in the new config leave. */
export function leaveJoint(joint: Membership): Membership {
  const config = joint.configs.at(-1) ?? [];
  const leaving = (node: NodeId) => isJoint(joint) && isVoter(joint, node) && !config.includes(node);
  return { configs: [config], nodes: sortedNodes([...joint.nodes].filter(([node]) => !leaving(node))) };
}

/**
 * Sorts by id, so that equal memberships are encoded equally. A later record of a node replaces an earlier
 * one.
 */
function sortedNodes(nodes: readonly (readonly [NodeId, NodeRecord])[]): ReadonlyMap<NodeId, NodeRecord> {
  return new Map([...new Map(nodes)].sort(([a], [b]) => a - b));
}
