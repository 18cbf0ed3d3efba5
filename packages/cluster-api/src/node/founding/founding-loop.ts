import type { NodeIdentity } from '@metad/kv-store';
import type { FoundingProposal } from '@metad/kv-store/internal';
import type { NodeId } from '@metad/raft-core';
import type { FoundingView } from '../../peers/handshake/founding-view.ts';
import type { IdentifyOutcome } from '../../peers/transport.ts';
import { pause, SYSTEM_RUNTIME } from '../../process/runtime.ts';
import { Founding, type MemberProbe } from './founding.ts';

const IDENTIFY_TIMEOUT_MS = 2_000;
/** The pause between two rounds of probing the members. Each round without a change adds this much, up to the maximum. */
const PAUSE_MS = 25;
const MAX_PAUSE_MS = 1_000;
/** Missing members are reported only after this time, because all members may be starting at the same moment. */
const QUIET_START_MS = 2_000;

export interface FoundingLoopOptions {
  readonly identity: NodeIdentity;
  /** `HOST:PORT` by node id, including this node. */
  readonly members: ReadonlyMap<NodeId, string>;
  /** Whether a new cluster may be bootstrapped without another confirmation by the operator. */
  readonly isAllowed: boolean;
  readonly newClusterId: () => string;
  readonly identify: (addr: string, timeoutMs: number) => Promise<IdentifyOutcome>;
  /** Whether this node still has no cluster. A member may have added it meanwhile. */
  readonly isEmpty: () => boolean;
  /** Saves the proposal (the id and the membership of the new cluster) on disk. */
  readonly agree: (proposal: FoundingProposal) => void;
  /** Starts the cluster of the proposal on this node, after all members have agreed. */
  readonly found: (proposal: FoundingProposal) => void;
  /** Reports what this node is waiting for, for the log and `/ready`. Null means that the node is no longer waiting. */
  readonly onWait: (reason: string | null) => void;
  readonly signal: AbortSignal;
}

/**
 * Bootstraps a cluster with the other members of `--initial_cluster`, unless one of them already has a cluster. The
 * rules are in {@link Founding}.
 */
export class FoundingLoop {
  readonly #options: FoundingLoopOptions;
  readonly #founding: Founding;
  #reason: string | null = null;
  #roundsWithoutNews = 0;

  constructor(options: FoundingLoopOptions) {
    const { identity, members, isAllowed, newClusterId } = options;
    const { node, instance, proposal = null } = identity;
    this.#options = options;
    this.#founding = new Founding({ node, instance, members, isAllowed, proposal, newClusterId });
  }

  /** What the other members see of this node. */
  get view(): FoundingView {
    return this.#founding.view;
  }

  /** See {@link Founding.allow}. */
  allow(without: readonly NodeId[]): string | null {
    this.#roundsWithoutNews = 0;
    return this.#founding.allow(without);
  }

  async run(): Promise<void> {
    const { isEmpty, onWait, signal } = this.#options;
    const began = performance.now();
    while (isEmpty()) {
      const probes = await this.#probe();
      if (signal.aborted) return;
      // A member may have added this node meanwhile.
      if (!isEmpty()) break;
      const reason = this.#takeStep(probes);
      if (reason === null) continue;
      if (performance.now() - began > QUIET_START_MS) onWait(reason);
      await this.#pause(reason);
    }
    onWait(null);
  }

  /** Executes the next step. Returns null, or the reason why the node must wait. */
  #takeStep(probes: ReadonlyMap<NodeId, MemberProbe>): string | null {
    const step = this.#founding.decide(probes);
    if (step.type === 'wait') return step.reason;
    if (step.type === 'found') {
      this.#options.found(step.proposal);
      return null;
    }
    this.#options.agree(step.proposal);
    this.#founding.agreed(step.proposal);
    this.#roundsWithoutNews = 0;
    return null;
  }

  async #probe(): Promise<ReadonlyMap<NodeId, MemberProbe>> {
    const { members, identity, identify } = this.#options;
    const others = [...members].filter(([node]) => node !== identity.node);
    const probe = async ([node, addr]: readonly [NodeId, string]) =>
      [node, probeOf(await identify(addr, IDENTIFY_TIMEOUT_MS))] as const;
    return new Map(await Promise.all(others.map(probe)));
  }

  /** Ends early if the loop is stopped. */
  async #pause(reason: string): Promise<void> {
    this.#roundsWithoutNews = reason === this.#reason ? this.#roundsWithoutNews + 1 : 1;
    this.#reason = reason;
    const pauseMs = Math.min(MAX_PAUSE_MS, PAUSE_MS * this.#roundsWithoutNews);
    await pause(SYSTEM_RUNTIME, pauseMs, this.#options.signal);
  }
}

function probeOf(outcome: IdentifyOutcome): MemberProbe {
  if (outcome.type === 'failed') return { type: 'unreachable', reason: outcome.reason };
  const { node, instance, cluster, founding = null } = outcome.identity;
  return { type: 'answered', node, instance, cluster, founding };
}
