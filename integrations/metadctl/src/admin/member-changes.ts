import { readNodeAddress } from '@metad/cluster-api/internal';
import { spareAmong } from '@metad/cluster-api/internal/write-quorum';
import {
  type ClusterView,
  countsForWrites,
  describeCuts,
  describeObstacles,
  describeTolerance,
  hasCaughtUp,
  isInvited,
  isStatusHidden,
  isStuck,
  listNodes,
  type Member,
  toleranceAmong,
} from '../../../operator-shared/src/cluster-view.ts';
import { findNonMemberFault } from '../../../operator-shared/src/health.ts';
import { checkMembers, NOT_CAUGHT_UP, STATUS_HIDDEN } from '../../../operator-shared/src/member-checks.ts';
import { listUpTo, printable } from '../../../operator-shared/src/text.ts';
import { CommandError, notFound, onStatus, unavailable } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { hideProgress, showProgress, waitUntil } from '../framework/progress.ts';
import { readValidInvitations, refuseInvited } from './invitations.ts';
import { readCluster, readStartingCluster } from './read-cluster.ts';
import { retryOutdated } from './retry-outdated.ts';

/** How long to wait for a leader, or for a new member that doesn't respond. */
const PATIENCE_MS = 30_000;
/** A node that was just added connects within this time. */
const CONNECT_MS = 3_000;
/** How long to try to add a node. It may have just been started. */
const ADD_TIMEOUT_MS = 15_000;

export interface NewMember {
  readonly id: number;
  readonly address: string;
  readonly votes: boolean;
}

/**
 * Carries out the `member` commands, in steps that each keep the quorum. Each method first checks how far an earlier
 * attempt has come, so a command can be repeated after an interruption.
 */
export class MemberChanges {
  readonly #session: ManageSession;

  constructor(session: ManageSession) {
    this.#session = session;
  }

  async add({ id, address, votes }: NewMember): Promise<void> {
    const { client, signal } = this.#session;
    const voters = await this.#change(async ({ asked: basedOn, voters }) => {
      showProgress(`adding node ${id} at ${address}`);
      await client.cluster.addLearner(id, address, { signal, timeoutMs: ADD_TIMEOUT_MS, basedOn });
      return voters;
    });
    if (votes) return this.promote(id);
    const hasAllData = await this.#waitUntilCaughtUp(id);
    this.#say(
      `node ${id} is a ${voters.includes(id) ? 'voter' : 'learner'}${hasAllData ? ' and has all data' : ''}`,
    );
  }

  async promote(id: number): Promise<void> {
    const view = await this.#waitUntilStable();
    refuseInvited(
      view.asked,
      id,
      `node ${id} is an invited learner (a read-only node that has joined with an invitation), which can't vote; to add a voter, start a node with --standby, and run metadctl member add`,
    );
    const { isVoter, isConnected } = expectMember(view, id);
    if (isVoter && !isConnected)
      this.#session.warn(`node ${id} is already a voter, but can't be reached; run metadctl check health`);
    if (!isVoter) {
      await this.#waitUntilCaughtUp(id);
      await this.#change((now) => this.#setVoters(now, withVoter(now, id)));
    }
    this.#say(`node ${id} votes`);
    await this.#printTolerance();
  }

  async demote(id: number): Promise<void> {
    let removedFrom: string | undefined;
    await this.#change(async (view, mayHaveApplied) => {
      if (mayHaveApplied && findMember(view, id) === undefined) return;
      removedFrom = undefined;
      const { isVoter, isConnected, address } = expectMember(view, id);
      if (!isVoter) return;
      if (view.asked.id === id)
        throw new CommandError(
          `node ${id} can't demote itself; send this command to another node with --endpoints`,
        );
      if (!isConnected)
        throw new CommandError(`node ${id} can't be reached; start it, or run metadctl member remove ${id}`);
      removedFrom = address;
      await this.#setVoters(view, without(view.voters, id));
    });
    if (removedFrom !== undefined) await this.#addAgain(id, removedFrom);
    this.#say(`node ${id} is a learner`);
    await this.#printTolerance();
  }

  async remove(id: number): Promise<void> {
    const { member, hadRecord } = await this.#change(async (view) => {
      const member = await this.#removeMember(view, id);
      return { member, hadRecord: member === undefined && (await this.#deleteRejoinRecord(view, id)) };
    });
    if (member !== undefined) this.#say(`removed node ${id}`);
    else if (hadRecord)
      this.#say(`node ${id} had already left the cluster; now it can't rejoin without a valid invitation`);
    else this.#say(`node ${id} is not a member`);
    if (member !== undefined && isInvited(member) && member.admits)
      this.#session.warn(
        `the invitation of node ${id} would allow it to rejoin; to prevent that, run metadctl invitation revoke ${member.invitation}`,
      );
    await this.#printTolerance(id);
  }

  /** Puts a new node in place of an old one. A node that has lost its data replaces itself. */
  async replace(old: number, { id, address, votes }: NewMember): Promise<void> {
    const view = await this.#waitUntilStable();
    refuseInvited(
      view.asked,
      old,
      `node ${old} is an invited learner (a read-only node that has joined with an invitation), which can't be replaced; run metadctl member remove ${old}, and invite another node with metadctl member invite`,
    );
    refuseInvited(
      view.asked,
      id,
      `node ${id} is an invited learner (a read-only node that has joined with an invitation), which can't replace a node; start the replacement node with --standby`,
    );
    const member = findMember(view, old);
    const successor = findMember(view, id);
    if (member !== undefined && (old !== id || !member.isConnected))
      this.#warnOfVoterCount(member, { id, address, votes }, old !== id && successor?.isVoter === true);
    // Two members can't share an id or an address, so the old one must leave first.
    const hasSameIdOrAddress =
      old === id || (member?.status === null && member.address === readNodeAddress(address));
    if (hasSameIdOrAddress && member?.isConnected === false)
      await this.#change(
        async (now) => findMember(now, old)?.isConnected || (await this.#removeMember(now, old)),
      );
    if (old === id) return this.add({ id, address, votes });
    // If the new node already has its role, this command is probably being repeated.
    if (member === undefined && successor?.isVoter !== votes) {
      this.#session.warn(
        `node ${old} was already removed or was never a member, so node ${id} is only added; metadctl status lists the members`,
      );
      return this.add({ id, address, votes });
    }
    await this.add({ id, address, votes: false });
    if (votes) await this.#change((now) => this.#setVoters(now, without(withVoter(now, id), old)));
    // `#setVoters` has already removed an old voter from the cluster. Removing it again could fail: it may be the node
    // to which metadctl sends its requests, and a removed node refuses changes.
    if (!votes || !member?.isVoter) await this.#change((now) => this.#removeMember(now, old));
    if (member === undefined) this.#say(`node ${old} was already removed or was never a member`);
    this.#say(`node ${id} has replaced node ${old}`);
    await this.#printTolerance(old);
  }

  #warnOfVoterCount(old: Member, { id, votes }: NewMember, isAlreadyVoter: boolean): void {
    if (old.isVoter && (!votes || isAlreadyVoter))
      this.#session.warn(
        `the cluster will have one voter fewer, because node ${id} ${isAlreadyVoter ? 'is already a voter' : 'will be a learner'}; to add a voter afterwards, use metadctl member add or member promote`,
      );
    else if (!old.isVoter && votes && !isAlreadyVoter)
      this.#session.warn(
        `node ${old.id} is a learner, but its replacement will be a voter; to make it a learner afterwards, run metadctl member demote ${id}`,
      );
  }

  /** Removes a voter or a learner. Returns the member, or undefined if the node was none. */
  async #removeMember(view: ClusterView, id: number): Promise<Member | undefined> {
    const { client, signal } = this.#session;
    const member = findMember(view, id);
    showProgress(`removing node ${id}`);
    if (member?.isVoter) await this.#setVoters(view, without(view.voters, id));
    else if (member !== undefined) await client.cluster.removeLearner(id, { signal, basedOn: view.asked });
    return member;
  }

  /** Deletes the rejoin record of an invited learner, and returns whether there was one. */
  async #deleteRejoinRecord({ asked: basedOn }: ClusterView, id: number): Promise<boolean> {
    const { client, signal } = this.#session;
    return await client.cluster.removeLearner(id, { signal, basedOn }).then(() => true, onStatus(404, false));
  }

  /**
   * Adds a demoted voter as a learner. Removing its vote has removed it from the cluster, so this step ignores an
   * interrupt: stopping here would leave the node outside.
   */
  async #addAgain(id: number, address: string): Promise<void> {
    const { cluster } = this.#session.client;
    try {
      await retryOutdated(async () => cluster.addLearner(id, address, { basedOn: await cluster.status() }));
    } catch (error) {
      this.#say(
        `node ${id} was removed from the cluster, but adding it back failed; run metadctl member add ${id} ${address} --learner`,
      );
      throw error;
    }
  }

  /**
   * Replaces the set of voters. Refuses if the cluster would then be unable to commit writes.
   */
  async #setVoters(view: ClusterView, voters: readonly number[]): Promise<void> {
    const { client, signal } = this.#session;
    const { asked: basedOn, voters: present, members } = view;
    if (voters.length === 0)
      throw new CommandError(
        'this change would remove the only voter; add another voter first, with metadctl member add',
      );
    // Directly after an election or a restart, a voter needs a moment before it counts.
    const deadline = performance.now() + CONNECT_MS;
    const findObstacle = (now: ClusterView) => {
      const danger = findDanger(now, voters);
      if (danger === null) return null;
      if (performance.now() < deadline) return 'waiting for a quorum of the new voters';
      throw new CommandError(`this would stop the cluster, because ${danger}`);
    };
    if (findObstacle(view) !== null) await this.#until(findObstacle);
    const leaving = members.filter(({ id }) => present.includes(id) && !voters.includes(id));
    // The invitations are read before the change, because the queried node may be the one that leaves.
    const invitations = leaving.length > 0 ? await readValidInvitations(this.#session) : [];
    showProgress('changing the voters');
    await client.cluster.setVoters(voters, { signal, basedOn });
    if (invitations.length === 0) return;
    hideProgress();
    this.#session.warn(
      `learners that join with the existing invitations (${listUpTo(3, invitations)}) still trust the key of ${listNodes(leaving)}. ` +
        'If an untrusted person could read that key from the old disk, revoke the invitations with metadctl invitation revoke',
    );
  }

  /**
   * Waits until a new member has nearly all log entries. This takes long if there is much data. Returns false if the
   * queried node may not read the leader's status, and so can't tell. The leader itself waits for the last entries
   * before a node gets a vote.
   */
  async #waitUntilCaughtUp(id: number): Promise<boolean> {
    let stalledSince: number | undefined;
    let previousViewAt = 0;
    let hasWarned = false;
    const last = await this.#until((view) => {
      const member = expectMember(view, id);
      if (hasCaughtUp(member) || isLeaderStatusHidden(view)) return null;
      const { isConnected, lag, status } = member;
      const isBlocked = isStuck(member) || status?.sync_fault || status?.disk_short;
      const now = performance.now();
      stalledSince = isConnected && !isBlocked ? undefined : (stalledSince ?? now);
      // A slow response may be outdated on arrival. Count the stall only up to the previous response, as a lower bound.
      const stalledMs = previousViewAt - (stalledSince ?? now);
      previousViewAt = now;
      if (!isConnected && !hasWarned && stalledMs > CONNECT_MS) {
        hasWarned = true;
        hideProgress();
        this.#session.warn(`node ${id} can't be reached; waiting up to ${PATIENCE_MS / 1000} s for it`);
      }
      if (stalledMs < PATIENCE_MS)
        return `node ${id} ${isConnected ? 'is receiving the data' : 'is not connected'}${lag === null ? '' : `; ${lag} log entries are missing`}`;
      const found = isConnected ? checkMembers(NOT_CAUGHT_UP, view, [member]) : null;
      const reason = found
        ? `${found.fault}; ${found.remedy}`
        : `node ${id} can't be reached; start it, or resume it if it is paused`;
      throw unavailable(printable(`${reason}, and repeat this command`));
    });
    const hiddenStatusFault = isLeaderStatusHidden(last) ? checkMembers(STATUS_HIDDEN, last) : null;
    if (hiddenStatusFault !== null)
      this.#session.warn(
        `it is unknown whether node ${id} has all data: ${hiddenStatusFault.fault}; ${hiddenStatusFault.remedy}`,
      );
    return hiddenStatusFault === null;
  }

  /** Runs one step on a current view, and again on a new view if another change comes first. */
  #change<T>(step: (view: ClusterView, mayHaveApplied: boolean) => Promise<T>): Promise<T> {
    return retryOutdated(async (mayHaveApplied) => step(await this.#waitUntilStable(), mayHaveApplied));
  }

  /** Waits until there is a leader, and no other change in progress. */
  #waitUntilStable(): Promise<ClusterView> {
    let startedAt: number | undefined;
    let hasWarned = false;
    return this.#until((view) => {
      // The first view may have waited for a node to start.
      startedAt ??= performance.now();
      const { asked, leader, isChanging } = view;
      const nonMemberFault = findNonMemberFault(view);
      if (nonMemberFault !== null)
        throw new CommandError(`${nonMemberFault.fault}; specify another node with --endpoints`);
      // A node that is cut off may see the leader's status, but can't send it a change.
      if (asked.current_leader !== null && (leader !== null || isLeaderStatusHidden(view)))
        return isChanging ? 'waiting for another membership change to finish' : null;
      if (!view.hasQuorum && !hasWarned && performance.now() - startedAt > CONNECT_MS) {
        hasWarned = true;
        hideProgress();
        this.#session.warn(`${describeTolerance(view)}; waiting up to ${PATIENCE_MS / 1000} s for a leader`);
      }
      if (performance.now() - startedAt < PATIENCE_MS) return 'waiting for a leader';
      throw unavailable(
        leader === null
          ? 'the cluster has no leader; start a majority of the voters'
          : `node ${asked.id} has no contact with the leader; specify node ${leader.id} with --endpoints`,
      );
    });
  }

  #until(findObstacle: (view: ClusterView) => string | null): Promise<ClusterView> {
    const session = this.#session;
    return waitUntil(() => readStartingCluster(session), findObstacle, { signal: session.signal });
  }

  /**
   * Prints how many failures the cluster tolerates. Prints nothing if the queried node was just removed, because that
   * node no longer learns the cluster's state.
   */
  async #printTolerance(removed?: number): Promise<void> {
    const { asked } = await readCluster(this.#session.client.cluster, this.#session);
    if (asked.id !== removed) this.#say(describeTolerance(await this.#waitUntilStable()));
  }

  #say(text: string): void {
    hideProgress();
    this.#session.print(text);
  }
}

/** Returns why these voters would have no quorum for writes, with the remedy, or null. */
function findDanger({ members, voters: present }: ClusterView, voters: readonly number[]): string | null {
  const missing = members.filter((member) => voters.includes(member.id) && !countsForWrites(member));
  const unreachable = missing.filter(({ obstacle }) => obstacle === 'unreachable');
  if (2 * unreachable.length >= voters.length)
    return `a quorum of the remaining voters needs ${listNodes(unreachable)}, which can't be reached; start or replace each unreachable voter first`;
  const counts = (id: number) => members.some((member) => member.id === id && countsForWrites(member));
  const cuts = describeCuts(members.filter(({ id }) => voters.includes(id)));
  if (cuts.length > 0 && toleranceAmong(members, [voters]) < 0)
    return `too few of the remaining voters reach each other: ${cuts.join(', and ')}; fix the network first`;
  // If too many disks are full already, their voters must be replaceable one by one.
  if (spareAmong([voters], counts) >= Math.min(0, spareAmong([present], counts))) return null;
  return `too few of the remaining voters could store writes: ${describeObstacles(missing)}; run metadctl check health, and fix that first`;
}

/** Whether the queried node follows a leader whose status it may not read. */
function isLeaderStatusHidden({ members }: ClusterView): boolean {
  return members.some((member) => member.role === 'leader' && isStatusHidden(member));
}

function findMember({ members, invited }: ClusterView, id: number): Member | undefined {
  return [...members, ...invited].find((member) => member.id === id);
}

function expectMember(view: ClusterView, id: number): Member {
  const member = findMember(view, id);
  if (member !== undefined) return member;
  throw notFound(`node ${id} is not a member; add it with metadctl member add ${id} ADDRESS`);
}

function withVoter(view: ClusterView, id: number): readonly number[] {
  return expectMember(view, id).isVoter ? view.voters : [...view.voters, id];
}

function without(voters: readonly number[], id: number): readonly number[] {
  return voters.filter((voter) => voter !== id);
}
