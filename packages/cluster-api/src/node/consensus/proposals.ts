import type { Command, WriteResult } from '@metad/kv-store';
import {
  assert,
  type Entry,
  type LogId,
  type LogIndex,
  type Membership,
  type MembershipResult,
  type NodeId,
  type ProposeResult,
  type Term,
  unreachable,
} from '@metad/raft-core';
import type { CallError, CallOutcome } from '../../peers/wire/call.ts';
import type { Runtime } from '../../process/runtime.ts';
import { type ForwardedWrite, ForwardedWrites, SKIPPED, TOO_LATE } from './forwarded-writes.ts';

interface Pending {
  /**
   * The entry that was appended for the call. If another term's entry is applied at its index, the call's entry never
   * will be.
   */
  readonly logId: LogId;
  /** A membership change is done when the first config that is not joint is applied, at or after `logId`. */
  readonly awaits: 'entry' | 'uniformMembership';
  readonly deadlineTick: number;
  /** The entry's command, if the caller has decoded it. */
  readonly command?: Command | undefined;
  readonly resolve: (outcome: CallOutcome) => void;
}

/**
 * The calls (writes and membership changes) whose entries are in the log but not applied yet. Each call ends exactly
 * once: `done`, definitely refused, or `unknown` after a timeout or when the node stops.
 */
export class Proposals {
  readonly #forwarded: ForwardedWrites;
  readonly #entries = new Map<number, Pending>();
  readonly #changes: Pending[] = [];
  #appliedTerm = 0;

  constructor(runtime: Runtime) {
    this.#forwarded = new ForwardedWrites(runtime);
  }

  get size(): number {
    return this.#entries.size + this.#changes.length;
  }

  /** Resolves when the entry is applied here. For a membership change: when the whole change is applied. */
  track({ logId, awaits, deadlineTick, command }: Omit<Pending, 'resolve'>): Promise<CallOutcome> {
    return new Promise((resolve) => {
      const pending = { logId, awaits, deadlineTick, command, resolve };
      if (awaits === 'uniformMembership') {
        this.#changes.push(pending);
        return;
      }
      const replaced = this.#entries.get(logId.index);
      if (replaced) {
        // The entry is overwritten in this log, but another node may still have it and commit it.
        replaced.resolve(unknown('this node lost the leadership before a quorum confirmed the entry'));
      }
      this.#entries.set(logId.index, pending);
    });
  }

  /** Returns the decoded command of an entry that this node has proposed. Another term's entry may have its index. */
  readonly commandOf = ({ index, term }: Entry): Command | undefined => {
    const pending = this.#entries.get(index);
    return pending?.logId.term === term ? pending.command : undefined;
  };

  /** Starts to watch the applied entries for a write that this node forwards to the leader of `term`. */
  watchForwarded(term: Term, deadlineTick: number): ForwardedWrite {
    const write = this.#forwarded.open(term, deadlineTick);
    if (term < this.#appliedTerm) write.end(superseded());
    return write;
  }

  /** Called for each entry in order, after the state machine has applied it. */
  settle(entry: Entry, result: WriteResult, membership: Membership): void {
    const pending = this.#entries.get(entry.index);
    if (pending) {
      this.#entries.delete(entry.index);
      pending.resolve(pending.logId.term === entry.term ? done(entry, result, membership) : superseded());
    }
    this.#forwarded.find(entry)?.end(done(entry, result, membership));
    if (this.#changes.length > 0) this.#settleChanges(entry, result);
    if (entry.term > this.#appliedTerm) this.#beginTerm(entry.term);
  }

  /**
   * Refuses the open writes of earlier terms. Terms never decrease along the log, so the entries of those writes can no
   * longer be applied.
   */
  #beginTerm(term: Term): void {
    this.#appliedTerm = term;
    this.#forwarded.endBefore(term, superseded());
    for (const [index, pending] of this.#entries) {
      if (pending.logId.term >= term) continue;
      this.#entries.delete(index);
      pending.resolve(superseded());
    }
  }

  #settleChanges(entry: Entry, result: WriteResult): void {
    for (const pending of [...this.#changes]) {
      if (entry.index < pending.logId.index) continue;
      if (entry.index === pending.logId.index && entry.term !== pending.logId.term) {
        this.#endChange(pending, superseded());
      } else if (entry.payload.type === 'membership' && entry.payload.membership.configs.length === 1) {
        this.#endChange(pending, done(entry, result, entry.payload.membership));
      }
    }
  }

  #endChange(pending: Pending, outcome: CallOutcome): void {
    const at = this.#changes.indexOf(pending);
    assert(at >= 0, 'a membership change ends once');
    this.#changes.splice(at, 1);
    pending.resolve(outcome);
  }

  /** Called when a snapshot has replaced the log up to `upTo`. The results of those entries are not known here. */
  skip(upTo: LogIndex): void {
    this.#forwarded.skip();
    for (const [index, pending] of this.#entries) {
      if (index > upTo) continue;
      this.#entries.delete(index);
      pending.resolve(unknown(SKIPPED));
    }
    for (const pending of [...this.#changes]) {
      if (pending.logId.index <= upTo) this.#endChange(pending, unknown(SKIPPED));
    }
  }

  /** Ends the call of an entry that this node does not apply. */
  giveUp(index: LogIndex, outcome: CallOutcome): void {
    this.#entries.get(index)?.resolve(outcome);
    this.#entries.delete(index);
  }

  /** Fails the calls whose deadline has passed. Their entries may still be committed later. */
  expire(tick: number): void {
    this.#forwarded.expire(tick);
    for (const [index, pending] of this.#entries) {
      if (pending.deadlineTick > tick) continue;
      this.#entries.delete(index);
      pending.resolve(unknown(TOO_LATE));
    }
    for (const pending of [...this.#changes]) {
      if (pending.deadlineTick <= tick) this.#endChange(pending, unknown(TOO_LATE));
    }
  }

  /** Ends all open calls, because the node will not apply their entries. */
  abandon(message = 'this node stopped before a quorum confirmed the entry'): void {
    const stopped = unknown(message);
    this.#forwarded.abandon(stopped);
    for (const pending of [...this.#entries.values(), ...this.#changes]) pending.resolve(stopped);
    this.#entries.clear();
    this.#changes.length = 0;
  }
}

function done(entry: Entry, result: WriteResult, membership: Membership): CallOutcome {
  const { term, leader, index } = entry;
  return { type: 'done', logId: { term, leader, index }, result, membership };
}

/** Another term's entry was committed at the call's index, so the call definitely has no effect. */
function superseded(): CallOutcome {
  return { type: 'refused', error: { type: 'forwardToLeader', leader: null } };
}

function unknown(message: string): CallOutcome {
  return { type: 'unknown', message };
}

/** Converts a refusal of the core to the error of a call. */
export function refusalOf(
  result: Exclude<ProposeResult | MembershipResult, { type: 'appended' }>,
): CallError {
  switch (result.type) {
    case 'notLeader':
      return { type: 'forwardToLeader', leader: result.leader };
    // The leadership is about to move. A retry finds the new leader.
    case 'transferring':
      return { type: 'forwardToLeader', leader: null };
    case 'learnerBehind':
      return {
        type: 'unreachable',
        message: `node ${result.node} is not catching up with the leader's log; check its network and disk`,
      };
    case 'votersSilent':
      return { type: 'unreachable', message: describeUnresponsiveVoters(result.nodes) };
    case 'overloaded':
    case 'inProgress':
    case 'emptyMembership':
    case 'learnerNotFound':
    case 'conflict':
      return result;
    default:
      return unreachable(result);
  }
}

/** The message for a new set of voters that needs nodes which don't respond. */
function describeUnresponsiveVoters(nodes: readonly NodeId[]): string {
  const names = nodes.map((node) => `node ${node}`).join(', ');
  return nodes.length === 1
    ? `${names} does not respond to the leader, and the new voters have no majority without it: start it first, or choose other voters`
    : `${names} do not respond to the leader, and the new voters have no majority without them: start them first, or choose other voters`;
}
