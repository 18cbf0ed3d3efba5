import { encodeCommand, type StateMachine } from '@metad/kv-store';
import { RENEWAL_LEVEL } from '@metad/kv-store/internal';
import type { NodeId } from '@metad/raft-core';
import type { Runtime, Timer } from '../../process/runtime.ts';
import type { Node } from '../consensus/node.ts';

/** A leader that lasts for this many ticks has heard of the damage too, and has acted. */
const LEADER_TICKS = 50;
/** A renewal wakes every guest, and invited learners may claim damage at will. So together they get one in this time. */
const INVITED_PAUSE_MS = 10 * 60_000;

export interface RenewalOptions {
  readonly node: Pick<Node, 'id' | 'state' | 'status' | 'propose' | 'until' | 'isStopped'>;
  readonly store: { readonly state: Pick<StateMachine, 'featureLevel'> };
  readonly runtime: Pick<Runtime, 'after'>;
}

/**
 * Makes a new version once a damaged node has stopped serving. Its guests have moved to other nodes by then, with wrong
 * values under a version that is current. Every node remembers the task for a while, as the leader may change.
 */
export class Renewal {
  readonly #options: RenewalOptions;
  /** Runs after a renewal for an invited learner. With `isWanted`, the next one follows at its end. */
  #pause: { readonly timer: Timer; isWanted: boolean } | null = null;
  #openTasks = 0;

  constructor(options: RenewalOptions) {
    this.#options = options;
  }

  noteDamaged(peer: NodeId): void {
    const { node, store } = this.#options;
    if (store.state.featureLevel < RENEWAL_LEVEL) return;
    if (node.status().membership.membership.nodes.get(peer)?.invitation === undefined) this.#addTask();
    else if (this.#pause === null) this.#addTaskAndPause();
    else this.#pause.isWanted = true;
  }

  stop(): void {
    this.#pause?.timer.cancel();
  }

  #addTaskAndPause(): void {
    const timer = this.#options.runtime.after(INVITED_PAUSE_MS, () => {
      if (this.#pause?.isWanted) this.#addTaskAndPause();
      else this.#pause = null;
    });
    this.#pause = { timer, isWanted: false };
    this.#addTask();
  }

  #addTask(): void {
    this.#openTasks += 1;
    if (this.#openTasks === 1) void this.#run();
  }

  async #run(): Promise<void> {
    while (this.#openTasks > 0 && !this.#options.node.isStopped) {
      const tasks = this.#openTasks;
      if (await this.#attempt()) this.#openTasks -= tasks;
    }
  }

  /** Resolves to whether this node or another one has renewed the version. */
  async #attempt(): Promise<boolean> {
    const { node } = this.#options;
    const { leader } = node.state;
    const hasChanged = (ticks: number) => node.until(() => node.state.leader !== leader, ticks);
    if (leader !== node.id) return !(await hasChanged(LEADER_TICKS)) && leader !== null;
    if ((await node.propose(encodeCommand({ type: 'renewVersion' }))).type === 'done') return true;
    await hasChanged(2);
    return false;
  }
}
