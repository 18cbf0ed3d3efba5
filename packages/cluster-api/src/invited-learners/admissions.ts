import { REJOIN_SETTING, readRejoinRecord } from '@metad/kv-store/internal';
import {
  compareLogId,
  type LogId,
  type MembershipChange,
  type NodeId,
  type RaftStatus,
  ZERO_LOG_ID,
} from '@metad/raft-core';
import type { Logger } from 'pino';
import { learnerIdOf } from '../invitations/key-pair.ts';
import type { PendingChange } from '../node/calls/change-order.ts';
import { refuse } from '../node/calls/problem.ts';
import { invitedNodes } from '../node/consensus/members.ts';
import type { Node } from '../node/consensus/node.ts';
import type { CallOutcome, LearnerProof } from '../peers/wire/call.ts';
import { decideJoin } from './invitations.ts';
import { type ReplicatedState, write } from './replicated-state.ts';

export interface AdmissionsOptions {
  readonly node: Node;
  readonly state: ReplicatedState;
  /** The lowest feature level that a new node must know. */
  readonly requiredLevel: () => number;
  /** Time limit of a membership change, in ticks. */
  readonly patienceTicks: number;
  readonly logger: Logger;
}

/**
 * Adds and removes invited learners on the leader. Raft allows one change of the membership at a time, so the changes
 * take turns. Each change is decided on a state that has applied the previous change.
 *
 * A join is one membership entry. Applying it counts a use of the invitation and stores the learner's rejoin record
 * (see kv-store). That record outlasts a leave and a removal for absence, and lets the same key return while the
 * invitation is neither expired nor revoked. An operator's removal deletes the record first.
 */
export class Admissions {
  readonly #options: AdmissionsOptions;
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** The memberships before and after the latest unbroken series of joins and leaves. */
  #series = { before: ZERO_LOG_ID, after: ZERO_LOG_ID };

  constructor(options: AdmissionsOptions) {
    this.#options = options;
  }

  /**
   * The log index of the oldest membership that differs from the current one only because invited learners have joined
   * or left by themselves. Such changes don't invalidate an operator's condition, or a wave of joins would starve it.
   */
  get unchangedSince(): number {
    return this.#seriesStart().index;
  }

  /**
   * Adds the learner if its invitation or its rejoin record allows that. The voter that it has dialled has checked this
   * already; the leader checks again.
   */
  admit(proof: LearnerProof): Promise<CallOutcome> {
    const { node, state, requiredLevel } = this.#options;
    return this.#inTurn(async () => {
      const { logId, membership } = state.membership();
      const decision = state.read((stored) =>
        decideJoin(proof, { stored, membership, now: state.now(), level: requiredLevel() }),
      );
      if (decision.type === 'refused') return refuse({ type: 'forbidden', message: decision.reason });
      if (decision.type === 'member')
        return { type: 'done', logId, membership, result: { type: 'applied', version: node.version } };
      const [learner, { invitation }] = [learnerIdOf(proof.key), decision];
      const record = { addr: proof.label, instance: proof.key, invitation };
      const outcome = await this.#changeInSeries({ type: 'addLearner', node: learner, record });
      return this.#audit(outcome, { event: 'joined', learner, name: proof.label, invitation });
    });
  }

  /** Removes an invited learner that leaves or is absent. It keeps its rejoin record. */
  release(learner: NodeId, event: 'left' | 'absent'): Promise<CallOutcome> {
    return this.#inTurn(async () =>
      this.#audit(await this.#changeInSeries({ type: 'removeLearner', node: learner }), { event, learner }),
    );
  }

  /**
   * An operator removes a learner, invited or not. An invited learner loses its rejoin record, even if it has left
   * already.
   */
  remove(learner: NodeId, change: PendingChange): Promise<CallOutcome> {
    const { node, state, patienceTicks } = this.#options;
    const takeOut = () =>
      change.begin(() => node.changeMembership({ type: 'removeLearner', node: learner }, patienceTicks));
    const hasRejoinRecord = state.read((stored) => readRejoinRecord(stored, learner)) !== null;
    if (!hasRejoinRecord) return this.startBetweenTurns(takeOut);
    return this.#inTurn(async () => {
      const refusal = change.findRefusal();
      if (refusal !== null) return refuse(refusal);
      // An empty value deletes the setting.
      const settings = [[`${REJOIN_SETTING}${learner}`, '']] as const;
      const outcome = await write(
        state,
        [{ type: 'setSettings', settings }],
        `the removal of node ${learner}`,
      );
      const { membership } = state.membership();
      if (outcome.type !== 'done') return outcome;
      if (!invitedNodes(membership).has(learner)) return { ...outcome, membership };
      const removal = await takeOut();
      // A refusal would promise that the call has had no effect.
      if (removal.type !== 'refused') return removal;
      const message = `the removal of node ${learner} was interrupted: the learner is still a member, but it cannot rejoin without a valid invitation; repeat the removal`;
      return { type: 'unknown', message };
    });
  }

  /**
   * Starts any other change of the membership after the queued joins and removals. Otherwise Raft would refuse it while
   * a join is in progress, and in a wave of joins there always is one.
   */
  async startBetweenTurns(change: () => Promise<CallOutcome>): Promise<CallOutcome> {
    const started = this.#lastTurn.then(() => ({ outcome: change() }));
    this.#lastTurn = started;
    return await (await started).outcome;
  }

  #changeInSeries(change: MembershipChange): Promise<CallOutcome> {
    const { node, patienceTicks } = this.#options;
    const before = this.#seriesStart();
    const outcome = node.changeMembership(change, patienceTicks);
    this.#series = { before, after: node.status().membership.logId };
    return outcome;
  }

  #seriesStart(): LogId {
    const { logId } = this.#options.node.status().membership;
    return compareLogId(logId, this.#series.after) === 0 ? this.#series.before : logId;
  }

  #inTurn(change: () => Promise<CallOutcome>): Promise<CallOutcome> {
    const { node, patienceTicks } = this.#options;
    const outcome = this.#lastTurn.then(async () => {
      if (!hasAppliedMembership(node.status())) await node.until(hasAppliedMembership, patienceTicks);
      const status = node.status();
      if (status.role !== 'leader') return refuse({ type: 'forwardToLeader', leader: status.leader });
      return hasAppliedMembership(status)
        ? change()
        : refuse({ type: 'inProgress', change: status.membership.logId });
    });
    this.#lastTurn = outcome;
    return outcome;
  }

  #audit(outcome: CallOutcome, fields: object): CallOutcome {
    if (outcome.type === 'done')
      this.#options.logger.info({ audit: { app: 'learners', ...fields } }, 'audit');
    return outcome;
  }
}

/** Whether a leader has applied the entries of its predecessors and the last membership, or the node does not lead. */
function hasAppliedMembership({ firstIndex, applied, membership }: RaftStatus): boolean {
  return firstIndex === null || applied >= Math.max(firstIndex, membership.logId.index);
}
