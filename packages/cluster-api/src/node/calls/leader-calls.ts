import { type Command, encodeCommand, type WriteCommand, writeOf } from '@metad/kv-store';
import {
  CommandFormatError,
  decodeCommand,
  idempotencyKeyOf,
  isDecodable,
  isSlowToDecode,
  levelOfFormat,
  MIN_FEATURE_LEVEL,
  stampWrite,
  tagOf,
} from '@metad/kv-store/internal';
import { WriteQueue } from '@metad/metad-api/internal';
import { assert, EMPTY_MEMBERSHIP, type NodeId } from '@metad/raft-core';
import type { Call, CallError, CallOutcome } from '../../peers/wire/call.ts';
import { isLargeCommand } from '../consensus/large-commands.ts';
import { LargeWrites } from './large-writes.ts';
import { LeaseClock } from './lease-clock.ts';
import { MemberCalls, type MemberCallsOptions } from './member-calls.ts';
import { refuse } from './problem.ts';
import { commandOf, type Proposal } from './proposal.ts';
import { isExemptFromQuota, type StateQuota } from './state-quota.ts';
import { UsedTickets } from './used-tickets.ts';

export interface LeaderCallsOptions extends MemberCallsOptions {
  readonly maxEntryBytes: number;
  readonly quota: StateQuota;
  /** The cluster's time, for the time stamps of writes. See `ClusterClock`. */
  readonly now: () => number | null;
  /** Maximum size of the data that is kept so that deletions can be undone. */
  readonly maxUndoBytes: number;
  /** Returns the voters whose disks do not have space for that many bytes, if a quorum needs one of them. */
  readonly votersShortOfSpace: (bytes: number) => readonly NodeId[];
  /** The feature level of this node's state. */
  readonly currentLevel: () => number;
  /** Estimates the work of applying a command, in rows. Infinity for a large one. */
  readonly rowsOf: (command: Command) => number;
  /** See `LeaseClock`. */
  readonly nextLeaseStepMs: () => number | null;
  /** Time limit of a write. It may spend half of that waiting for earlier writes to be applied. */
  readonly proposeTimeoutMs: number;
}

/**
 * The work of the writes that are proposed and not applied yet, in rows. A read barrier waits for that work, so a longer
 * backlog would make all nodes stale at once. Only the leader's own progress is considered: a slow member falls behind,
 * and throttles nobody.
 */
const BACKLOG = { capacity: 20_000, freeCost: 20 };
/** A write that takes this part of the time limit is followed by an equal pause. The next write can outwait that pause. */
const PAUSE_PART = 0.4;
/** A forwarded write with fewer items, about 50,000 values, is decoded in less time than a worker needs to start. */
const MAX_CHECKED_ITEMS = 100_000;

/**
 * Executes calls (writes and membership changes) on the leader. Any other node refuses them and reports the leader.
 *
 * The state's quota (its size limit) and the free space of the disks are checked here, before the proposal, and never
 * when an entry is applied: applying must have the same result on every node. The outcome `refused` promises that a
 * call has no effect, now or later. If in doubt, return `unknown`.
 */
export class LeaderCalls {
  /** Shared with `CallRouter`, so that the leader recognizes a retry that arrives through another node. */
  readonly largeWrites: LargeWrites;
  readonly leaseClock: LeaseClock;
  readonly #options: LeaderCallsOptions;
  readonly #members: MemberCalls;
  readonly #tickets = new UsedTickets();
  readonly #backlog: WriteQueue;
  /** Lets one worker at a time check a forwarded write. */
  readonly #checks: WriteQueue;
  /** Size of the commands that wait in the backlog, or are proposed and not applied yet. */
  #openBytes = 0;

  constructor(options: LeaderCallsOptions) {
    this.#options = options;
    this.largeWrites = new LargeWrites(options);
    this.#members = new MemberCalls(options);
    this.leaseClock = this.#createLeaseClock();
    const after = (ms: number, action: () => void) => options.runtime.after(ms, action);
    this.#backlog = new WriteQueue({ ...BACKLOG, maxWaitMs: options.proposeTimeoutMs / 2, after });
    this.#checks = new WriteQueue({
      capacity: 1,
      freeCost: 0,
      maxWaitMs: options.proposeTimeoutMs / 4,
      after,
    });
  }

  #createLeaseClock(): LeaseClock {
    const { runtime, node, nextLeaseStepMs } = this.#options;
    return new LeaseClock({
      runtime,
      ledTerm: () => (node.state.leader === node.id ? node.state.term : null),
      nextStepMs: () => this.#readAsLeader(nextLeaseStepMs),
      hasQuorumSince: (time) => node.contact.hasQuorum(node.id, node.status().membership.membership, time),
      // A step must not wait in the backlog, where a later renewal could overtake it.
      advance: async (elapsedMs) => {
        const command = encodeCommand(
          writeOf([{ type: 'advanceLeases', elapsedMs }], { author: 'an expired lease' }),
        );
        return (await this.#stampAndPropose({ type: 'propose', command })).type === 'done';
      },
    });
  }

  execute(call: Call, signal?: AbortSignal): Promise<CallOutcome> {
    return call.type === 'propose' ? this.#propose(call) : this.#members.execute(call, signal);
  }

  /**
   * Executes a call from another node. It refuses a command that this release can't read, because every node would stop
   * at it, and a command that already has a tag (see `Ticket`). It also refuses the commands that only the leader may
   * propose:
   * - `setFeatureLevel`, because only the leader knows what all members support.
   * - `compareRows`, because the leader lets many requests share one consistency check.
   * - `renewVersion` and `skipVersions`: see `Renewal` and `VersionSkip`.
   */
  executeForwarded(call: Call, signal?: AbortSignal): Promise<CallOutcome> {
    if (call.type !== 'propose') return this.execute(call, signal);
    if (tagOf(call.command) !== null) return this.#refuseUndecodable();
    if (isSlowToDecode(call.command, MAX_CHECKED_ITEMS)) return this.#checkInWorker(call);
    const command = readCommand(call.command);
    if (command === null) return this.#refuseUndecodable();
    if (command.type === 'setFeatureLevel') {
      return refuse({ type: 'conflict', message: 'only the leader itself may raise the feature level' });
    }
    if (command.type === 'compareRows')
      return refuse({ type: 'conflict', message: 'only the leader itself may start a consistency check' });
    if (command.type === 'renewVersion' || command.type === 'skipVersions')
      return refuse({ type: 'conflict', message: 'only the leader itself may force a new data version' });
    return this.#proposeForwarded(isSlowToDecode(call.command) ? call : { ...call, decoded: command });
  }

  /** Decoding several large writes in this thread would delay the heartbeats for long enough to cause an election. */
  async #checkInWorker(call: Proposal): Promise<CallOutcome> {
    const endTurn = await this.#checks.enter(1);
    if (endTurn === null) return refuse({ type: 'overloaded' });
    const [check] = await Promise.allSettled([isDecodable(call.command).finally(endTurn)]);
    // A thread may fail to start while the machine is short of memory.
    if (check.status === 'rejected') return refuse({ type: 'overloaded' });
    return check.value ? this.#proposeForwarded(call) : this.#refuseUndecodable();
  }

  #refuseUndecodable(): Promise<CallOutcome> {
    return refuse({
      type: 'conflict',
      message: `node ${this.#options.node.id} cannot decode the forwarded write, probably because it runs an older release: upgrade that node`,
    });
  }

  #proposeForwarded(call: Proposal): Promise<CallOutcome> {
    const { id, state } = this.#options.node;
    const { ticket } = call;
    if (ticket === undefined) return this.#propose(call).then(withoutMembership);
    // A ticket lets the sender repeat a write safely. It is valid in one term only, and is executed once.
    if (state.leader !== id || state.term !== ticket.term)
      return refuse({ type: 'forwardToLeader', leader: state.leader });
    const propose = () => this.#propose(call).then(withoutMembership);
    return this.#tickets.once(
      ticket,
      isLargeCommand(call.command) ? () => this.largeWrites.execute(call.command, propose) : propose,
    );
  }

  /**
   * For a preview (dry run) on any node: returns the write as this node would append it as the leader, or why it would
   * not.
   */
  async admit(command: Uint8Array): Promise<WriteCommand | CallError> {
    const { now } = this.#options;
    if (!this.#hasMinLevel && !(await this.#reachesMinLevel())) return LEVEL_TOO_LOW;
    const lackOfSpace = this.#findLackOfSpace(command);
    if (lackOfSpace !== null) return lackOfSpace;
    stampWrite(command, { time: now() ?? 0, undoBytes: this.#undoBytes });
    const write = decodeCommand(command);
    assert(write.type === 'write', 'only writes are previewed');
    return write;
  }

  #propose(call: Proposal): Promise<CallOutcome> {
    const { node, maxEntryBytes } = this.#options;
    const { command } = call;
    if (!this.#hasMinLevel)
      return this.#reachesMinLevel().then((has) => (has ? this.#propose(call) : refuse(LEVEL_TOO_LOW)));
    if ((levelOfFormat(command[0]) ?? 0) > this.#options.currentLevel())
      return refuse({
        type: 'conflict',
        message: 'this write needs a higher feature level; finish the upgrade of all nodes',
      });
    if (command.byteLength > maxEntryBytes) return refuse({ type: 'tooLarge', maxBytes: maxEntryBytes });
    // Only the leader's size limit applies, not the limit of the node that received the client's request.
    const lackOfSpace = node.state.leader === node.id ? this.#findLackOfSpace(command) : null;
    return lackOfSpace === null ? this.#proposeInTurn(call) : this.#proposeOnlyIfRepeat(call, lackOfSpace);
  }

  /** Below this level, the nodes would apply a write by the rules for old logs. */
  get #hasMinLevel(): boolean {
    return this.#options.currentLevel() >= MIN_FEATURE_LEVEL;
  }

  /** Waits a moment for the level, which `FeatureLevels` proposes right after an election. */
  #reachesMinLevel(): Promise<boolean> {
    return this.#options.node.until(() => this.#hasMinLevel, LEVEL_WAIT_TICKS);
  }

  /**
   * Returns why the command does not fit: the state is at its quota, or too many disks are full. Deletions always fit.
   */
  #findLackOfSpace(command: Uint8Array): CallError | null {
    const { quota } = this.#options;
    const nodes = this.#options.votersShortOfSpace(this.#openBytes + command.byteLength);
    const isWithinQuota = quota.admits(command);
    if ((isWithinQuota && nodes.length === 0) || isExemptFromQuota(decodeCommand(command))) return null;
    return isWithinQuota ? { type: 'disksFull', nodes } : { type: 'stateFull', maxBytes: quota.maxBytes };
  }

  /** Proposes a write once the backlog has capacity for it. */
  async #proposeInTurn(call: Proposal): Promise<CallOutcome> {
    const { command } = call;
    this.#openBytes += command.byteLength;
    const rows = this.#readAsLeader(() => this.#rowsOf(call)) ?? 0;
    const turn = this.#backlog.enter(rows);
    const begun = turn instanceof Promise ? await turn : turn;
    const endTurn = begun !== null && rows === Infinity ? this.#withPause(begun) : begun;
    const outcome = await (endTurn === null ? refuse({ type: 'overloaded' }) : this.#stampAndPropose(call));
    endTurn?.();
    this.#openBytes -= command.byteLength;
    return outcome;
  }

  #rowsOf(call: Proposal): number {
    const command = commandOf(call);
    return command === null ? Infinity : this.#options.rowsOf(command);
  }

  /**
   * Delays the end of a large write's turn if the write takes long. The nodes then have time to pass their read barriers
   * and their readiness probes before the next large write.
   */
  #withPause(endTurn: () => void): () => void {
    const { runtime, proposeTimeoutMs } = this.#options;
    const pauseMs = proposeTimeoutMs * PAUSE_PART;
    const slowAt = runtime.now() + pauseMs;
    return () => (runtime.now() > slowAt ? void runtime.after(pauseMs, endTurn) : endTurn());
  }

  /** Returns null if this node is not the leader, or if its state is damaged. */
  #readAsLeader<T>(read: () => T): T | null {
    const { node } = this.#options;
    try {
      return node.state.leader === node.id ? read() : null;
    } catch (error) {
      node.fail(error);
      return null;
    }
  }

  #stampAndPropose({ command, ticket, decoded }: Proposal): Promise<CallOutcome> {
    const { node, now } = this.#options;
    if (node.state.leader === node.id) {
      const time = now();
      // After its start this node needs a moment to read the clocks of a majority. The caller tries again.
      if (time === null) return refuse({ type: 'forwardToLeader', leader: null });
      stampWrite(command, { time, undoBytes: this.#undoBytes });
      this.leaseClock.catchUp(decoded);
    }
    return node.propose(command, ticket, decoded);
  }

  /**
   * How much a write may keep for an undo: nothing while the state or the disks are full, so that a deletion frees
   * space.
   */
  get #undoBytes(): number {
    const { quota, maxUndoBytes, maxEntryBytes } = this.#options;
    const isFull =
      quota.isFull || this.#options.votersShortOfSpace(this.#openBytes + maxEntryBytes).length > 0;
    return isFull ? 0 : maxUndoBytes;
  }

  /**
   * Handles a write that does not fit. It is refused with `error`, unless it repeats an earlier request by its
   * idempotency key. A repeat needs no space, and gets its first result again.
   */
  async #proposeOnlyIfRepeat(call: Proposal, error: CallError): Promise<CallOutcome> {
    const { node, now } = this.#options;
    const refusal: CallOutcome = { type: 'refused', error };
    const key = idempotencyKeyOf(call.command);
    if (key === '') return refusal;
    if (node.hasRequest(key, now() ?? 0)) return this.#proposeInTurn(call);
    // The first request may be in the log and not applied yet.
    const isApplied = await node.appliedHere(node.status().lastLog.index);
    if (!isApplied)
      return {
        type: 'unknown',
        message: 'an earlier request with this idempotency key may still be in progress',
      };
    return node.hasRequest(key, now() ?? 0) ? this.#proposeInTurn(call) : refusal;
  }
}

const LEVEL_WAIT_TICKS = 10;
/** `CallRouter` retries after this type of error, and the client gets a 503. */
const LEVEL_TOO_LOW: CallError = {
  type: 'noLink',
  message: `the cluster has not reached feature level ${MIN_FEATURE_LEVEL} yet: try again, and check metadctl status if this persists`,
};

/** Nobody reads the membership in the response to a write, and with many learners it would be most of that answer. */
function withoutMembership(outcome: CallOutcome): CallOutcome {
  return outcome.type === 'done' ? { ...outcome, membership: EMPTY_MEMBERSHIP } : outcome;
}

/** null if this release can't read the command. */
export function readCommand(bytes: Uint8Array): Command | null {
  try {
    return decodeCommand(bytes);
  } catch (error) {
    if (error instanceof CommandFormatError) return null;
    throw error;
  }
}
