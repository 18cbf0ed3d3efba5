import type { NodeId, Term } from './ids.ts';
import { voters } from './membership.ts';
import type { RaftPlace } from './status.ts';

/**
 * Tells a driver when to start an election before the first election timeout. A starting cluster has no leader, and its
 * clients should not wait for a timeout. A node that restarts in a running cluster does no harm: its peers receive
 * heartbeats from the leader and refuse its pre-vote (thesis §9.6). The voters take turns by id, to avoid split votes.
 */
export class FirstElection {
  readonly #node: NodeId;
  readonly #ticks: number;
  #tick = 0;
  #term: Term | null = null;
  #pausedUntil = 0;

  /** After `ticks` ticks, only the election timeout starts elections. */
  constructor(node: NodeId, ticks: number) {
    this.#node = node;
    this.#ticks = ticks;
  }

  /** Counts one tick. Returns true if the driver should call `Raft.campaign` now. */
  isDue({ role, term, leader, membership }: RaftPlace): boolean {
    if (this.#tick >= this.#ticks) return false;
    this.#tick += 1;
    if (leader !== null) this.#tick = this.#ticks;
    const order = [...voters(membership.membership)].sort((a, b) => a - b);
    // A new term means that there is a candidate. The nodes that voted for it have not received a heartbeat yet, so
    // they would grant a pre-vote that deposes the candidate.
    if (term > (this.#term ?? term)) this.#pausedUntil = this.#tick + order.length;
    this.#term = term;
    if (leader !== null || role === 'candidate' || this.#tick < this.#pausedUntil) return false;
    return this.#tick % order.length === order.indexOf(this.#node);
  }
}
