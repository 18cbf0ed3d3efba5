import type { LogIndex } from '@metad/raft-core';
import type { AppliedCall, CallOutcome } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import { GRANT_MS } from '../consensus/barrier-grants.ts';
import type { Node } from '../consensus/node.ts';
import { confirmedOrExpired } from './applied-calls.ts';
import { commandOf, type Proposal } from './proposal.ts';
import type { Release, Releases } from './releases.ts';

export interface HandoversOptions {
  readonly runtime: Pick<Runtime, 'now'>;
  readonly node: Pick<Node, 'until'>;
  readonly releases: Releases;
  readonly callLeader: (call: AppliedCall) => Promise<CallOutcome>;
}

/** Leaves time for an election, and for the expiry of the leases that the new leader must assume. */
export const MAX_HOLD_MS = 2 * GRANT_MS;

const UNCONFIRMED: CallOutcome = {
  type: 'unknown',
  message: "the write is applied, but another node may still serve the data of the address's previous owner",
};

/**
 * Holds the response to a write that gives an address to a new owner, until no node can serve the previous owner's data.
 * The leader confirms that as soon as it can. Without a confirmation, the write waits until the release expires.
 */
export class Handovers {
  readonly #options: HandoversOptions;
  /** The writes share one call at a time, so that they cannot crowd out other calls on the link to the leader. */
  #call: Promise<boolean> | null = null;
  #wanted = 0 as LogIndex;
  #confirmed = 0;
  #held = 0;

  constructor(options: HandoversOptions) {
    this.#options = options;
  }

  /** Number of responses that are being held. */
  get held(): number {
    return this.#held;
  }

  /** A failed precondition or a conflict is held too, because the client may conclude that its first attempt succeeded. */
  hold(proposal: Proposal, outcome: CallOutcome): CallOutcome | Promise<CallOutcome> {
    const { releases } = this.#options;
    if (outcome.type !== 'done' || releases.isEmpty) return outcome;
    const write = commandOf(proposal);
    const release = write === null || write.type === 'write' ? releases.before(write) : undefined;
    return release === undefined ? outcome : this.#holdFor(release, outcome);
  }

  async #holdFor(release: Release, outcome: CallOutcome): Promise<CallOutcome> {
    const { runtime } = this.#options;
    this.#held += 1;
    const deadline = runtime.now() + MAX_HOLD_MS;
    const until = () => Math.min(release.until, deadline);
    await confirmedOrExpired(this.#confirm(release.index), until, this.#options);
    this.#held -= 1;
    return this.#confirmed >= release.index || runtime.now() >= release.until ? outcome : UNCONFIRMED;
  }

  async #confirm(index: LogIndex): Promise<boolean> {
    if (index > this.#wanted) this.#wanted = index;
    while (this.#confirmed < index) {
      this.#call ??= this.#callLeader(this.#wanted);
      if (!(await this.#call)) return false;
    }
    return true;
  }

  async #callLeader(index: LogIndex): Promise<boolean> {
    const { type } = await this.#options.callLeader({ type: 'awaitAppliedByAll', index });
    this.#call = null;
    if (type !== 'done') return false;
    this.#confirmed = index;
    this.#options.releases.forgetUpTo(index);
    return true;
  }
}
