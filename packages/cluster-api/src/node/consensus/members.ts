import { performance } from 'node:perf_hooks';
import {
  isVoter,
  type Membership,
  type Message,
  type NodeId,
  type NodeRecord,
  type RaftPlace,
  type RaftStatus,
  type StoredMembership,
  voteResult,
} from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { Runtime } from '../../process/runtime.ts';
import { hostNameIn } from '../../user-input/address.ts';

// Views of the membership: which nodes to dial, and which of them are connected.

/**
 * The members that have a cluster port: all but the invited learners, which are untrusted read replicas that joined by
 * an invitation. Learners that an operator added can be promoted, so they are trusted.
 */
export function trustedNodes({ nodes }: Membership): ReadonlyMap<NodeId, NodeRecord> {
  return new Map([...nodes].filter(([, { invitation }]) => invitation === undefined));
}

export function invitedNodes({ nodes }: Membership): ReadonlyMap<NodeId, NodeRecord> {
  return new Map([...nodes].filter(([, { invitation }]) => invitation !== undefined));
}

/** Gives the transport the list of nodes to dial. */
export class PeerList {
  readonly #transport: Pick<PeerTransport, 'setPeers'>;
  /** The host names in the members' addresses, in lower case. */
  hosts: ReadonlySet<string> = new Set();
  #last: { readonly membership: StoredMembership; readonly committed: StoredMembership } | null = null;

  constructor(transport: Pick<PeerTransport, 'setPeers'>) {
    this.#transport = transport;
  }

  /**
   * Updates the transport's list, and returns whether the membership has changed. A removed node stays connected until
   * its removal is committed, so that it learns of it.
   */
  follow({ membership, committedMembership }: RaftPlace): boolean {
    if (membership === this.#last?.membership && committedMembership === this.#last.committed) return false;
    this.#last = { membership, committed: committedMembership };
    const peers = new Map([
      ...trustedNodes(committedMembership.membership),
      ...trustedNodes(membership.membership),
    ]);
    this.hosts = new Set([...peers.values()].map(({ addr }) => hostNameIn(addr)));
    this.#transport.setPeers(peers, membership.logId);
    return true;
  }
}

/** Records when this leader last received a response from each peer. Raft does not use these times. */
export class QuorumContact {
  readonly #runtime: Runtime;
  readonly #lastHeard = new Map<NodeId, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Notes the time of each response to a message of the leader. */
  observe(message: Message): void {
    if (message.type !== 'heartbeatResponse' && message.type !== 'appendEntriesResponse') return;
    this.#lastHeard.set(message.from, this.#runtime.now());
  }

  /** Whether the peer has responded after this time of the runtime's clock. */
  hasResponded(peer: NodeId, since: number): boolean {
    return (this.#lastHeard.get(peer) ?? since) > since;
  }

  /** Whether a majority of each config has responded after this time. */
  hasQuorum(self: NodeId, { configs }: Membership, since: number): boolean {
    return voteResult(configs, (node) => node === self || this.hasResponded(node, since)) === 'won';
  }

  /** Called when the leader changes, because the contact times apply to one leadership only. */
  clear(): void {
    this.#lastHeard.clear();
  }

  /** The time of the last contact with each member. For the leader itself it is now. */
  heartbeats(self: NodeId, membership: Membership): Map<NodeId, bigint | null> {
    const heard = (node: NodeId) => {
      const at = node === self ? this.#runtime.now() : this.#lastHeard.get(node);
      return at === undefined ? null : wallClockNanos(at);
    };
    return new Map([...membership.nodes.keys()].map((node) => [node, heard(node)]));
  }

  /** The latest time by which a majority of each config had responded. null: a majority has not responded yet. */
  lastQuorumAcked(self: NodeId, membership: Membership): bigint | null {
    const heartbeats = this.heartbeats(self, membership);
    let earliest: bigint | null = null;
    for (const config of membership.configs) {
      const times = config
        .map((node) => heartbeats.get(node) ?? 0n)
        .sort((a, b) => (a < b ? 1 : a > b ? -1 : 0));
      const majority = times[Math.floor(config.length / 2)] ?? 0n;
      if (majority === 0n) return null;
      if (earliest === null || majority < earliest) earliest = majority;
    }
    return earliest;
  }
}

/** Converts a time of the monotonic clock to nanoseconds since 1970. For display only. */
export function wallClockNanos(at = performance.now()): bigint {
  const millis = performance.timeOrigin + at;
  const whole = Math.trunc(millis);
  return BigInt(whole) * 1_000_000n + BigInt(Math.trunc((millis - whole) * 1_000_000));
}

/**
 * Returns whether this node is connected to each member with which it should have a link. Invited learners connect only
 * to voters.
 */
export function linksOf(
  { id, membership: { membership } }: RaftStatus,
  transport: Pick<PeerTransport, 'linkedPeer'>,
): ReadonlyMap<NodeId, boolean> {
  const isInvited = (node: NodeId) => membership.nodes.get(node)?.invitation !== undefined;
  const votes = (node: NodeId) => isVoter(membership, node);
  const needsLink = (node: NodeId) => votes(id) || votes(node) || !(isInvited(id) || isInvited(node));
  const others = [...membership.nodes.keys()].filter((node) => node !== id && needsLink(node));
  return new Map(others.map((node) => [node, transport.linkedPeer(node) !== null]));
}

/** On a leader: whether the log has all entries that this peer is missing, so that it needs no snapshot. */
export function followsLog(
  { peers, compacted }: Pick<RaftStatus, 'peers' | 'compacted'>,
  peer: NodeId,
): boolean {
  return (peers.get(peer)?.matched ?? -1) >= compacted.index;
}

/** Whether this node and the nodes that it is connected with are a quorum. */
export function reachesQuorum(
  { id, membership }: Pick<RaftStatus, 'id' | 'membership'>,
  transport: Pick<PeerTransport, 'linkedPeer'>,
): boolean {
  const isReached = (node: NodeId) => node === id || transport.linkedPeer(node) !== null;
  return voteResult(membership.membership.configs, isReached) === 'won';
}
