import { encodeCommand } from '@metad/kv-store';
import { isVoter, type LogIndex, type NodeId } from '@metad/raft-core';
import type { ComparisonRequest } from '../../peers/wire/comparison-frame.ts';
import type { Node } from '../consensus/node.ts';

/**
 * The minimum time from one consistency check to the next, unless a caller waits. Nodes that start together thus share
 * one consistency check.
 */
const PAUSE_MS = 20_000;

export interface ComparisonStarterOptions {
  readonly node: Pick<Node, 'state' | 'status' | 'propose'>;
  /**
   * Tells all nodes to start their hashing threads, and resolves when this node's thread is ready. Otherwise the writes
   * after the consistency check's entry would wait for that thread to start.
   */
  readonly prepare: () => Promise<void>;
  /** Whether the previous consistency check is still running. A new check would cancel it. */
  readonly isBusy: () => boolean;
  /** The setting `compare_interval`. An interval below `PAUSE_MS` also shortens that pause. */
  readonly intervalMs: number;
  readonly now: () => number;
}

/** Begins consistency checks on the leader. It keeps no queue: a node repeats its request until it has been compared. */
export class ComparisonStarter {
  readonly #options: ComparisonStarterOptions;
  #isStarting = false;
  #last: { readonly index: LogIndex; readonly trusted: NodeId | null; readonly at: number } | null = null;

  constructor(options: ComparisonStarterOptions) {
    this.#options = options;
  }

  /** Called for each consistency check that this node applies, whichever node was the leader. */
  noteBegun(index: LogIndex, trusted: NodeId | null): void {
    this.#last = { index, trusted, at: this.#options.now() };
  }

  request(request: ComparisonRequest): void {
    if (!this.#needsNew(request)) return;
    this.#isStarting = true;
    void this.#start(request.trusted).finally(() => {
      this.#isStarting = false;
    });
  }

  #needsNew({ after, isUrgent, trusted }: ComparisonRequest): boolean {
    const { node, isBusy, intervalMs, now } = this.#options;
    if (node.state.role !== 'leader' || node.state.damage !== null || this.#isStarting || isBusy())
      return false;
    if (trusted !== null && !isVoter(node.status().membership.membership, trusted)) return false;
    const last = this.#last;
    if (last === null) return true;
    const isUnderWay = last.index > after && (trusted === null || trusted === last.trusted);
    return !isUnderWay && (isUrgent || now() - last.at >= Math.min(PAUSE_MS, intervalMs || PAUSE_MS));
  }

  async #start(trusted: NodeId | null): Promise<void> {
    await this.#options.prepare();
    await this.#options.node.propose(encodeCommand({ type: 'compareRows', trusted }));
  }
}
