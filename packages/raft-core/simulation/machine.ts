import type { Message } from '@metad/raft-core';
import type { NodeView } from './invariant.ts';
import type { Snapshot } from './simulated-store.ts';

/** A message, with its snapshot if it is an installSnapshot. */
export interface Delivery {
  readonly message: Message;
  readonly snapshot: Snapshot | null;
}

/** What a simulated process needs from the machine that runs it. `SimulatedNode` implements it. */
export interface Machine extends NodeView {
  /** The time between two ticks. */
  readonly tickLength: number;
  /** The time of a sync. */
  readonly syncLength: number;
  readonly isRunning: boolean;
  /** Ends the process at once. With `powerLoss`, unsynced data is lost, too. */
  crash(options: { readonly powerLoss: boolean }): void;
  /** Sends a message to another node, and calls `delivered` if it arrives. */
  transmit(delivery: Delivery, delivered?: () => void): void;
  /** Adds a line to the trace of the run. */
  note(what: () => string): void;
}
