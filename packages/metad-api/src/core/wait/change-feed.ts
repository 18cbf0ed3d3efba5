import type { AppliedBatch, Change, Version } from '@metad/kv-store';
import { MIN_SKIP, type SkippedVersions, type StateView } from '@metad/kv-store/internal';
import type { Replica } from '../replica.ts';
import type { ChangeStamps } from './change-stamps.ts';
import { ChangeWindow, type NamedChange, type WindowLimits } from './change-window.ts';
import { type LeafVisitor, someLeafAt } from './changed-leaves.ts';

interface Listener {
  readonly onChanges: (changes: readonly Change[]) => void;
  /** The bits of the types of changes that concern it. */
  readonly types: number;
}

const BITS: Readonly<Record<Change['type'], number>> = {
  data: 1,
  mapping: 2,
  rules: 4,
  owner: 8,
  network: 16,
  settings: 32,
  lease: 64,
  reset: 128,
};
const ALL_TYPES = -1;

/**
 * Publishes the changes that this node has applied to the caches, long polls and streams of this package. It is their
 * only subscription to the replica, and keeps the most recent changes in a `ChangeWindow`.
 *
 * Another thread applies the changes, so a read can see a state that is ahead of the published changes. `version` is
 * the newest version seen by any read, write or batch. `publishedVersion` is the newest version up to which all changes
 * were published.
 */
export class ChangeFeed {
  readonly #replica: Replica;
  readonly #window: ChangeWindow;
  readonly #listeners: Listener[] = [];
  readonly #unsubscribe: () => void;
  #published: Version;
  #version: Version;
  #skipped: SkippedVersions;
  #isLive = true;

  constructor(replica: Replica, limits: WindowLimits) {
    this.#replica = replica;
    // Subscribe before the version is read, so that no change is lost between the two.
    const early: AppliedBatch[] = [];
    let publish = (batch: AppliedBatch): void => void early.push(batch);
    this.#unsubscribe = replica.subscribe((batch) => publish(batch));
    [this.#version, this.#skipped] = replica.state.read(
      (view) => [view.version(), view.skippedVersions()] as const,
    );
    this.#published = this.#version;
    this.#window = new ChangeWindow(this.#version, limits);
    publish = (batch) => this.#publish(batch);
    for (const batch of early) this.#publish(batch);
  }

  /** The newest known version of the state. Never decreases. */
  get version(): Version {
    this.noteVersion(this.#replica.version());
    return this.#version;
  }

  get publishedVersion(): Version {
    return this.#published;
  }

  /**
   * The version of the state, or null while some of its changes are unpublished. A waiter that is still waiting proves
   * that its client has missed nothing only once all changes are published. Until then, the waiter may have checked
   * published changes against newer rules, and is woken only when the change of those rules is published.
   */
  get settledVersion(): Version | null {
    const { version } = this;
    return this.#published < version ? null : version;
  }

  /** Includes every range below `publishedVersion`. */
  get skipped(): SkippedVersions {
    return this.#skipped;
  }

  /** False after `stop`: no more changes are published. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /**
   * Calls `onChanges` for each batch with changes. With `types`, it skips the batches that have neither a change of these
   * types nor a `reset`. Listeners are called in the order in which they were added.
   */
  listen(onChanges: Listener['onChanges'], types?: readonly Change['type'][]): void {
    const bits = types?.reduce((sum, type) => sum | BITS[type], BITS.reset);
    this.#listeners.push({ onChanges, types: bits ?? ALL_TYPES });
  }

  /** Like `listen`, but ahead of the other listeners. A cache must know of a change before any of them reads from it. */
  listenFirst(onChanges: Listener['onChanges']): void {
    this.#listeners.unshift({ onChanges, types: ALL_TYPES });
  }

  /** Like `listenFirst`, but only for a `reset`, after which anything may have changed, even at the same version. */
  onReset(onChanges: () => void): void {
    this.#listeners.unshift({ onChanges, types: BITS.reset });
  }

  /** Reads in one transaction, and notes its version. */
  read<T>(readView: (view: StateView, version: Version) => T): T {
    return this.#replica.state.read((view) => {
      const version = view.version();
      this.noteVersion(version);
      return readView(view, version);
    });
  }

  noteVersion(version: Version): void {
    if (version > this.#version) this.#version = version;
  }

  /** Whether `since` belongs to this cluster's history, and every later change up to `publishedVersion` is in the window. */
  covers(since: Version): boolean {
    const mayBeInUnpublishedSkip =
      this.#version - this.#published >= MIN_SKIP && this.#published < since && since < this.#version;
    return this.#window.covers(since) && !mayBeInUnpublishedSkip && !this.#skipped.has(since);
  }

  /** Whether `matches` returns true for a change after `since`. Only valid if `covers(since)`. */
  someChangeAfter(since: Version, matches: (change: NamedChange) => boolean): boolean {
    return this.#window.some(since, matches);
  }

  /**
   * Whether `matches` returns true for a leaf at or below one of the paths that changed after `since`, oldest change first.
   * Changes elsewhere cost next to nothing. Only valid if `covers(since)`.
   */
  someLeaf(paths: readonly string[], since: Version, matches: LeafVisitor): boolean {
    const changed = paths.filter((path) => this.latest.concernsPaths([path], since));
    const isIn = (change: NamedChange): boolean =>
      change.type === 'data' && changed.some((path) => someLeafAt(change, path, matches));
    return changed.length > 0 && this.#window.some(since, isIn);
  }

  countAfter(since: Version): number {
    return this.#window.countAfter(since);
  }

  /** The newest published change of each path, client and network. */
  get latest(): ChangeStamps {
    return this.#window.latest;
  }

  stop(): void {
    this.#isLive = false;
    this.#unsubscribe();
  }

  readonly #readSkipped: Listener = {
    types: ALL_TYPES,
    onChanges: () => {
      this.#skipped = this.read((view) => view.skippedVersions());
    },
  };

  #publish(batch: AppliedBatch): void {
    let types = 0;
    for (const change of batch.changes) {
      this.#window.push(change);
      types |= BITS[change.type];
    }
    const mayHaveSkipped = batch.version - this.#published >= MIN_SKIP;
    if (batch.version > this.#published) this.#published = batch.version;
    this.noteVersion(batch.version);
    if (batch.changes.length === 0) return;
    // A damaged row can make a listener throw. Caches and long polls must learn of the changes regardless.
    const errors: unknown[] = [];
    for (const listener of mayHaveSkipped ? [this.#readSkipped, ...this.#listeners] : this.#listeners) {
      try {
        if ((listener.types & types) !== 0) listener.onChanges(batch.changes);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }
}
