import { isVoter, type NodeId } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { ComparisonFrame } from '../../peers/wire/comparison-frame.ts';
import type { Node } from '../consensus/node.ts';
import { isQuorum } from './verdict.ts';

/** A damaged node asks for a repair each second. It is considered repaired after this time without a request. */
const REPAIRING_MS = 3000;
/** For how long writes may wait because a snapshot waits for its consistency check. */
const MAX_STALL_MS = 2000;

export interface ComparisonPeersOptions {
  readonly node: Pick<Node, 'id' | 'status'>;
  readonly transport: Pick<PeerTransport, 'sendComparison' | 'linkedPeer'>;
  readonly now: () => number;
}

/** The other members, as consistency checks and repairs see them. */
export class ComparisonPeers {
  readonly #options: ComparisonPeersOptions;
  /** When each peer last asked for a repair, and for which entry. */
  readonly #repairing = new Map<NodeId, { readonly at: number; readonly atLeast: number }>();
  /**
   * Set while a voter waits for a snapshot and some entries are not committed: the commit index, and since when it has
   * not advanced.
   */
  #stall: { readonly committed: number; readonly since: number } | null = null;

  constructor(options: ComparisonPeersOptions) {
    this.#options = options;
  }

  send(to: NodeId, frame: ComparisonFrame): void {
    this.#options.transport.sendComparison(to, frame);
  }

  broadcast(frame: ComparisonFrame): void {
    const { node } = this.#options;
    for (const peer of node.status().membership.membership.nodes.keys())
      if (peer !== node.id) this.send(peer, frame);
  }

  /** Returns false if the peer only repeats its request. */
  noteRepairing(peer: NodeId, atLeast: number): boolean {
    const isNew = !this.repairing.includes(peer) || this.#repairing.get(peer)?.atLeast !== atLeast;
    this.#repairing.set(peer, { at: this.#options.now(), atLeast });
    return isNew;
  }

  /** Called when the peer asks for a consistency check. A damaged node never does, so the peer is repaired. */
  noteRepaired(peer: NodeId): void {
    this.#repairing.delete(peer);
  }

  /** The peers that have set their state aside. */
  get repairing(): NodeId[] {
    const since = this.#options.now() - REPAIRING_MS;
    for (const [peer, { at }] of this.#repairing) if (at < since) this.#repairing.delete(peer);
    return [...this.#repairing.keys()].sort((a, b) => a - b);
  }

  /** Whether the other voters that are connected and have a state are too few for a quorum. */
  get needThisVoter(): boolean {
    const { node, transport } = this.#options;
    const { membership } = node.status().membership;
    const { repairing } = this;
    const isWhole = (voter: NodeId) =>
      voter !== node.id && transport.linkedPeer(voter) !== null && !repairing.includes(voter);
    return isVoter(membership, node.id) && !isQuorum(membership, isWhole);
  }

  /** Whether the peer is connected, and not known to wait for a snapshot. */
  canAppend(peer: NodeId): boolean {
    const { node, transport } = this.#options;
    return transport.linkedPeer(peer) !== null && node.status().peers.get(peer)?.state !== 'snapshot';
  }

  /**
   * Whether this leader has been unable to commit for `MAX_STALL_MS` while a voter waits for a snapshot. That can
   * happen although `canAppend` holds for a quorum: the disk of a connected voter may hang or be full. Call it with
   * each tick.
   */
  checkStall(): boolean {
    const { node, now } = this.#options;
    const { committed, lastLog, peers, membership } = node.status();
    const waits = [...peers].some(
      ([peer, { state }]) => state === 'snapshot' && isVoter(membership.membership, peer),
    );
    if (!waits || committed === lastLog.index) this.#stall = null;
    else if (this.#stall?.committed !== committed) this.#stall = { committed, since: now() };
    return this.#stall !== null && now() - this.#stall.since >= MAX_STALL_MS;
  }

  /** Whether it makes sense to wait for the peer's report. */
  mayReport(peer: NodeId): boolean {
    return this.canAppend(peer) && !this.repairing.includes(peer);
  }
}
