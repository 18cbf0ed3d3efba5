import { DEFAULT_RAFT_LIMITS, type RaftConfig } from '@metad/raft-core';
import type { SnapshotSettings } from '../../../packages/cluster-api/src/config/node-config.ts';
import {
  DEFAULT_SNAPSHOT_LIMITS,
  type SnapshotLimits,
} from '../../../packages/cluster-api/src/node/snapshots/limits.ts';
import { type NetworkQuality, PERFECT } from '../../../packages/raft-core/simulation/network.ts';
import type { Random } from '../../../packages/raft-core/simulation/random.ts';
import type { Flaw } from './state.ts';

/** The kinds of faults that `Nemesis` can cause. */
const FAULTS = [
  'crash',
  'powerFailure',
  'stop',
  'pause',
  'skewedClock',
  'slowSync',
  'failedSync',
  'fullDisk',
  'partition',
  'reset',
  'damage',
] as const;
export type Fault = (typeof FAULTS)[number];

/** The probabilities of faults that strike in the middle of the code. */
export interface Troubles {
  /** The process ends right after a write, a sync, an apply or a send. */
  readonly crash: number;
  /** An entry counts as large, so that a thread applies it. */
  readonly largeEntry: number;
  /** Applying takes longer than a turn may. */
  readonly slowApply: number;
  /** The connection breaks while it carries a call. */
  readonly resetDuringCall: number;
}

export const NO_TROUBLES: Troubles = { crash: 0, largeEntry: 0, slowApply: 0, resetDuringCall: 0 };

/** The size of a cluster, its settings and its faults. The limits are small, so that short runs reach them. */
export interface NodeProfile {
  /** The nodes that found the cluster. */
  readonly voters: number;
  /** All nodes. The others wait to be added. */
  readonly nodes: number;
  readonly raft: Omit<RaftConfig, 'id' | 'random'>;
  /** The time limit of a write or a read. */
  readonly patienceTicks: number;
  readonly maxOpenCalls: number;
  readonly compaction: SnapshotSettings;
  readonly snapshots: SnapshotLimits;
  readonly compareIntervalMs: number;
  readonly autoRepair: boolean;
  readonly network: NetworkQuality;
  readonly maxSyncMs: number;
  readonly troubles: Troubles;
  readonly faults: readonly Fault[];
  /** The kinds of the fault `damage`. */
  readonly flaws: readonly Flaw['kind'][];
  /** Whether all voters but one may be damaged. The log must then stay whole, and the voters the same. */
  readonly damagesMajority?: boolean;
  /** The average times between two faults, two changes and two comparisons by the operator, and two bursts of a client. */
  readonly faultTicks: number;
  readonly operatorTicks: number;
  readonly compareTicks: number;
  readonly thinkingTicks: number;
  readonly clients: number;
  readonly keys: number;
  /** The length of the phase with random faults. */
  readonly ticks: number;
}

/** No run has this many ticks or entries. */
const NEVER = 1e9;

/** Some paths need several settings at once. A part of the seeds gets them, or those paths would be too rare. */
export function drawProfile(random: Random): NodeProfile {
  const profile = drawAnyProfile(random);
  const shortLog = {
    ...profile,
    voters: 3,
    operatorTicks: 100,
    patienceTicks: 40,
    compaction: { ...profile.compaction, logEntries: 2, keepEntries: 0 },
  };
  switch (random.below(10)) {
    case 0: {
      // A snapshot reaches a follower in the middle of a sync.
      const raft = { ...profile.raft, electionTimeoutTicks: 4, maxAppendBytes: 150, maxInflightMessages: 2 };
      return { ...shortLog, raft, faults: ['slowSync'], faultTicks: 10 };
    }
    case 1:
      // A snapshot hides the entries of open writes.
      return { ...shortLog, faults: ['partition', 'pause'], faultTicks: 8, maxOpenCalls: 100 };
    case 2:
      // A damaged leader sends snapshots before a comparison has found the damage.
      return {
        ...shortLog,
        faults: ['damage', 'partition', 'crash'],
        faultTicks: 6,
        flaws: ['silent'],
        compareTicks: 100,
      };
    case 3: {
      // Conditional writes meet a node that has drifted. Nothing but its version gives it away.
      const faults: Fault[] = ['damage', ...profile.faults];
      return { ...profile, faults, flaws: ['drift'], compareIntervalMs: 0, compareTicks: NEVER };
    }
    case 4:
      // The only whole voter lacks entries that the damaged ones have.
      return {
        ...profile,
        voters: Math.max(profile.voters, 3),
        damagesMajority: true,
        operatorTicks: NEVER,
        compaction: { ...profile.compaction, logEntries: NEVER },
        faults: ['damage', 'partition', 'crash'],
        faultTicks: 6,
      };
    default:
      return profile;
  }
}

/** Keeps the log long, but makes a snapshot cheaper than a few entries. */
export function withCheapSnapshots(profile: NodeProfile): NodeProfile {
  const costs = { perSnapshot: 4, perEntry: 1, perPayloadByte: 1 };
  const logEntries = Math.max(profile.compaction.logEntries, 30);
  return {
    ...profile,
    compaction: { ...profile.compaction, logEntries },
    snapshots: { ...profile.snapshots, costs },
  };
}

function drawAnyProfile(random: Random): NodeProfile {
  const oneOf = (...values: [number, ...number[]]) => random.pick(values) ?? values[0];
  const voters = oneOf(1, 2, 3, 3, 3, 3, 4, 5);
  const logEntries = oneOf(4, 10, 30, 1000);
  return {
    voters,
    nodes: Math.max(3, Math.min(5, voters + random.below(3))),
    raft: {
      ...DEFAULT_RAFT_LIMITS,
      ranksSuccessors: true,
      electionTimeoutTicks: 4 + random.below(5),
      maxAppendBytes: oneOf(150, 600, 100_000),
      maxInflightMessages: oneOf(2, 64),
      maxUncommittedBytes: oneOf(1000, 100_000, 100_000),
      maxCommittedBytes: oneOf(150, 600, 100_000),
      maxTailBytes: oneOf(300, 100_000),
    },
    patienceTicks: oneOf(10, 20, 40),
    maxOpenCalls: oneOf(3, 100, 100),
    compaction: { logEntries, keepEntries: random.below(logEntries / 2), logBytes: 2 ** 30 },
    snapshots: {
      ...DEFAULT_SNAPSHOT_LIMITS,
      chunkBytes: oneOf(64, 256, 4096),
      compresses: false,
      maxTransfers: oneOf(1, 2),
      slowMs: 500,
      stallMs: 2000,
      retryMs: 200,
      maxRetryMs: 1000,
      resumeMs: 2000,
      partialMs: 5000,
      progressMs: 200,
    },
    compareIntervalMs: oneOf(0, 3000, 6 * 3_600_000),
    autoRepair: random.chance(0.9),
    network: {
      ...PERFECT,
      // A connection puts its frames in order. Those of two connections may overtake each other.
      ordered: false,
      // A lost frame ends its connection, so even this rate does much harm.
      loss: oneOf(0, 0, 0.002, 0.01),
      duplication: oneOf(0, 0.01),
      ...(random.chance(0.25) ? { maxDelay: 400, stragglers: true } : { maxDelay: oneOf(1, 1, 5, 40) }),
    },
    maxSyncMs: oneOf(1, 1, 10, 60),
    troubles: {
      crash: oneOf(0, 0.0005, 0.003),
      largeEntry: oneOf(0, 0.02, 0.15),
      slowApply: oneOf(0, 0.05),
      resetDuringCall: oneOf(0, 0.03, 0.2),
    },
    // If all kinds occurred in each run, some would hide the effects of others.
    faults: random.subset(FAULTS, oneOf(0.25, 0.5, 0.8)),
    flaws: ['silent', 'unappliable', 'corrupt'],
    faultTicks: 3 + random.below(15),
    operatorTicks: oneOf(5, 12, 40),
    compareTicks: oneOf(10, 30, 100),
    thinkingTicks: oneOf(4, 8),
    clients: 2 + random.below(3),
    keys: 1 + random.below(3),
    ticks: 120 + random.below(80),
  };
}
