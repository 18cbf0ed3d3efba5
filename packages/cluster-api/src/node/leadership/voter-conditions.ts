import { isVoter, type LogIndex, type NodeId, type RaftStatus, voters } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import { type Condition, MAX_MISSED_MEMBERS } from '../../peers/wire/speed-report.ts';
import { followsLog, linksOf } from '../consensus/members.ts';
import type { Node } from '../consensus/node.ts';
import { faultToleranceOf, findWriteObstacle, type WriteObstacle } from './write-quorum.ts';

export interface VoterConditionsOptions {
  readonly node: Pick<Node, 'id' | 'state'>;
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  /** See `MemberDisks.writableBytes`. */
  readonly writableBytes: ReadonlyMap<NodeId, number>;
  readonly ownDisk: () => Pick<Condition, 'hasFullDisk' | 'hasBrokenDisk'>;
}

/** A voter keeps up with the log if it has the entries that the leader had this many checks ago. */
const MAX_LAG_CHECKS = 8;

/** Collects what this node knows about each voter: whether it can store entries, and which members it reaches. */
export class VoterConditions {
  readonly #options: VoterConditionsOptions;
  readonly #reported = new Map<NodeId, Condition>();
  /** The voters that have stopped responding to pings. Their links may stay open for some more seconds. */
  readonly #unresponsive = new Set<NodeId>();
  /** The last synced index at each of the latest checks, oldest first. */
  readonly #syncedIndexes: LogIndex[] = [];

  constructor(options: VoterConditionsOptions) {
    this.#options = options;
  }

  /** Notes a pong. It has no condition if the voter reaches no quorum. */
  notePong(voter: NodeId, condition: Condition | undefined): void {
    this.#unresponsive.delete(voter);
    if (condition === undefined) this.#reported.delete(voter);
    else this.#reported.set(voter, condition);
  }

  noteUnresponsive(voter: NodeId): void {
    this.#reported.delete(voter);
    this.#unresponsive.add(voter);
  }

  /** Must be called twice a second. Returns this node's condition, for its pongs. */
  check(status: RaftStatus): Condition {
    if (this.#syncedIndexes.push(status.persisted) > MAX_LAG_CHECKS) this.#syncedIndexes.shift();
    const { membership } = status.membership;
    for (const node of this.#unresponsive) if (!isVoter(membership, node)) this.#unresponsive.delete(node);
    const isInvited = (member: NodeId) => Number(membership.nodes.get(member)?.invitation !== undefined);
    const missed = [...linksOf(status, this.#options.transport).keys()]
      .filter((member) => this.misses(status.id, member))
      .sort((a, b) => isInvited(a) - isInvited(b));
    return {
      ...this.#options.ownDisk(),
      isDamaged: this.#options.node.state.damage !== null,
      isLocked: this.#options.node.state.stateLock !== null,
      missed: missed.slice(0, MAX_MISSED_MEMBERS),
      faultTolerance: status.role === 'leader' ? this.faultTolerance(status) : null,
    };
  }

  /** Returns why a voter does not count toward a quorum for writes, or null. Only the leader knows every reason. */
  obstacleOf(voter: NodeId, status: RaftStatus): WriteObstacle | null {
    const { transport, ownDisk, writableBytes } = this.#options;
    const isSelf = voter === status.id;
    const disk = isSelf ? ownDisk() : this.#reported.get(voter);
    const peer = isSelf ? undefined : status.peers.get(voter);
    const neededIndex = Math.min(this.#syncedIndexes[0] ?? 0, status.persisted);
    const facts = {
      unreachable: peer
        ? !peer.recentlyActive || transport.linkedPeer(voter) === null
        : this.misses(status.id, voter),
      brokenDisk: disk?.hasBrokenDisk === true,
      fullDisk: disk?.hasFullDisk === true || writableBytes.get(voter) === 0,
      snapshot: peer?.state === 'snapshot',
      behind:
        peer !== undefined &&
        (peer.matched < neededIndex || (peer.state === 'probe' && !followsLog(status, voter))),
    };
    return findWriteObstacle((obstacle) => facts[obstacle]);
  }

  /** On the leader: the voters that do not count, each with the reason. Empty on other nodes. */
  obstacles(status: RaftStatus): Record<string, WriteObstacle> {
    const ids = status.role === 'leader' ? [...voters(status.membership.membership)] : [];
    return Object.fromEntries(
      ids.flatMap((voter) => {
        const obstacle = this.obstacleOf(voter, status);
        return obstacle === null ? [] : [[voter, obstacle]];
      }),
    );
  }

  /** How many more voters may fail, as far as this node knows. 0 without a leader. */
  faultTolerance(status: RaftStatus): number {
    if (status.leader === null || this.#options.node.state.quarantine !== null) return 0;
    const own = faultToleranceOf({
      configs: status.membership.membership.configs,
      obstacleOf: (voter) => this.obstacleOf(voter, status),
      cannotLead: (voter) => this.stateFault(voter) !== null,
      misses: (from, to) => this.misses(from, to),
    });
    return Math.max(0, Math.min(own, this.#reported.get(status.leader)?.faultTolerance ?? own));
  }

  /** Returns what keeps a voter from leading although it stores entries, or null. */
  stateFault(voter: NodeId): 'damaged' | 'locked' | null {
    const { id, state } = this.#options.node;
    const reported = this.#reported.get(voter);
    if (voter === id ? state.damage : reported?.isDamaged) return 'damaged';
    return (voter === id ? state.stateLock : reported?.isLocked) ? 'locked' : null;
  }

  /** Whether `from`, which is this node or a voter, is known to have no contact with the member `to`. */
  misses(from: NodeId, to: NodeId): boolean {
    const { node, transport } = this.#options;
    if (from !== node.id) return this.#reported.get(from)?.missed.includes(to) === true;
    return to !== from && (this.#unresponsive.has(to) || transport.linkedPeer(to) === null);
  }
}
