import { type DiskMark, type Membership, type NodeId, nodeId } from '@metad/raft-core';
import { decodeMembership, EntryFormatError, encodeMembership } from './entry-codec.ts';

/** The node that a data directory belongs to. */
export interface NodeIdentity {
  readonly node: NodeId;
  /** Random name of this data directory. */
  readonly instance: string;
  /** Id of the cluster; null until the node has joined one. */
  readonly cluster: string | null;
  /** The new cluster that this node has agreed to bootstrap; absent if there is none. */
  readonly proposal?: FoundingProposal;
}

/** The id and membership of a new cluster. Its members agree on them before any of them writes its first entry. */
export interface FoundingProposal {
  /** Random id. */
  readonly cluster: string;
  readonly membership: Membership;
}

/**
 * The last known state of another node's disk. If that node later reports a term or an index below `mark`, its disk was
 * rolled back.
 */
export interface PeerDisk {
  /** Random name of its data directory. */
  readonly instance: string;
  readonly mark: DiskMark;
}

export type PeerDisks = ReadonlyMap<NodeId, PeerDisk>;

/** `proposal` is the text of `encodeProposal`. */
export type IdentityRow = readonly [
  node: number,
  instance: string,
  cluster: string | null,
  proposal: string | null,
];

export function encodeIdentity({ node, instance, cluster, proposal }: NodeIdentity): IdentityRow {
  return [node, instance, cluster, proposal === undefined ? null : encodeProposal(proposal)];
}

/** Throws an error if the row is invalid. */
export function decodeIdentity([node, instance, cluster, proposal]: IdentityRow): NodeIdentity {
  const identity = { node: nodeId(node), instance, cluster };
  return proposal === null ? identity : { ...identity, proposal: decodeProposal(proposal) };
}

/** Encodes a proposal as JSON, for the disk and for the nodes that bootstrap a cluster. */
export function encodeProposal({ cluster, membership }: FoundingProposal): string {
  return JSON.stringify({ cluster, membership: encodeMembership(membership) });
}

/** Throws an EntryFormatError or a SyntaxError if the text is invalid. */
export function decodeProposal(text: string): FoundingProposal {
  const { cluster, membership } = JSON.parse(text) ?? {};
  if (typeof cluster !== 'string')
    throw new EntryFormatError('a bootstrap proposal must contain a cluster id');
  return { cluster, membership: decodeMembership(membership) };
}
