import {
  assert,
  compareLogId,
  type InstallSnapshot,
  type LogIndex,
  type SnapshotMeta,
} from '@metad/raft-core';
import type { CheckedRaft } from './checked-raft.ts';
import { TICK } from './event-queue.ts';
import type { Lifetime } from './lifetime.ts';
import type { Machine } from './machine.ts';
import type { Snapshot } from './simulated-store.ts';
import type { World } from './world.ts';

const LOST_AFTER_TRANSFER = 0.25;

interface Parts {
  readonly node: Machine;
  readonly lifetime: Lifetime;
  readonly raft: CheckedRaft;
}

/** The snapshots that a process sends and receives. */
export class SnapshotTransfer {
  readonly #world: World;
  readonly #node: Machine;
  readonly #lifetime: Lifetime;
  readonly #raft: CheckedRaft;
  readonly #received = new Map<LogIndex, Snapshot>();

  constructor(world: World, { node, lifetime, raft }: Parts) {
    this.#world = world;
    this.#node = node;
    this.#lifetime = lifetime;
    this.#raft = raft;
  }

  /** Sends the newest state with matching metadata, and reports the result later. */
  send(asked: InstallSnapshot): void {
    const { network, coverage, random } = this.#world;
    const node = this.#node;
    const lifetime = this.#lifetime;
    const snapshot = node.store.takeSnapshot();
    assert(
      compareLogId(snapshot.meta.last, asked.snapshot.last) >= 0,
      'a snapshot must not be older than requested',
    );
    coverage.met('snapshot sent');
    let reported = false;
    const report = (result: 'sent' | 'failed') => {
      if (reported) return;
      reported = true;
      if (result === 'failed') coverage.met('snapshot failed');
      node.note(() => `reports its snapshot for n${asked.to} as ${result}`);
      this.#raft.input((raft) => raft.reportSnapshot(asked.to, result));
    };
    const confirm = () => lifetime.later(0, () => lifetime.onceAwake(() => report('sent')));
    // The receiver may have all bytes, and still drop them, as when its disk is full.
    if (random.chance(LOST_AFTER_TRANSFER)) {
      coverage.met('snapshot lost after its transfer');
      confirm();
      return;
    }
    node.transmit({ message: { ...asked, snapshot: snapshot.meta }, snapshot }, () =>
      network.send({ from: asked.to, to: node.id }, confirm),
    );
    // Without a confirmation in time, the transfer counts as failed.
    lifetime.later(TICK * (4 + random.below(8)), () => lifetime.onceAwake(() => report('failed')));
  }

  /** Keeps a received snapshot until the core installs it. */
  received(snapshot: Snapshot): void {
    this.#received.set(snapshot.meta.last.index, snapshot);
  }

  find({ last }: SnapshotMeta): Snapshot | null {
    return this.#received.get(last.index) ?? null;
  }

  /** Deletes the installed snapshot and older ones. A newer one may have arrived. */
  installed({ last }: SnapshotMeta): void {
    for (const index of this.#received.keys()) if (index <= last.index) this.#received.delete(index);
  }
}
