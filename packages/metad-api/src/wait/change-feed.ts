import type { AppliedBatch, Change, StateView, Version } from '@metad/kv-store';
import type { Replica } from '../replica.ts';
import { ChangeWindow, type LatestChanges, type NamedChange, type WindowLimits } from './change-window.ts';

/**
 * The only subscription to the changes of the replica, and the versions that this process knows.
 *
 * The state can be ahead of the delivered changes. `version` is the newest version seen by any read, write or delivery.
 * `deliveredVersion` is the newest version up to which all changes were delivered.
 */
export class ChangeFeed {
  readonly #replica: Replica;
  readonly #window: ChangeWindow;
  readonly #listeners: ((changes: readonly Change[]) => void)[] = [];
  readonly #unsubscribe: () => void;
  #delivered: Version;
  #version: Version;
  #isLive = true;

  constructor(replica: Replica, limits: WindowLimits) {
    this.#replica = replica;
    // Subscribe before the version is read, so that no change is lost between the two.
    const early: AppliedBatch[] = [];
    let deliver = (batch: AppliedBatch): void => void early.push(batch);
    this.#unsubscribe = replica.subscribe((batch) => deliver(batch));
    this.#version = this.#delivered = replica.state.read((view) => view.version());
    this.#window = new ChangeWindow(this.#version, limits);
    deliver = (batch) => this.#deliver(batch);
    for (const batch of early) this.#deliver(batch);
  }

  /** The newest known version of the state. Never decreases. */
  get version(): Version {
    this.noteVersion(this.#replica.version());
    return this.#version;
  }

  get deliveredVersion(): Version {
    return this.#delivered;
  }

  /**
   * The version of the state, or null until all its changes are delivered. Meanwhile a wait may have judged earlier changes
   * by newer rules, and only the delivery of those rules ends it.
   */
  get settledVersion(): Version | null {
    const { version } = this;
    return this.#delivered < version ? null : version;
  }

  /** False after `stop`: no more changes are delivered. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /** Calls `listener` for each batch with changes. Listeners are called in the order in which they were added. */
  listen(listener: (changes: readonly Change[]) => void): void {
    this.#listeners.push(listener);
  }

  /** For caches, which must know of a change before any other listener reads from them. */
  listenFirst(listener: (changes: readonly Change[]) => void): void {
    this.#listeners.unshift(listener);
  }

  /** Reads in one transaction, and notes its version. */
  read<T>(look: (view: StateView, version: Version) => T): T {
    return this.#replica.state.read((view) => {
      const version = view.version();
      this.noteVersion(version);
      return look(view, version);
    });
  }

  noteVersion(version: Version): void {
    if (version > this.#version) this.#version = version;
  }

  /** Whether every change after `since`, up to `deliveredVersion`, is still in the window. */
  covers(since: Version): boolean {
    return this.#window.covers(since);
  }

  /** Whether `matches` returns true for a change after `since`. Only valid if `covers(since)`. */
  someChangeAfter(since: Version, matches: (change: NamedChange) => boolean): boolean {
    return this.#window.some(since, matches);
  }

  /** The newest change of each path and client. Only valid for a version that is covered. */
  get latest(): LatestChanges {
    return this.#window.latest;
  }

  stop(): void {
    this.#isLive = false;
    this.#unsubscribe();
  }

  #deliver(batch: AppliedBatch): void {
    for (const change of batch.changes) this.#window.push(change);
    if (batch.version > this.#delivered) this.#delivered = batch.version;
    this.noteVersion(batch.version);
    if (batch.changes.length === 0) return;
    for (const listener of this.#listeners) listener(batch.changes);
  }
}
