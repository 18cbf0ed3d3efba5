import type { FoundingProposal } from '@metad/kv-store/internal';
import { type Membership, majority, type NodeId, type NodeRecord } from '@metad/raft-core';
import type { FoundingView } from '../../peers/handshake/founding-view.ts';

/** The result of asking another initial member for its identity. */
export type MemberProbe =
  | { readonly type: 'unreachable'; readonly reason: string }
  | {
      readonly type: 'answered';
      readonly node: NodeId;
      /** The random id of its data directory. */
      readonly instance: string;
      /** The id of its cluster. null: it has none. */
      readonly cluster: string | null;
      /** null: the node is not bootstrapping a cluster. */
      readonly founding: FoundingView | null;
    };

export type FoundingStep =
  /** `reason` says what is missing and what the operator can do. */
  | { readonly type: 'wait'; readonly reason: string }
  /** Save the proposal on disk, and show it to the others only after that. */
  | { readonly type: 'agree'; readonly proposal: FoundingProposal }
  /** All members have agreed. Write the first entry of the cluster. */
  | { readonly type: 'found'; readonly proposal: FoundingProposal };

/**
 * The rules by which empty nodes bootstrap a cluster. They agree on a cluster id and a membership before any of them
 * writes an entry. The member with the lowest id makes a proposal once it has seen that all others are empty and have
 * the same list of members. The others save the proposal, then show that they agree. The lowest member bootstraps the
 * cluster once it has seen that all have agreed. The others follow when they see a member with that cluster.
 *
 * No cluster is bootstrapped while a member belongs to another cluster. An operator may leave out a minority of the
 * list. Then a second proposal is possible, but only one cluster can work: the nodes that remain are a majority of the
 * full list, so a cluster without them never gets a leader.
 *
 * This class has no clock and does no I/O. `FoundingLoop` probes the members repeatedly and executes the steps.
 */
export class Founding {
  readonly #node: NodeId;
  readonly #instance: string;
  readonly #members: ReadonlyMap<NodeId, string>;
  readonly #newClusterId: () => string;
  /** The members that the operator leaves out of the new cluster. */
  readonly #without = new Set<NodeId>();
  /** Whether bootstrapping is allowed on this node, or on a member that it has seen: see `NOT_ALLOWED`. */
  #isAllowed: boolean;
  #proposal: FoundingProposal | null;

  constructor(options: {
    readonly node: NodeId;
    readonly instance: string;
    /** `HOST:PORT` by node id, including this node. */
    readonly members: ReadonlyMap<NodeId, string>;
    readonly isAllowed: boolean;
    /** The proposal that was saved on disk. */
    readonly proposal: FoundingProposal | null;
    readonly newClusterId: () => string;
  }) {
    this.#node = options.node;
    this.#instance = options.instance;
    this.#members = options.members;
    this.#isAllowed = options.isAllowed;
    this.#proposal = options.proposal;
    this.#newClusterId = options.newClusterId;
    // Before its restart, this node knew that the operator leaves these members out.
    const agreed = options.proposal?.membership.nodes ?? options.members;
    for (const node of options.members.keys()) if (!agreed.has(node)) this.#without.add(node);
  }

  get view(): FoundingView {
    return {
      members: this.#members,
      without: [...this.#without].sort((a, b) => a - b),
      isAllowed: this.#isAllowed,
      proposal: this.#proposal,
    };
  }

  /** Allows a new cluster of all members except `without`. Returns null, or the reason why that is impossible. */
  allow(without: readonly NodeId[]): string | null {
    const unknown = without.find((node) => !this.#members.has(node));
    if (unknown !== undefined)
      return `node ${unknown} is not in --initial_cluster ${listText(this.#members)}`;
    const leftOut = new Set([...this.#without, ...without]);
    if (!this.#isMajority(this.#members.size - leftOut.size)) {
      return `a new cluster needs a majority of its ${this.#members.size} members: leave out fewer nodes with --without`;
    }
    for (const node of without) this.#without.add(node);
    this.#isAllowed = true;
    return null;
  }

  /** Called when `proposal` is saved on disk. */
  agreed(proposal: FoundingProposal): void {
    this.#proposal = proposal;
  }

  /** Returns the next step. `probes` contains every other member, and each was probed after the last step. */
  decide(probes: ReadonlyMap<NodeId, MemberProbe>): FoundingStep {
    return this.#followFounded(probes) ?? this.#findMismatch(probes) ?? this.#agree(probes);
  }

  /** If a member has a cluster, either it has just bootstrapped the proposed cluster, or no bootstrap is needed. */
  #followFounded(probes: ReadonlyMap<NodeId, MemberProbe>): FoundingStep | null {
    for (const [node, probe] of probes) {
      if (probe.type !== 'answered' || probe.cluster === null) continue;
      const proposal = this.#proposal;
      if (proposal?.cluster === probe.cluster) return { type: 'found', proposal };
      return wait(
        `node ${node} at ${this.#members.get(node)} has a cluster already, and the data directory of this node is empty (this is node ${this.#node}). ` +
          'If the directory should contain data, stop this node and check whether the disk is mounted; ' +
          `if the data is lost, run metadctl cluster replace ${this.#node}. If the data is lost and metad was not installed from a package, instead ` +
          `run metadctl member replace ${this.#node} ${this.#node} ${this.#members.get(this.#node)} ` +
          'with the --endpoints of a member',
      );
    }
    return null;
  }

  #findMismatch(probes: ReadonlyMap<NodeId, MemberProbe>): FoundingStep | null {
    for (const [node, probe] of probes) {
      if (probe.type !== 'answered') continue;
      const where = `node ${node} at ${this.#members.get(node)}`;
      if (probe.node !== node)
        return wait(
          `expected ${where}, but node ${probe.node} responded at that address: correct --initial_cluster`,
        );
      if (probe.founding === null)
        return wait(`${where} was started without --initial_cluster: restart it with this option`);
      const [ownList, otherList] = [listText(this.#members), listText(probe.founding.members)];
      if (ownList !== otherList)
        return wait(
          `${where} has a different --initial_cluster: ${otherList} there, ${ownList} here; start all members with the same list`,
        );
    }
    return null;
  }

  /** Adopts what the operator has told the other members, then acts as the lowest member or as one of the others. */
  #agree(probes: ReadonlyMap<NodeId, MemberProbe>): FoundingStep {
    const views = [...probes.values()].flatMap((probe) => foundingOf(probe) ?? []);
    for (const node of views.flatMap(({ without }) => without)) this.#without.add(node);
    this.#isAllowed ||= views.some(({ isAllowed }) => isAllowed);
    const nodes = [...this.#members.keys()].filter((node) => !this.#without.has(node)).sort((a, b) => a - b);
    if (!this.#isMajority(nodes.length)) {
      return wait(
        `too many members are left out by metadctl member bootstrap --without: the remaining nodes (${nodes.join(', ')}) are not a majority. Restart the members to reset the exclusions`,
      );
    }
    if (!nodes.includes(this.#node))
      return wait(
        'the operator has left this node out of the new cluster: add it later with metadctl member add',
      );
    const [first] = nodes;
    return first === this.#node ? this.#lead(nodes, probes) : this.#follow(first, probes);
  }

  /** The steps of the lowest member: makes a proposal, waits until the others agree, and bootstraps the cluster. */
  #lead(nodes: readonly NodeId[], probes: ReadonlyMap<NodeId, MemberProbe>): FoundingStep {
    const unreachable = nodes.filter((node) => node !== this.#node && probes.get(node)?.type !== 'answered');
    if (unreachable.length > 0) return wait(this.#describeUnreachable(unreachable, probes));
    if (!this.#isAllowed) return wait(NOT_ALLOWED);
    const records = new Map<NodeId, NodeRecord>(
      nodes.map((node) => [
        node,
        { addr: this.#members.get(node) ?? '', instance: this.#instanceOf(node, probes) },
      ]),
    );
    const membership: Membership = { configs: [nodes], nodes: records };
    const savedProposal = this.#proposal;
    const canKeepProposal = savedProposal !== null && isSameMembership(savedProposal.membership, membership);
    const proposal = canKeepProposal ? savedProposal : { cluster: this.#newClusterId(), membership };
    const others = nodes.filter((node) => node !== this.#node);
    const hasAgreed = (node: NodeId) => foundingOf(probes.get(node))?.proposal?.cluster === proposal.cluster;
    if (others.every(hasAgreed)) return { type: 'found', proposal };
    if (!canKeepProposal) return { type: 'agree', proposal };
    return wait(
      `waiting for node ${others.filter((node) => !hasAgreed(node)).join(', ')} to agree to the new cluster`,
    );
  }

  /** The steps of the other members: agree to the proposal of the lowest member. */
  #follow(first: NodeId | undefined, probes: ReadonlyMap<NodeId, MemberProbe>): FoundingStep {
    const probe = first === undefined ? undefined : probes.get(first);
    if (first === undefined || probe?.type !== 'answered') {
      return wait(this.#describeUnreachable(first === undefined ? [] : [first], probes));
    }
    const proposal = probe.founding?.proposal ?? null;
    if (proposal === null || proposal.membership.nodes.get(this.#node)?.instance !== this.#instance) {
      return wait(this.#isAllowed ? `waiting for node ${first} to propose the new cluster` : NOT_ALLOWED);
    }
    if (proposal.cluster === this.#proposal?.cluster)
      return wait('waiting for the other members to agree to the new cluster');
    return { type: 'agree', proposal };
  }

  #describeUnreachable(nodes: readonly NodeId[], probes: ReadonlyMap<NodeId, MemberProbe>): string {
    const unreachable = nodes.map((node) => {
      const probe = probes.get(node);
      const reason = probe?.type === 'unreachable' ? probe.reason : 'no answer';
      return `node ${node} (${reason})`;
    });
    const advice = this.#isMajority(this.#members.size - nodes.length)
      ? `. If there never was a cluster and you want to bootstrap without the unreachable nodes, run metadctl member bootstrap --without ${nodes.join(',')}`
      : '';
    return `cluster bootstrap is waiting for ${unreachable.join(', ')}${advice}`;
  }

  #instanceOf(node: NodeId, probes: ReadonlyMap<NodeId, MemberProbe>): string {
    const probe = probes.get(node);
    return probe?.type === 'answered' ? probe.instance : this.#instance;
  }

  #isMajority(nodes: number): boolean {
    return nodes >= majority(this.#members.size);
  }
}

const NOT_ALLOWED =
  'the data directory is empty, and other machines can reach this node, so it does not bootstrap a cluster automatically. If the directory should contain data, stop the node and check ' +
  'whether the disk is mounted; to bootstrap a new cluster, run metadctl member bootstrap, or start the node with --found';

function foundingOf(probe: MemberProbe | undefined): FoundingView | null {
  return probe?.type === 'answered' ? probe.founding : null;
}

/** Returns the same text for equal lists, whatever their order. */
function listText(members: ReadonlyMap<NodeId, string>): string {
  return [...members]
    .sort(([a], [b]) => a - b)
    .map(([node, addr]) => `${node}=${addr}`)
    .join(',');
}

function isSameMembership(one: Membership, other: Membership): boolean {
  const text = ({ nodes }: Membership) =>
    [...nodes].map(([node, { addr, instance }]) => [node, addr, instance]);
  return JSON.stringify(text(one)) === JSON.stringify(text(other));
}

function wait(reason: string): FoundingStep {
  return { type: 'wait', reason };
}
