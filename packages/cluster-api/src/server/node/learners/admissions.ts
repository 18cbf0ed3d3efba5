import { PASS_SETTING, readPass } from '@metad/kv-store/internal';
import type { NodeId, RaftStatus } from '@metad/raft-core';
import type { Logger } from 'pino';
import { learnerIdOf } from '../../invitations/key-pair.ts';
import type { CallOutcome, LearnerClaim } from '../../peers/wire/call.ts';
import { refuse } from '../calls/problem.ts';
import { invitedNodes } from '../consensus/members.ts';
import type { Node } from '../consensus/node.ts';
import { judgeClaim } from './invitations.ts';
import { type Replicated, write } from './replicated.ts';

export interface AdmissionsOptions {
  readonly node: Node;
  readonly state: Replicated;
  /** The lowest feature level that a new node must know. */
  readonly requiredLevel: () => number;
  /** Time limit of a membership change, in ticks. */
  readonly patienceTicks: number;
  readonly logger: Logger;
}

/**
 * Adds and removes invited learners on the leader. Raft allows one change of the membership at a time, so they take turns. Each
 * is judged on a state that has the one before it.
 */
export class Admissions {
  readonly #options: AdmissionsOptions;
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(options: AdmissionsOptions) {
    this.#options = options;
  }

  admit(claim: LearnerClaim): Promise<CallOutcome> {
    const { node, state, requiredLevel, patienceTicks } = this.#options;
    return this.#inTurn(async () => {
      const { logId, membership } = state.membership();
      const judgement = state.read((stored) =>
        judgeClaim(claim, { stored, membership, now: state.now(), level: requiredLevel() }),
      );
      if (judgement.type === 'refused') return refuse({ type: 'forbidden', message: judgement.reason });
      if (judgement.type === 'member')
        return { type: 'done', logId, membership, result: { type: 'applied', version: node.version } };
      const [learner, { invitation }] = [learnerIdOf(claim.key), judgement];
      const record = { addr: claim.label, instance: claim.key, invitation };
      const outcome = await node.changeMembership(
        { type: 'addLearner', node: learner, record },
        patienceTicks,
      );
      return this.#audit(outcome, { event: 'joined', learner, name: claim.label, invitation });
    });
  }

  /** Removes an invited learner that leaves or is absent. It keeps its pass. */
  release(learner: NodeId, event: 'left' | 'absent'): Promise<CallOutcome> {
    return this.#inTurn(async () => this.#audit(await this.#takeOut(learner), { event, learner }));
  }

  /** An operator removes a learner of either kind. An invited one loses its pass, even if it has left already. */
  remove(learner: NodeId): Promise<CallOutcome> {
    const { state } = this.#options;
    const hasPass = state.read((stored) => readPass(stored, learner)) !== null;
    if (!hasPass) return this.holdBack(() => this.#takeOut(learner));
    return this.#inTurn(async () => {
      const settings = [[`${PASS_SETTING}${learner}`, '']] as const;
      const outcome = await write(
        state,
        [{ type: 'setSettings', settings }],
        `the removal of node ${learner}`,
      );
      const { membership } = state.membership();
      if (outcome.type !== 'done') return outcome;
      return invitedNodes(membership).has(learner) ? this.#takeOut(learner) : { ...outcome, membership };
    });
  }

  /** Starts another change of the membership between two turns. Otherwise a wave of joins would make it fail. */
  async holdBack(change: () => Promise<CallOutcome>): Promise<CallOutcome> {
    const started = this.#lastTurn.then(() => ({ outcome: change() }));
    this.#lastTurn = started;
    return await (await started).outcome;
  }

  #takeOut(learner: NodeId): Promise<CallOutcome> {
    const { node, patienceTicks } = this.#options;
    return node.changeMembership({ type: 'removeLearner', node: learner }, patienceTicks);
  }

  #inTurn(change: () => Promise<CallOutcome>): Promise<CallOutcome> {
    const { node, patienceTicks } = this.#options;
    const outcome = this.#lastTurn.then(async () => {
      if (!isSettled(node.status())) await node.until(isSettled, patienceTicks);
      const status = node.status();
      if (status.role !== 'leader') return refuse({ type: 'forwardToLeader', leader: status.leader });
      return isSettled(status) ? change() : refuse({ type: 'inProgress', change: status.membership.logId });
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
function isSettled({ firstIndex, applied, membership }: RaftStatus): boolean {
  return firstIndex === null || applied >= Math.max(firstIndex, membership.logId.index);
}
