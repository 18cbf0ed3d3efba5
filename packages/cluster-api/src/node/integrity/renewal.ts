import { encodeCommand, type Store } from '@metad/kv-store';
import type { NodeId } from '@metad/raft-core';
import type { PeerTransport } from '../../peers/transport.ts';
import type { TaskGroup } from '../../process/task-group.ts';
import type { Node } from '../consensus/node.ts';

/**
 * A damaged node tells all members. So if the leader stays the same for this many ticks, the other nodes assume that it
 * has renewed the version.
 */
const LEADER_TICKS = 50;
/**
 * All invited learners together cause at most one renewal in this time. A renewal wakes every guest, and these learners
 * are not trusted: they could report damage at will.
 */
const INVITED_PAUSE_MS = 10 * 60_000;

export interface RenewalOptions {
  readonly node: Pick<Node, 'id' | 'state' | 'status' | 'propose' | 'until' | 'isStopped'>;
  readonly store: Pick<Store, 'owesRenewal' | 'setOwesRenewal'>;
  readonly transport: Pick<PeerTransport, 'sendComparison' | 'linkedPeer'>;
  readonly tasks: TaskGroup;
}

/**
 * Renews the version after a damaged node has stopped serving: creates a new version in which everything is considered
 * changed. The guests of that node may have read wrong values under the current version. Without a new version, the
 * other nodes would tell them that nothing has changed.
 *
 * Only the leader proposes the renewal. But every node records the task on its disk for a while, because the leader
 * may change or restart.
 */
export class Renewal {
  readonly #options: RenewalOptions;
  /**
   * The pause after a renewal for an invited learner. If `isWanted` is set, another renewal follows when the pause
   * ends.
   */
  #pause: { isWanted: boolean } | null = null;
  #openTasks = 0;
  /** Whether the leader may not know of an open task. */
  #tellsLeader = false;

  constructor(options: RenewalOptions) {
    this.#options = options;
  }

  noteDamaged(peer: NodeId): void {
    const { node, store } = this.#options;
    store.setOwesRenewal(true);
    if (node.status().membership.membership.nodes.get(peer)?.invitation === undefined) this.#addTask();
    else if (this.#pause === null) this.#addTaskAndPause();
    else this.#pause.isWanted = true;
  }

  /** Takes up a task that only the store knows of: one from before a restart, or from the replacement of a state. */
  resume(): void {
    const { store } = this.#options;
    if (!store.owesRenewal || this.#isPending) return;
    this.#tellsLeader = true;
    this.#addTask();
  }

  get #isPending(): boolean {
    return this.#openTasks > 0 || this.#pause?.isWanted === true;
  }

  #addTaskAndPause(): void {
    this.#options.tasks.after(INVITED_PAUSE_MS, () => {
      if (this.#pause?.isWanted) this.#addTaskAndPause();
      else this.#pause = null;
    });
    this.#pause = { isWanted: false };
    this.#addTask();
  }

  #addTask(): void {
    this.#openTasks += 1;
    if (this.#openTasks === 1) void this.#run();
  }

  async #run(): Promise<void> {
    const { node, store } = this.#options;
    while (this.#openTasks > 0 && !node.isStopped) {
      const tasks = this.#openTasks;
      if (!(await this.#attempt())) continue;
      this.#openTasks -= tasks;
      this.#tellsLeader = false;
    }
    if (!node.isStopped && !this.#isPending) store.setOwesRenewal(false);
  }

  /** Resolves to whether this node or another one has renewed the version. */
  async #attempt(): Promise<boolean> {
    const { node, transport } = this.#options;
    const { leader } = node.state;
    const hasChanged = (ticks: number) => node.until(() => node.state.leader !== leader, ticks);
    if (leader === node.id) {
      if ((await node.propose(encodeCommand({ type: 'renewVersion' }))).type === 'done') return true;
    } else if (leader !== null && transport.linkedPeer(leader) !== null) {
      if (this.#tellsLeader) transport.sendComparison(leader, { type: 'renew' });
      return !(await hasChanged(LEADER_TICKS));
    }
    await hasChanged(2);
    return false;
  }
}
