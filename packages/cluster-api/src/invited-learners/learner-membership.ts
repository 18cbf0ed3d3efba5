import { setTimeout } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { InvitedStart } from '../config/node-config.ts';
import { KeyPair } from '../invitations/key-pair.ts';
import { isIntact } from '../invitations/voter-list.ts';
import { problemOf } from '../node/calls/problem.ts';
import type { Node } from '../node/consensus/node.ts';
import type { CatchUpMark } from '../node/membership/catch-up-mark.ts';
import { IdentityError } from '../node/membership/identity.ts';
import type { PlaceFile } from '../node/membership/place-file.ts';
import type { PeerEvent } from '../peers/events.ts';
import type { PeerHandlers } from '../peers/transport.ts';
import { readInvitation, stateOf } from './invitations.ts';
import { firstVoterList, openLearnerKey, SavedVoterList } from './learner-files.ts';
import { VoterLinks } from './links/voter-links.ts';
import type { ReplicatedState } from './replicated-state.ts';
import type { VoterLists } from './voter-lists.ts';

export interface LearnerMembershipOptions {
  readonly start: InvitedStart;
  readonly dataDir: string;
  readonly mark: Pick<CatchUpMark, 'refusal' | 'set'>;
  readonly placeFile: PlaceFile;
  readonly node: Node;
  readonly state: Omit<ReplicatedState, 'applied'>;
  readonly voterLists: Pick<VoterLists, 'last'>;
  readonly handlers: PeerHandlers;
  /** Null until a leader has sent this node anything. */
  readonly clusterId: () => string | null;
  readonly onEvent: (event: PeerEvent) => void;
  readonly logger: Logger;
}

/** How long a stopping learner tries to leave. If that fails, the leader removes it later for its absence. */
const LEAVE_TIMEOUT_MS = 5_000;

/**
 * Implements how an invited learner joins the cluster, remains a member, and leaves. The voters' side is
 * `InvitedLearners`.
 */
export class LearnerMembership {
  readonly transport: VoterLinks;
  readonly #options: LearnerMembershipOptions;
  readonly #trustedVoters: SavedVoterList;
  /** The last problem that was logged for each address. */
  readonly #problems = new Map<string, string>();
  #loggedRefusal: string | null = null;

  /** Throws an IdentityError or a StoreError. */
  constructor(options: LearnerMembershipOptions) {
    const { dataDir, start, clusterId } = options;
    const { invitation, addresses } = start;
    this.#options = options;
    const first = firstVoterList(dataDir, invitation, clusterId());
    this.#trustedVoters = new SavedVoterList(dataDir, first, () => this.transport.reviewLinks());
    this.transport = new VoterLinks({
      ...options,
      trust: this.#trustedVoters,
      key: openLearnerKey(dataDir),
      invitation: invitation && new KeyPair(invitation.secret),
      addresses,
      hasCaughtUp: () => options.node.state.caughtUp,
      onDial: (addr, problem) => this.#logDial(addr, problem),
      onRefused: (reason, isCopy) => this.#takeRefusal(reason, isCopy),
    });
  }

  /** Restores a saved refusal, and watches for the admission that ends it. Call it before the node serves. */
  start(): void {
    const { node, logger } = this.#options;
    node.onState(({ caughtUp }, last) => {
      if (caughtUp && !last.caughtUp) this.#noteAdmission();
    });
    const reason = this.#options.mark.refusal;
    if (reason === null) return;
    if (this.#options.placeFile.isCopy) this.transport.stopDialling();
    logger.warn(
      `the cluster refused this node before the node restarted, so the node serves nothing until it is admitted: ${reason}`,
    );
    node.peerEvents.refusal(reason);
  }

  /**
   * Follows the voter list in the state, and saves what has changed. Call it a few times a second. Throws a StoreError.
   */
  tick(): void {
    // The signer needs no check, because the state has come from a voter. But a list that the disk has damaged must not
    // be saved: a repair does not replace that file, and the learner might never reach the voters again.
    const { last } = this.#options.voterLists;
    if (last !== undefined && last.serial > this.#trustedVoters.voterList.serial && isIntact(last))
      this.#trustedVoters.follow(last);
    this.#trustedVoters.save();
  }

  async leaveIfAsked(): Promise<void> {
    const { start, node, state, clusterId, logger } = this.#options;
    if (!start.leavesOnStop || node.state.isRemoved || clusterId() === null) return;
    this.#warnOfLeaving();
    this.transport.stopDialling();
    const outcome = await Promise.race([
      state.execute({ type: 'removeLearner', node: node.id }),
      setTimeout(LEAVE_TIMEOUT_MS, { type: 'unknown', message: 'the leader has not responded' } as const, {
        ref: false,
      }),
    ]);
    if (outcome.type === 'done') logger.info('left the cluster');
    else
      logger.warn(
        `could not confirm leaving the cluster, so this node may still be a member: ${problemOf(outcome).message}`,
      );
  }

  #noteAdmission(): void {
    this.#loggedRefusal = null;
    try {
      this.#options.placeFile.settle();
      this.#warnOfLeaving();
    } catch (error) {
      // This code runs inside the consensus loop, so it must not throw.
      setImmediate(() => this.#options.node.fail(error));
    }
  }

  /**
   * With `leave_on_stop`, warns if the learner may be unable to return. It is admitted again only while its invitation
   * is neither expired nor revoked.
   */
  #warnOfLeaving(): void {
    const { start, node, state, logger } = this.#options;
    if (!start.leavesOnStop) return;
    const id = state.membership().membership.nodes.get(node.id)?.invitation;
    const returnLimit = state.read((stored) => {
      const invitation = readInvitation(stored, id);
      if (invitation === null) return null;
      const status = stateOf(stored, invitation, state.now());
      if (status === 'expired' || status === 'revoked')
        return `this node cannot rejoin after it leaves, because its invitation ${id} is ${status}`;
      return invitation.expiresAt === null
        ? null
        : `after this node leaves, its invitation ${id} lets it rejoin only until ${new Date(invitation.expiresAt).toISOString()}`;
    });
    if (returnLimit === null) return;
    logger.warn(
      `leave_on_stop: ${returnLimit}; ` +
        'to rejoin after that, the node needs a new invitation. Without leave_on_stop, the node stays a member when it stops',
    );
  }

  #logDial(addr: string, problem: string | null): void {
    const { logger } = this.#options;
    if (problem === null) {
      if (this.#problems.delete(addr)) logger.info(`connected with the voter at ${addr}`);
    } else if (this.#problems.get(addr) !== problem) {
      this.#problems.set(addr, problem);
      logger.warn(`could not connect to the voter at ${addr}: ${problem}`);
    }
  }

  /**
   * Handles the cluster's refusal. A node that has never joined exits, so that whoever started it sees why. Any other
   * node stays up to say why it serves nothing.
   */
  #takeRefusal(reason: string, isCopy: boolean): void {
    const { node, clusterId, logger } = this.#options;
    if (clusterId() === null) {
      node.fail(new IdentityError(`the cluster refuses this node: ${reason}`));
      return;
    }
    this.#setRefusal(reason, isCopy);
    if (this.#loggedRefusal !== reason)
      logger.error(`the cluster refuses this node, so the node serves nothing: ${reason}`);
    this.#loggedRefusal = reason;
    node.peerEvents.refusal(reason);
  }

  /**
   * A copy gives up for good, or it would take the seat when its original restarts. A learner that is at its usual place
   * is the original, so it keeps trying.
   */
  #setRefusal(reason: string, isCopy: boolean): void {
    const { mark, placeFile } = this.#options;
    try {
      mark.set('refused', reason);
      if (!isCopy || !placeFile.isKnown || placeFile.isUnchanged) return;
      placeFile.markAsCopy();
      this.transport.stopDialling();
    } catch (error) {
      this.#options.node.fail(error);
    }
  }
}
