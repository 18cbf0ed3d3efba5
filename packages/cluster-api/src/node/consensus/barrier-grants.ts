import { BARRIER_LEASE_MS } from '@metad/metad-api/internal';
import type { Message, NodeId, RaftPlace } from '@metad/raft-core';
import type { Runtime } from '../../process/runtime.ts';

/**
 * How long other nodes assume that a read barrier lasts. chrony slews a clock by up to one twelfth, so the waiting node's
 * clock may run 13/11 times as fast as the holder's. The rest of the margin covers a suspend that is too short to detect.
 */
export const GRANT_MS = BARRIER_LEASE_MS * 1.2;

/**
 * Tracks on a leader which nodes may consider themselves current, and until when. A node counts the lease of a barrier
 * from before its request, and this class counts from the arrival of that request, so the node's lease ends first.
 */
export class BarrierGrants {
  readonly #runtime: Pick<Runtime, 'now'>;
  /** A removed member keeps its entry until the grant expires. */
  readonly #expiries = new Map<NodeId, number>();
  #membersChangedAt = Number.NEGATIVE_INFINITY;
  #strangersUntil = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, 'now'>) {
    this.#runtime = runtime;
  }

  /** Until then, nodes that this leader does not know may hold a grant from an earlier leader. */
  get strangersUntil(): number {
    return this.#strangersUntil;
  }

  observe(message: Message): void {
    if (message.type === 'readIndexRequest') this.#grant(message.from);
  }

  /** Call this when the cluster may just have lost a node that the membership no longer lists. */
  noteMembersChanged(): void {
    this.#membersChangedAt = this.#runtime.now();
  }

  /** An earlier leader may have granted a barrier to each member that requested it before this election. */
  noteElection({ membership, committedMembership }: RaftPlace): void {
    for (const { nodes } of [membership.membership, committedMembership.membership])
      for (const node of nodes.keys()) this.#grant(node);
    this.#strangersUntil = this.#membersChangedAt + GRANT_MS;
  }

  /** Returns the nodes whose last grant has not expired, each with the time of its expiry. */
  holders(): [node: NodeId, until: number][] {
    const now = this.#runtime.now();
    for (const [node, until] of this.#expiries) if (until <= now) this.#expiries.delete(node);
    return [...this.#expiries];
  }

  #grant(node: NodeId): void {
    this.#expiries.set(node, this.#runtime.now() + GRANT_MS);
  }
}
