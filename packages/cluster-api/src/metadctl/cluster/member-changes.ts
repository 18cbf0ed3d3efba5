import {
  type ClusterView,
  describeTolerance,
  hasCaughtUp,
  listNodes,
  type Member,
} from '../../operator/cluster-view.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import type { ManageSession } from '../command/manage-command.ts';
import { hideProgress, showProgress, waitUntil } from '../command/progress.ts';
import { readCluster } from './cluster-view.ts';

/** How long to wait for a leader, or for a new member that doesn't answer. */
const PATIENCE_MS = 30_000;
/** How long to try to add a node. It may have just been started. */
const ADD_TIMEOUT_MS = 15_000;

export interface NewMember {
  readonly id: number;
  readonly address: string;
  readonly votes: boolean;
}

/**
 * Changes the members in steps that each keep the quorum. Each method first looks how far an earlier attempt has come, so a
 * command can be repeated after an interruption.
 */
export class MemberChanges {
  readonly #session: ManageSession;

  constructor(session: ManageSession) {
    this.#session = session;
  }

  async add({ id, address, votes }: NewMember): Promise<void> {
    const { client, signal } = this.#session;
    await this.#settled();
    showProgress(`adding node ${id} at ${address}`);
    await client.cluster.addLearner(id, address, { signal, timeoutMs: ADD_TIMEOUT_MS });
    await this.#caughtUp(id);
    if (votes) await this.promote(id);
    else this.#say(`node ${id} is a learner and has all data`);
  }

  async promote(id: number): Promise<void> {
    const { isVoter } = expectMember(await this.#settled(), id);
    if (!isVoter) {
      await this.#caughtUp(id);
      await this.#setVoters((voters) => [...voters, id]);
    }
    this.#say(`node ${id} votes`);
    await this.#report();
  }

  async demote(id: number): Promise<void> {
    const view = await this.#settled();
    const { isVoter, isConnected, address } = expectMember(view, id);
    if (isVoter) {
      if (view.asked.id === id)
        throw new CommandError(`node ${id} can't do this itself; name another node with --endpoints`);
      if (!isConnected)
        throw new CommandError(`node ${id} can't be reached; start it, or run metadctl member remove ${id}`);
      await this.#setVoters((voters) => without(voters, id));
      await this.#addAgain(id, address);
    }
    this.#say(`node ${id} is a learner`);
    await this.#report();
  }

  async remove(id: number): Promise<void> {
    const isMember = await this.#takeOut(id);
    this.#say(isMember ? `removed node ${id}` : `node ${id} is not a member`);
    await this.#report(id);
  }

  /** Puts a new node in place of an old one. A node that has lost its data replaces itself. */
  async replace(old: number, { id, address, votes }: NewMember): Promise<void> {
    if (old === id) {
      const member = findMember(await this.#settled(), old);
      if (member?.isConnected === false) await this.#takeOut(old);
      return this.add({ id, address, votes });
    }
    await this.add({ id, address, votes: false });
    if (votes) await this.#setVoters((voters) => [...without(voters, old), id]);
    await this.#takeOut(old);
    this.#say(`node ${id} has replaced node ${old}`);
    await this.#report(old);
  }

  /** Returns whether the node was a member. */
  async #takeOut(id: number): Promise<boolean> {
    const { client, signal } = this.#session;
    const member = findMember(await this.#settled(), id);
    showProgress(`removing node ${id}`);
    if (member?.isVoter) await this.#setVoters((voters) => without(voters, id));
    else if (member !== undefined) await client.cluster.removeLearner(id, { signal });
    return member !== undefined;
  }

  /** A node that gives up its vote leaves the cluster. So an interrupt must not prevent this step. */
  async #addAgain(id: number, address: string): Promise<void> {
    try {
      await this.#session.client.cluster.addLearner(id, address);
    } catch (error) {
      this.#say(`node ${id} has left the cluster; run metadctl member add ${id} ${address} --learner`);
      throw error;
    }
  }

  /** Refuses voters of whom no majority can be reached, because they could not decide anything. */
  async #setVoters(choose: (voters: readonly number[]) => readonly number[]): Promise<void> {
    const { client, signal } = this.#session;
    const { voters: present, members } = await this.#settled();
    const voters = choose(present);
    if (voters.length === 0)
      throw new CommandError('this is the only voter; add another one first, with metadctl member add');
    const silent = members.filter(({ id, isConnected }) => voters.includes(id) && !isConnected);
    if (2 * silent.length >= voters.length) {
      const reason = `the other voters need ${listNodes(silent)}, which can't be reached`;
      throw new CommandError(`this would stop the cluster, because ${reason}; start or replace that first`);
    }
    showProgress('changing the voters');
    await client.cluster.setVoters(voters, { signal });
  }

  /** Waits until a new member has nearly all log entries. This takes long if there is much data. */
  async #caughtUp(id: number): Promise<void> {
    let answeredAt = performance.now();
    await this.#until((view) => {
      const member = expectMember(view, id);
      // The leader itself waits for the last entries before a node gets a vote.
      if (hasCaughtUp(member)) return null;
      const { isConnected, lag } = member;
      if (isConnected) answeredAt = performance.now();
      if (performance.now() - answeredAt < PATIENCE_MS)
        return `node ${id} receives the data${lag === null ? '' : `; ${lag} log entries are missing`}`;
      throw new CommandError(
        `node ${id} can't be reached; start it, and repeat this command`,
        EXIT.unavailable,
      );
    });
  }

  /** Waits until there is a leader, and no other change in progress. */
  #settled(): Promise<ClusterView> {
    const startedAt = performance.now();
    return this.#until(({ asked, leader, isChanging }) => {
      if (asked.removed)
        throw new CommandError(
          `node ${asked.id} was removed from the cluster; name another node with --endpoints`,
        );
      if (leader !== null) return isChanging ? 'waiting for the end of another change' : null;
      if (performance.now() - startedAt < PATIENCE_MS) return 'waiting for a leader';
      throw new CommandError('the cluster has no leader; start a majority of the voters', EXIT.unavailable);
    });
  }

  /** Reads the cluster until `findObstacle` returns null. */
  #until(findObstacle: (view: ClusterView) => string | null): Promise<ClusterView> {
    const { client, signal } = this.#session;
    return waitUntil(() => readCluster(client.cluster, { signal }), findObstacle, { signal });
  }

  /** Says how safe the cluster is now. A node that was just removed can't know that. */
  async #report(removed?: number): Promise<void> {
    const { asked } = await readCluster(this.#session.client.cluster, this.#session);
    if (asked.id !== removed) this.#say(describeTolerance(await this.#settled()));
  }

  #say(text: string): void {
    hideProgress();
    this.#session.print(text);
  }
}

function findMember({ members }: ClusterView, id: number): Member | undefined {
  return members.find((member) => member.id === id);
}

function expectMember(view: ClusterView, id: number): Member {
  const member = findMember(view, id);
  if (member !== undefined) return member;
  throw new CommandError(
    `node ${id} is not a member; add it with metadctl member add ${id} ADDRESS`,
    EXIT.notFound,
  );
}

function without(voters: readonly number[], id: number): readonly number[] {
  return voters.filter((voter) => voter !== id);
}
