import { FIRST_COMMANDS } from '@metad/kv-store/internal';
import {
  FirstElection,
  type Membership,
  type NodeId,
  type Raft,
  type RaftStatus,
  voters,
} from '@metad/raft-core';
import type { NodeOptions } from './node-options.ts';
import type { TurnLoop } from './turn-loop.ts';

/** A slow leader gets up to this much more time to bring its successor up to date. */
const MAX_EXTRA_TRANSFER_MS = 10_000;

export type TransferOutcome = 'transferred' | 'notLeader' | 'noTarget' | 'timedOut' | 'stopping';

/** Starts the elections that do not wait for a timeout: those of a new cluster, of a lone voter, and of a transfer. */
export class Elections {
  readonly #loop: TurnLoop;
  readonly #raft: Raft;
  readonly #options: Pick<NodeOptions, 'raft' | 'meter' | 'tickMs' | 'isHeld'>;
  #first: FirstElection;

  constructor(loop: TurnLoop, raft: Raft, options: NodeOptions) {
    this.#loop = loop;
    this.#raft = raft;
    this.#options = options;
    this.#first = new FirstElection(options.raft.id, options.raft.electionTimeoutTicks);
  }

  /**
   * Writes the first entries of a new cluster, as all its other voters do. Does nothing if a leader has already sent
   * entries.
   */
  bootstrap(membership: Membership): void {
    this.#loop.enter(() => {
      if (this.#raft.status().lastLog.index === 0) this.#raft.bootstrap(membership, FIRST_COMMANDS);
    });
    const { id, electionTimeoutTicks } = this.#options.raft;
    this.#first = new FirstElection(id, electionTimeoutTicks);
    this.campaignIfAlone();
  }

  campaignIfAlone(): void {
    const isAlone = voters(this.#raft.place().membership.membership).size === 1;
    if (isAlone && !this.#options.isHeld?.()) this.#loop.enter(() => this.#raft.campaign());
  }

  /** Advances Raft's timers, unless the node is held. Must be called inside the loop. */
  tick(): void {
    if (this.#options.isHeld?.()) return;
    this.#raft.tick();
    if (this.#first.isDue(this.#raft.place())) this.#raft.campaign();
  }

  /** Transfers the leadership to `to`, or to the most up-to-date voter (null). `transferred` once another node leads. */
  async transfer(
    to: NodeId | null,
    node: { until(holds: (status: RaftStatus) => boolean, ticks: number): Promise<boolean> },
  ): Promise<TransferOutcome> {
    const { meter, tickMs, raft } = this.#options;
    const extraTicks = Math.floor(Math.min(2 * (meter?.totalMs ?? 0), MAX_EXTRA_TRANSFER_MS) / tickMs);
    const result = this.#loop.enter(() => this.#raft.transferLeadership(to, extraTicks));
    if (result === undefined) return 'stopping';
    if (result.type !== 'started') return result.type;
    // The core gives up after this time.
    const ticks = raft.electionTimeoutTicks + extraTicks;
    const hasNewLeader = await node.until(({ leader }) => leader !== null && leader !== raft.id, ticks);
    return hasNewLeader ? 'transferred' : 'timedOut';
  }
}
