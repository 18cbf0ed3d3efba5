import type { Change, Version } from '@metad/kv-store';
import { firstIndexWhere } from '../sort.ts';
import { ChangeStamps } from './change-stamps.ts';

export interface WindowLimits {
  readonly maxWindowChanges: number;
  readonly maxWindowBytes: number;
}

/**
 * A change that lists the affected paths, clients or networks. Both clients and networks are listed in the field
 * `hosts`. Settings and leases concern no reader of the trees, and after a reset anything may have changed.
 */
export type NamedChange = Exclude<Change, { type: 'settings' | 'lease' | 'reset' }>;

/** Estimated memory of one change, without its names. */
const CHANGE_OVERHEAD_BYTES = 64;
/** Estimated memory of one name besides its text. */
const NAME_OVERHEAD_BYTES = 128;

/** The most recent changes. They tell whether a client that comes back with an old version has missed something. */
export class ChangeWindow {
  /** An index of these and all earlier changes. */
  readonly latest = new ChangeStamps();
  readonly #limits: WindowLimits;
  /** Oldest first. */
  #changes: NamedChange[] = [];
  /** The index of the oldest change in the window. The entries before it are removed in bulk from time to time. */
  #head = 0;
  #bytes = 0;
  #coversSince: Version;

  /** The window will hold all changes after `version`. */
  constructor(version: Version, limits: WindowLimits) {
    this.#coversSince = version;
    this.#limits = limits;
  }

  /** Whether every change after `since` is in the window. */
  covers(since: Version): boolean {
    return since >= this.#coversSince;
  }

  push(change: Change): void {
    this.latest.follow(change);
    if (change.type === 'reset') {
      this.#clear(change.version);
      return;
    }
    if (change.type === 'settings' || change.type === 'lease') return;
    this.#changes.push(change);
    this.#bytes += sizeOf(change);
    const { maxWindowChanges, maxWindowBytes } = this.#limits;
    while (this.#length > 0 && (this.#length > maxWindowChanges || this.#bytes > maxWindowBytes)) {
      this.#dropOldest();
    }
  }

  /** Whether `matches` returns true for a change after `since`. Only valid if `covers(since)`. */
  some(since: Version, matches: (change: NamedChange) => boolean): boolean {
    for (let i = this.#firstAfter(since); i < this.#changes.length; i += 1) {
      const change = this.#changes[i];
      if (change !== undefined && matches(change)) return true;
    }
    return false;
  }

  countAfter(since: Version): number {
    return this.#changes.length - this.#firstAfter(since);
  }

  get #length(): number {
    return this.#changes.length - this.#head;
  }

  #dropOldest(): void {
    const oldest = this.#changes[this.#head];
    if (oldest === undefined) return;
    this.#coversSince = oldest.version;
    this.#bytes -= sizeOf(oldest);
    this.#head += 1;
    if (this.#head > this.#length) {
      this.#changes = this.#changes.slice(this.#head);
      this.#head = 0;
    }
  }

  #clear(version: Version): void {
    this.#changes = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#coversSince = version;
  }

  /** Versions never decrease along the window. */
  #firstAfter(since: Version): number {
    return Math.max(
      this.#head,
      firstIndexWhere(this.#changes, ({ version }) => version > since),
    );
  }
}

function sizeOf(change: NamedChange): number {
  const names = change.type === 'data' ? change.paths : change.hosts;
  let bytes = CHANGE_OVERHEAD_BYTES;
  for (const name of names) bytes += name.length * 2 + NAME_OVERHEAD_BYTES;
  return bytes;
}
