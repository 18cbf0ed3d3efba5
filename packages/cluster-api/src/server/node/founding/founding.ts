import type { FoundingProposal } from '@metad/kv-store';
import { type Membership, majority, type NodeId, type NodeRecord } from '@metad/raft-core';
import type { FoundingView } from '../../peers/handshake/founding-view.ts';

/** The result of the last look at another member. */
export type Sight =
  | { readonly type: 'silent'; readonly reason: string }
  | {
      readonly type: 'answered';
      readonly node: NodeId;
      readonly instance: string;
      readonly cluster: string | null;
      /** null: the node is not founding a cluster. */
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
 * The rules by which empty nodes found a cluster. The member with the lowest id makes a proposal once it has seen
 * that all others are empty. The others agree. The lowest member founds the cluster once it has seen that all have
 * agreed. The others follow when they see a member with that cluster.
 *
 * At most one cluster gets a majority of its members (DESIGN.md explains why), and none is founded while a member
 * belongs to another cluster. This class has no clock and does no I/O. The caller looks at the members repeatedly and
 * carries out the steps.
 */
export class Founding {
  readonly #node: NodeId;
  readonly #instance: string;
  readonly #members: ReadonlyMap<NodeId, string>;
  readonly #newClusterId: () => string;
  readonly #without = new Set<NodeId>();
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
    const left = new Set([...this.#without, ...without]);
    if (!this.#isMajority(this.#members.size - left.size)) {
      return `a new cluster needs a majority of its ${this.#members.size} members: leave out fewer`;
    }
    for (const node of without) this.#without.add(node);
    this.#isAllowed = true;
    return null;
  }

  /** Called when `proposal` is saved on disk. */
  agreed(proposal: FoundingProposal): void {
    this.#proposal = proposal;
  }

  /** Returns the next step. `sights` contains every other member, and each was looked at after the last step. */
  decide(sights: ReadonlyMap<NodeId, Sight>): FoundingStep {
    return this.#followFounded(sights) ?? this.#findMismatch(sights) ?? this.#agree(sights);
  }

  /** If a member has a cluster, either it has just founded this one, or there is nothing to found. */
  #followFounded(sights: ReadonlyMap<NodeId, Sight>): FoundingStep | null {
    for (const [node, sight] of sights) {
      if (sight.type !== 'answered' || sight.cluster === null) continue;
      const proposal = this.#proposal;
      if (proposal?.cluster === sight.cluster) return { type: 'found', proposal };
      return wait(
        `node ${node} at ${this.#members.get(node)} has a cluster already, and the data directory of this node is empty. ` +
          'If it should contain data, stop this node and check whether the disk is mounted; ' +
          `if the data is lost, run metadctl member replace ${this.#node} ${this.#node} ${this.#members.get(this.#node)} ` +
          'with the --endpoints of a member',
      );
    }
    return null;
  }

  #findMismatch(sights: ReadonlyMap<NodeId, Sight>): FoundingStep | null {
    for (const [node, sight] of sights) {
      if (sight.type !== 'answered') continue;
      const where = `node ${node} at ${this.#members.get(node)}`;
      if (sight.node !== node)
        return wait(`node ${sight.node} answers for ${where}: correct --initial_cluster`);
      if (sight.founding === null)
        return wait(`${where} was started without --initial_cluster: restart it with this option`);
      const [own, other] = [listText(this.#members), listText(sight.founding.members)];
      if (own !== other) return wait(`${where} has another --initial_cluster: ${other} there, ${own} here`);
    }
    return null;
  }

  #agree(sights: ReadonlyMap<NodeId, Sight>): FoundingStep {
    const views = [...sights.values()].flatMap((sight) => foundingOf(sight) ?? []);
    for (const node of views.flatMap(({ without }) => without)) this.#without.add(node);
    this.#isAllowed ||= views.some(({ isAllowed }) => isAllowed);
    const nodes = [...this.#members.keys()].filter((node) => !this.#without.has(node)).sort((a, b) => a - b);
    if (!this.#isMajority(nodes.length)) {
      return wait(
        `too many members are left out: only ${nodes.join(', ')} remain, less than a majority. Restart the members`,
      );
    }
    if (!nodes.includes(this.#node))
      return wait('the operator has left this node out of the new cluster: add it later');
    const [first] = nodes;
    return first === this.#node ? this.#lead(nodes, sights) : this.#follow(first, sights);
  }

  /** The steps of the lowest member: makes a proposal, waits until the others agree, and founds the cluster. */
  #lead(nodes: readonly NodeId[], sights: ReadonlyMap<NodeId, Sight>): FoundingStep {
    const silent = nodes.filter((node) => node !== this.#node && sights.get(node)?.type !== 'answered');
    if (silent.length > 0) return wait(this.#describeSilent(silent, sights));
    if (!this.#isAllowed) return wait(NOT_ALLOWED);
    const records = new Map<NodeId, NodeRecord>(
      nodes.map((node) => [
        node,
        { addr: this.#members.get(node) ?? '', instance: this.#instanceOf(node, sights) },
      ]),
    );
    const membership: Membership = { configs: [nodes], nodes: records };
    const present = this.#proposal;
    const isSame = present !== null && isSameMembership(present.membership, membership);
    const proposal = isSame ? present : { cluster: this.#newClusterId(), membership };
    const others = nodes.filter((node) => node !== this.#node);
    const hasAgreed = (node: NodeId) => foundingOf(sights.get(node))?.proposal?.cluster === proposal.cluster;
    if (others.every(hasAgreed)) return { type: 'found', proposal };
    if (!isSame) return { type: 'agree', proposal };
    return wait(
      `waiting for node ${others.filter((node) => !hasAgreed(node)).join(', ')} to agree to the new cluster`,
    );
  }

  /** The steps of the other members: agree to the proposal of the lowest member. */
  #follow(first: NodeId | undefined, sights: ReadonlyMap<NodeId, Sight>): FoundingStep {
    const sight = first === undefined ? undefined : sights.get(first);
    if (first === undefined || sight?.type !== 'answered') {
      return wait(this.#describeSilent(first === undefined ? [] : [first], sights));
    }
    const proposal = sight.founding?.proposal ?? null;
    if (proposal === null || proposal.membership.nodes.get(this.#node)?.instance !== this.#instance) {
      return wait(this.#isAllowed ? `waiting for node ${first} to propose the new cluster` : NOT_ALLOWED);
    }
    if (proposal.cluster === this.#proposal?.cluster)
      return wait('waiting for the other members to agree to the new cluster');
    return { type: 'agree', proposal };
  }

  #describeSilent(nodes: readonly NodeId[], sights: ReadonlyMap<NodeId, Sight>): string {
    const silent = nodes.map((node) => {
      const sight = sights.get(node);
      const reason = sight?.type === 'silent' ? sight.reason : 'no answer';
      return `node ${node} (${reason})`;
    });
    const advice = this.#isMajority(this.#members.size - nodes.length)
      ? `. If there never was a cluster and the machine is missing, run metadctl found --without ${nodes.join(',')}`
      : '';
    return `a new cluster waits for ${silent.join(', ')}${advice}`;
  }

  #instanceOf(node: NodeId, sights: ReadonlyMap<NodeId, Sight>): string {
    const sight = sights.get(node);
    return sight?.type === 'answered' ? sight.instance : this.#instance;
  }

  #isMajority(nodes: number): boolean {
    return nodes >= majority(this.#members.size);
  }
}

const NOT_ALLOWED =
  'the data directory is empty, and other machines can reach this node. If it should contain data, stop the node and check ' +
  'whether the disk is mounted; to found a new cluster, run metadctl found, or start the node with --found';

function foundingOf(sight: Sight | undefined): FoundingView | null {
  return sight?.type === 'answered' ? sight.founding : null;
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
