import type { Checks } from './checks.ts';
import type { Coverage } from './coverage.ts';
import type { EventQueue } from './event-queue.ts';
import type { NodeView } from './invariant.ts';
import type { Network } from './network.ts';
import type { Random } from './random.ts';
import type { Trace } from './trace.ts';

/** The shared parts of a simulated cluster. */
export interface World {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly network: Network;
  readonly trace: Trace;
  readonly coverage: Coverage;
  readonly checks: Checks;
  /** The probabilities of troubles between the steps of a Ready. All 0 after the end of the faults. */
  troubles: Troubles;
  readonly nodes: readonly NodeView[];
}

/** Events that may happen to a driver between two steps of a Ready. */
export interface Troubles {
  readonly crashWithinReady: number;
  /** The driver pauses for a while. Inputs arrive meanwhile. */
  readonly stallWithinReady: number;
  /** An entry takes long to apply. The node continues meanwhile. */
  readonly applyLate: number;
}

export const NO_TROUBLES: Troubles = { crashWithinReady: 0, stallWithinReady: 0, applyLate: 0 };
