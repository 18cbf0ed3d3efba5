import type { LogId, NodeId, Raft } from '@metad/raft-core';
import type { StateTracker } from './node-state.ts';
import type { TurnLoop } from './turn-loop.ts';

/** Passes the transport's events about peers to the consensus loop. */
export class PeerEvents {
  readonly #loop: TurnLoop;
  readonly #raft: Raft;
  readonly #state: StateTracker;

  constructor(loop: TurnLoop, raft: Raft, state: StateTracker) {
    this.#loop = loop;
    this.#raft = raft;
    this.#state = state;
  }

  /** How sending a snapshot ended: `sent` once the peer has stepped its message. */
  snapshot(peer: NodeId, result: 'sent' | 'failed'): void {
    this.#loop.enter(() => this.#raft.reportSnapshot(peer, result));
  }

  /** A member has refused this node, because the committed membership at `without` does not contain it. */
  notMember(without: LogId): void {
    this.#loop.enter(() => this.#state.learnRemoval(without));
  }

  /** Messages have arrived on a link at whose handshake the peer knew this committed membership. */
  admitted(membership: LogId): void {
    this.#state.learnAdmission(membership);
  }

  /**
   * The cluster has refused this node, which is an invited learner (an untrusted read replica), and its links are
   * closed.
   */
  refusal(reason: string): void {
    this.#loop.enter(() => {
      const { leader } = this.#raft.place();
      if (leader !== null) this.#raft.forgetLeader(leader);
      this.#state.learnRefusal(reason);
    });
  }

  /** See `Raft.reportReconnected`. */
  reconnected(learner: NodeId): void {
    this.#loop.enter(() => this.#raft.reportReconnected(learner));
  }

  /** A node of another cluster has responded at the address of this member. */
  otherCluster(peer: NodeId): void {
    this.#loop.enter(() => this.#state.learnOtherCluster(peer));
  }

  /** See `Raft.reportSlowNodes`. */
  slowNodes(nodes: ReadonlySet<NodeId>): void {
    this.#raft.reportSlowNodes(nodes);
  }

  /** The peer may have missed messages. */
  unreachable(peer: NodeId): void {
    this.#loop.enter(() => this.#raft.reportUnreachable(peer));
  }

  /** No link with this peer is left, and it does not accept a new one. */
  down(peer: NodeId): void {
    this.#loop.enter(() => this.#raft.forgetLeader(peer));
  }
}
