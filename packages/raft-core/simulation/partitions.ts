import type { NodeId } from '@metad/raft-core';
import type { Covered } from './coverage.ts';
import type { Link } from './network.ts';
import type { Random } from './random.ts';

/** A set of blocked connections. `flapping`: they fail repeatedly. */
export interface Partition {
  readonly kind: Extract<Covered, `partition: ${string}`>;
  readonly links: readonly Link[];
  readonly flapping: boolean;
}

/** Draws a kind of partition that occurs in real networks. */
export function drawPartition(random: Random, nodes: readonly NodeId[], leader: NodeId | null): Partition {
  const isolated = leader ?? random.pick(nodes) ?? (1 as NodeId);
  switch (random.below(5)) {
    case 0:
      return { kind: 'partition: isolated leader', links: cutAround(nodes, isolated), flapping: false };
    case 1:
      return { kind: 'partition: one way', links: oneWay(random, nodes, isolated), flapping: false };
    case 2:
      return { kind: 'partition: ring', links: ring(random, nodes), flapping: false };
    case 3:
      return { kind: 'partition: flapping', links: halves(nodes, random.subset(nodes, 0.5)), flapping: true };
    default:
      return { kind: 'partition: halves', links: halves(nodes, random.subset(nodes, 0.5)), flapping: false };
  }
}

function every(nodes: readonly NodeId[], isCut: (from: NodeId, to: NodeId) => boolean): Link[] {
  return nodes.flatMap((from) =>
    nodes.filter((to) => to !== from && isCut(from, to)).map((to) => ({ from, to })),
  );
}

/** Separates the nodes in `side` from all others. */
export function halves(nodes: readonly NodeId[], side: readonly NodeId[]): Link[] {
  return every(nodes, (from, to) => side.includes(from) !== side.includes(to));
}

/** Isolates one node. */
export function cutAround(nodes: readonly NodeId[], node: NodeId): Link[] {
  return halves(nodes, [node]);
}

/** Blocks the messages from one node or to it, or single directions between nodes. */
function oneWay(random: Random, nodes: readonly NodeId[], node: NodeId): Link[] {
  switch (random.below(3)) {
    case 0:
      return every(nodes, (from) => from === node);
    case 1:
      return every(nodes, (_from, to) => to === node);
    default:
      return random.subset(
        every(nodes, () => true),
        0.3,
      );
  }
}

/** Connects each node only with two neighbours. No node reaches all others, but the network is connected. */
function ring(random: Random, nodes: readonly NodeId[]): Link[] {
  const order = random.shuffled(nodes);
  return every(nodes, (from, to) => {
    const distance = Math.abs(order.indexOf(from) - order.indexOf(to));
    return distance !== 1 && distance !== order.length - 1;
  });
}
