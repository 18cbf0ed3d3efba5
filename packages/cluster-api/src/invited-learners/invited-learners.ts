import { join } from 'node:path';
import { unlessFull } from '@metad/kv-store/internal';
import type { InvitedLearner } from '@metad/metad-api/client';
import { isVoter, type NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { KeyPair } from '../invitations/key-pair.ts';
import { problemOf } from '../node/calls/problem.ts';
import { invitedNodes } from '../node/consensus/members.ts';
import type { Node } from '../node/consensus/node.ts';
import type { PeerEvent } from '../peers/events.ts';
import type { PeerIdentity } from '../peers/handshake/peer-identity.ts';
import type { LearnerProof } from '../peers/wire/call.ts';
import { Absences } from './absences.ts';
import { Admissions } from './admissions.ts';
import { decideJoin, readInvitation, stateOf } from './invitations.ts';
import { type GrantedRights, LearnerRights, type RightsOptions } from './learner-rights.ts';
import type { VoterDecision } from './links/learner-handshake.ts';
import { LearnerLinks } from './links/learner-links.ts';
import type { ReplicatedState } from './replicated-state.ts';
import { VoterListKeeper } from './voter-list-keeper.ts';
import type { VoterLists } from './voter-lists.ts';

/** In the data directory: the private key with which a voter signs voter lists and proves itself to invited learners. */
export const NODE_KEY_FILE = 'node-key';

export interface InvitedLearnersOptions extends Pick<RightsOptions, 'snapshot' | 'comparison' | 'speed'> {
  readonly node: Node;
  readonly state: ReplicatedState;
  readonly grantedTo: (learner: NodeId) => GrantedRights;
  readonly voterLists: VoterLists;
  readonly key: KeyPair | null;
  readonly identity: () => PeerIdentity;
  readonly keyOf: (member: NodeId) => string | undefined;
  /** The lowest feature level that a member must know. */
  readonly requiredLevel: () => number;
  readonly membershipPatienceTicks: number;
  readonly onEvent: (event: PeerEvent) => void;
  readonly logger: Logger;
}

/** Reads or generates the key of a trusted node. Null: its disk is full, which must not keep it from starting. */
export function openNodeKey(dataDir: string): KeyPair | null {
  const remedy =
    'delete the file and start the node again, which generates a new key. ' +
    'If this node is the only voter, its invited learners then need a new invitation';
  return unlessFull(() => KeyPair.inFile(join(dataDir, NODE_KEY_FILE), remedy), null);
}

/** Learners dial at least every two seconds. So after this time all running learners have reached a restarted voter. */
const RECONNECT_MS = 15_000;

/**
 * Implements everything that a trusted node does for invited learners.
 *
 * The parts are `LearnerLinks` (connections), `LearnerRights` (what a learner may send), `Admissions` (joins and
 * removals), `Absences` and `VoterListKeeper`. The learner's own side is `LearnerMembership`.
 */
export class InvitedLearners {
  readonly links: LearnerLinks;
  readonly admissions: Admissions;
  readonly keeper: VoterListKeeper;
  readonly #options: InvitedLearnersOptions;
  readonly #absences: Absences;

  constructor(options: InvitedLearnersOptions) {
    const { node, state, identity } = options;
    this.#options = options;
    this.admissions = new Admissions({ ...options, patienceTicks: options.membershipPatienceTicks });
    this.keeper = new VoterListKeeper({ ...options, clusterId: () => identity().cluster });
    this.links = new LearnerLinks({
      ...options,
      voterLists: () => options.voterLists.all,
      admit: (proof) => this.#admit(proof),
      isMember: (learner, key) => state.membership().membership.nodes.get(learner)?.instance === key,
      leads: () => node.state.role === 'leader',
      handlersFor: (learner) =>
        new LearnerRights(learner, {
          ...options,
          admissions: this.admissions,
          granted: options.grantedTo(learner),
        }),
      onEvent: (event) => {
        // Each new link resets the leader's view of the learner's log, so a learner whose disk was rolled back just
        // gets the entries again, and needs no quarantine.
        if (event.type === 'linkOpened') node.peerEvents.reconnected(event.node);
        if (event.type === 'linkClosed') node.peerEvents.unreachable(event.node);
        options.onEvent(event);
      },
    });
    this.#absences = new Absences({
      learners: () => this.#limitsOfAbsence(),
      isLinked: (learner) => this.links.linkTo(learner) !== null,
      ledTerm: () => (node.state.role === 'leader' ? node.state.term : null),
      remove: (learner) => void this.admissions.release(learner, 'absent'),
      now: () => performance.now(),
    });
    let reviewedMembership = state.membership();
    node.onApplied(() => {
      if (reviewedMembership === state.membership()) return;
      reviewedMembership = state.membership();
      // Close the links of removed learners, but only after a learner that leaves has got its response.
      setImmediate(() => this.links.review());
    });
  }

  /** Updates the voter list and the absences. Call it a few times a second. */
  tick(): void {
    this.keeper.check();
    this.#absences.tick();
  }

  /** How long an invited learner has had no link with this node; null while it has one. 0 for any other member. */
  awayMs(member: NodeId): number | null {
    return this.#absences.lengthMs(member);
  }

  /** Whether this is an invited learner that nobody should wait for. */
  isAbsent(member: NodeId): boolean {
    return (this.awayMs(member) ?? 0) > RECONNECT_MS;
  }

  describe(): Record<string, InvitedLearner> {
    const { node, state } = this.#options;
    const { membership } = node.status().membership;
    const votes = isVoter(membership, node.id);
    const described = state.read((stored) =>
      [...invitedNodes(membership)].map(([learner, { invitation: id = '' }]): [NodeId, InvitedLearner] => {
        const invitation = readInvitation(stored, id);
        const absentMs = votes ? this.#absences.lengthMs(learner) : null;
        return [
          learner,
          {
            invitation: id,
            admits: invitation !== null && stateOf(stored, invitation, state.now()) === 'valid',
            absent_ms: absentMs === null ? null : Math.round(absentMs),
            remove_after_ms: invitation?.removeAfterMs ?? null,
          },
        ];
      }),
    );
    return Object.fromEntries(described);
  }

  /**
   * Returns how long each invited learner may be absent. To save reads, the limit is null unless this node leads and
   * the learner has no link.
   */
  #limitsOfAbsence(): ReadonlyMap<NodeId, number | null> {
    const { node, state } = this.#options;
    const limitOf = (learner: NodeId, id: string | undefined): number | null =>
      node.state.role === 'leader' && this.links.linkTo(learner) === null
        ? (state.read((stored) => readInvitation(stored, id))?.removeAfterMs ?? null)
        : null;
    const learners = [...invitedNodes(state.membership().membership)];
    return new Map(learners.map(([learner, { invitation }]) => [learner, limitOf(learner, invitation)]));
  }

  /**
   * Decides about a learner that has dialled this voter. A member is admitted at once, which needs no quorum. Any other
   * join request is decided after a read barrier. So a refusal never comes from a stale voter, and the learner may act
   * on it.
   */
  async #admit(proof: LearnerProof): Promise<VoterDecision> {
    const { node, state, requiredLevel } = this.#options;
    const decide = () =>
      state.read((stored) =>
        decideJoin(proof, {
          stored,
          membership: state.membership().membership,
          now: state.now(),
          level: requiredLevel(),
        }),
      );
    if (decide().type === 'member') return { type: 'admitted' };
    const barrier = await node.readBarrier();
    if (barrier.type !== 'ready' || node.isStopped)
      return {
        type: 'later',
        reason: 'the voter cannot reach a leader that has a quorum, so it cannot admit a learner now',
      };
    const decision = decide();
    if (decision.type === 'refused') return { type: 'final', reason: decision.reason };
    const outcome = await state.execute({ type: 'admitLearner', ...proof });
    if (outcome.type === 'done') return { type: 'admitted' };
    const { reason, message } = problemOf(outcome);
    return { type: reason === 'forbidden' ? 'final' : 'later', reason: message };
  }
}
