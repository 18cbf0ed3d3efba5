import type { Command } from '@metad/kv-store';
import { withTag } from '@metad/kv-store/internal';
import type { MembershipChange, MembershipResult, ProposeResult, Raft, Term } from '@metad/raft-core';
import type { CallOutcome, Ticket } from '../../peers/wire/call.ts';
import type { ForwardedWrite } from './forwarded-writes.ts';
import { isLargeCommand, LARGE_TIMEOUT_FACTOR } from './large-commands.ts';
import type { NodeOptions } from './node-options.ts';
import { type Proposals, refusalOf } from './proposals.ts';
import type { TurnLoop } from './turn-loop.ts';

export interface ProposerOptions
  extends Pick<NodeOptions, 'runtime' | 'metrics' | 'patienceTicks' | 'maxInflightProposals'> {
  readonly raft: Raft;
  readonly loop: TurnLoop;
  readonly proposals: Proposals;
  /** The number of ticks since the start. */
  readonly tick: () => number;
}

/** Appends the entries of calls to the log, and gives the calls to `Proposals`, which settles them. See `Node`. */
export class Proposer {
  readonly #options: ProposerOptions;

  constructor(options: ProposerOptions) {
    this.#options = options;
  }

  watchForwarded(term: Term, ticks: number): ForwardedWrite {
    const { proposals, tick } = this.#options;
    return proposals.watchForwarded(term, tick() + ticks);
  }

  propose(command: Uint8Array, ticket?: Ticket, decoded?: Command): Promise<CallOutcome> {
    const { runtime, raft, metrics, patienceTicks } = this.#options;
    const started = runtime.now();
    const append = (): ProposeResult => {
      if (ticket && ticket.term !== raft.place().term) return { type: 'notLeader', leader: null };
      const result = raft.propose(ticket ? withTag(command, ticket) : command);
      if (result.type === 'appended') metrics.writeTrace.proposed(command, result.logId);
      return result;
    };
    const ticks = isLargeCommand(command) ? patienceTicks * LARGE_TIMEOUT_FACTOR : patienceTicks;
    const outcome = this.#append(append, 'entry', ticks, decoded);
    void outcome.then(({ type }) => {
      if (type === 'done') metrics.commitSeconds.observe((runtime.now() - started) / 1000);
    });
    return outcome;
  }

  changeMembership(change: MembershipChange, patienceTicks: number): Promise<CallOutcome> {
    const { raft } = this.#options;
    return this.#append(() => raft.proposeMembership(change), 'uniformMembership', patienceTicks);
  }

  #append(
    append: () => ProposeResult | MembershipResult,
    awaits: 'entry' | 'uniformMembership',
    patienceTicks: number,
    command?: Command,
  ): Promise<CallOutcome> {
    const { loop, proposals, maxInflightProposals, tick } = this.#options;
    if (loop.isStopped) return Promise.resolve({ type: 'refused', error: { type: 'stopping' } });
    if (proposals.size >= maxInflightProposals) {
      return Promise.resolve({ type: 'refused', error: { type: 'overloaded' } });
    }
    const result = loop.enter(append);
    if (result === undefined) return Promise.resolve({ type: 'unknown', message: 'this node has failed' });
    if (result.type !== 'appended') return Promise.resolve({ type: 'refused', error: refusalOf(result) });
    return proposals.track({ logId: result.logId, awaits, deadlineTick: tick() + patienceTicks, command });
  }
}
