import { decodeProposal, encodeProposal, type FoundingProposal } from '@metad/kv-store/internal';
import { type NodeId, nodeId } from '@metad/raft-core';
import { z } from 'zod';
import { unlessFailed } from '../../process/unless-failed.ts';

// To bootstrap a cluster, empty nodes agree on it before any of them writes an entry (node/founding/founding.ts). Each
// one sends its view as JSON in a handshake header. The field names in `VIEW` are therefore part of the peer protocol.

const NODE_ID = z.int().positive().transform(nodeId);
const VIEW = z.object({
  members: z.array(z.tuple([NODE_ID, z.string()])),
  without: z.array(NODE_ID),
  isAllowed: z.boolean(),
  proposal: z.string().nullable(),
});

export function encodeFoundingView({ members, proposal, ...rest }: FoundingView): string {
  const encoded: z.input<typeof VIEW> = {
    ...rest,
    without: [...rest.without],
    members: [...members],
    proposal: proposal === null ? null : encodeProposal(proposal),
  };
  return JSON.stringify(encoded);
}

/** Returns null if the header is missing, or if this release can't read it. */
export function decodeFoundingView(header: string | string[] | undefined): FoundingView | null {
  if (typeof header !== 'string') return null;
  const view = unlessFailed(() => {
    const { members, proposal, ...rest } = VIEW.parse(JSON.parse(header));
    return {
      ...rest,
      members: new Map(members),
      proposal: proposal === null ? null : decodeProposal(proposal),
    };
  });
  return view ?? null;
}

/** The state that an empty node reports to the other members while it bootstraps a cluster with them. */
export interface FoundingView {
  /** The node's `--initial_cluster`. */
  readonly members: ReadonlyMap<NodeId, string>;
  /** Members that the operator leaves out because their machines are missing. */
  readonly without: readonly NodeId[];
  /** Whether the operator has allowed a new cluster. It is enough if one member reports it. */
  readonly isAllowed: boolean;
  /**
   * The id and the first membership of the new cluster, as the node has agreed to them and saved them on disk. Null: it
   * has agreed to none yet.
   */
  readonly proposal: FoundingProposal | null;
}
