import { type NodeId, voteResult } from '@metad/raft-core';
import type { Link } from './network.ts';
import { cutAround } from './partitions.ts';
import type { Random } from './random.ts';

/** The ways in which a node can lose its network. A `deaf` node receives nothing, and a `mute` one sends nothing. */
export const CUTS = ['cut off', 'deaf', 'mute', 'half connected'] as const;
export type Cut = (typeof CUTS)[number];

/** Whether the other nodes are a majority of each config. */
export function isMinority(nodes: readonly NodeId[], configs: readonly (readonly NodeId[])[]): boolean {
  return voteResult(configs, (node) => !nodes.includes(node)) === 'won';
}

/**
 * Draws nodes without which each config keeps a majority. Usually it takes as many as possible, and often the leader,
 * because those are the hard cases.
 */
export function drawMinority(
  random: Random,
  cluster: {
    readonly nodes: readonly NodeId[];
    readonly configs: readonly (readonly NodeId[])[];
    readonly leader: NodeId | undefined;
  },
): NodeId[] {
  const { nodes, configs, leader } = cluster;
  const first = leader !== undefined && random.chance(0.6) ? [leader] : [];
  const minority: NodeId[] = [];
  for (const node of new Set([...first, ...random.shuffled(nodes)])) {
    if (isMinority([...minority, node], configs) && (minority.length === 0 || random.chance(0.8)))
      minority.push(node);
  }
  return minority;
}

/** The connections that `node` loses. */
export function linksLostBy(random: Random, nodes: readonly NodeId[], node: NodeId, cut: Cut): Link[] {
  const all = cutAround(nodes, node);
  switch (cut) {
    case 'cut off':
      return all;
    case 'deaf':
      return all.filter(({ to }) => to === node);
    case 'mute':
      return all.filter(({ from }) => from === node);
    case 'half connected': {
      if (random.chance(0.5)) return random.subset(all, 0.4);
      const lost = random.subset(nodes, 0.5);
      return all.filter(({ from, to }) => lost.includes(from === node ? to : from));
    }
  }
}
