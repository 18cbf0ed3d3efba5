import { DEFAULT_RAFT_LIMITS, type RaftConfig } from '@metad/raft-core';
import { TICK } from './event-queue.ts';
import { type NetworkQuality, nearby } from './network.ts';
import type { Random } from './random.ts';
import { NO_TROUBLES, type Troubles } from './world.ts';

/** The kinds of faults that `Nemesis` can cause. */
export const FAULTS = [
  'partition',
  'crash',
  'pause',
  'slowDisk',
  'skewedClock',
  'confusion',
  'falseAlarm',
  'hiddenLeader',
  'setBack',
] as const;
export type Fault = (typeof FAULTS)[number];

/** The size of a simulated cluster, and its faults. */
export interface Profile {
  /** The nodes that form the cluster. */
  readonly voters: number;
  /** Further members of the initial membership, with empty disks. */
  readonly learners: number;
  /** The number of all nodes: voters, learners and standbys with empty disks. */
  readonly nodes: number;
  readonly limits: Omit<RaftConfig, 'id' | 'random'>;
  /** Which nodes have `ranksSuccessors`. `odd`: those with odd ids, as during an upgrade. */
  readonly ranking: 'all' | 'odd' | 'none';
  readonly network: NetworkQuality;
  readonly troubles: Troubles;
  /** The average time between two faults, in ticks. */
  readonly faultTicks: number;
  /** The kinds of faults that occur. */
  readonly faults: readonly Fault[];
  /** The average time between two membership changes or transfers, in ticks. */
  readonly operatorTicks: number;
  /** The average time between two compactions of a node, in ticks. */
  readonly compactionTicks: number;
  readonly clients: number;
  /** The average time between two calls of a client, in ticks. */
  readonly thinkingTicks: number;
  /** The maximum number of writes at once. */
  readonly burst: number;
  readonly keys: number;
  /** The length of the phase with faults. */
  readonly ticks: number;
}

/**
 * Draws a random profile. Some have a single kind of fault, others have many, because different bugs appear.
 */
export function drawProfile(random: Random): Profile {
  const voters = random.pick([1, 2, 3, 3, 3, 4, 5, 5]) ?? 3;
  const learners = random.pick([0, 0, 1, 2]) ?? 0;
  return {
    voters,
    learners,
    nodes: Math.min(7, voters + learners + random.below(3)),
    limits: drawLimits(random),
    network: drawNetwork(random),
    troubles: drawTroubles(random),
    faultTicks: 3 + random.below(30),
    // If all kinds occurred in each run, some would hide the effects of others.
    faults: random.subset(FAULTS, random.pick([0.2, 0.5, 0.8]) ?? 0.5),
    operatorTicks: random.pick([4, 10, 25, 100]) ?? 25,
    compactionTicks: random.pick([3, 10, 30, 1000]) ?? 30,
    clients: 1 + random.below(5),
    thinkingTicks: random.pick([1, 3, 6]) ?? 3,
    burst: random.pick([1, 1, 4, 10]) ?? 1,
    keys: 1 + random.below(3),
    ticks: 250 + random.below(150),
    ranking: random.pick(['all', 'all', 'odd', 'none'] as const) ?? 'all',
  };
}

/** Small limits, so that short runs reach them. */
function drawLimits(random: Random): Profile['limits'] {
  return {
    ...DEFAULT_RAFT_LIMITS,
    electionTimeoutTicks: 4 + random.below(7),
    heartbeatTicks: 1 + random.below(2),
    maxAppendBytes: random.pick([80, 300, 4000]) ?? 300,
    maxInflightMessages: random.pick([1, 2, 4, 64]) ?? 4,
    maxInflightBytes: random.pick([200, 1000, 100_000]) ?? 1000,
    maxUncommittedBytes: random.pick([400, 2000, 100_000]) ?? 2000,
    maxCommittedBytes: random.pick([100, 400, 100_000]) ?? 400,
    maxTailBytes: random.pick([100, 700, 100_000]) ?? 700,
    maxPendingReads: random.pick([2, 50]) ?? 50,
  };
}

function drawNetwork(random: Random): NetworkQuality {
  const near = nearby(random);
  if (random.chance(0.3)) return near;
  return {
    loss: random.chance(0.6) ? random.next() ** 2 * 0.4 : 0,
    duplication: random.chance(0.5) ? random.next() * 0.3 : 0,
    minDelay: 1,
    ...(random.chance(0.5)
      ? { maxDelay: random.pick([10, TICK / 2, 2 * TICK, 6 * TICK]) ?? TICK, stragglers: false }
      : { maxDelay: 40 * TICK, stragglers: true }),
    ordered: random.chance(0.3),
  };
}

function drawTroubles(random: Random): Troubles {
  if (random.chance(0.3)) return NO_TROUBLES;
  return {
    crashWithinReady: random.next() ** 4 * 0.02,
    stallWithinReady: random.chance(0.5) ? random.next() * 0.3 : 0,
    applyLate: random.chance(0.3) ? random.next() * 0.3 : 0,
  };
}
