import type { Leaf, Version } from '@metad/kv-store';
import { ERASED_SETTING, type StateView } from '@metad/kv-store/internal';
import { hashOf } from '../hash.ts';
import type { Answer, Body } from '../http/answer.ts';
import type { LeafPages } from '../view/leaf-reader.ts';

/** The capacity of each cache. */
const MAX_CHARACTERS = 8 * 1024 * 1024;
const ALWAYS_CACHED = 128;
const MAX_REQUESTED = 200_000;
/** The estimated memory of a page or a leaf, besides its text. */
export const OVERHEAD = 64;

/** A cache that starts over when it is full. It lasts for only one version, so an LRU list would cost more than it saves. */
class Memo<V> {
  readonly #values = new Map<string, V>();
  #weight = 0;

  get(key: string): V | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: V, weight: number): void {
    if (this.#weight + weight > MAX_CHARACTERS) {
      this.#values.clear();
      this.#weight = 0;
    }
    this.#values.set(key, value);
    this.#weight += weight;
  }
}

/** The leaves of a source that have changed since a version, and whether each one existed then. Some may be forbidden. */
export interface SharedChanges {
  /** Null unless the changes are cached. Nothing that is derived from them is then cached either. */
  readonly id: number | null;
  readonly leaves: readonly (readonly [leaf: string, didExist: boolean])[];
  /** Whether a patch of these changes was cached under a description of the rules. */
  hasPatchOfRules: boolean;
}

/** The rendered edits of one source. */
export interface SourcePatch {
  /** Null unless the patch is cached. */
  readonly id: number | null;
  readonly body: Body;
  readonly length: number;
  /** Infinite if the edits exceed the limits. */
  readonly edits: number;
  readonly valueBytes: number;
  /** What it cost to find the edits: see `StepMeter`. */
  readonly steps: number;
  /** Whether the source has vanished, or is a value. */
  readonly isReplacement: boolean;
  /** Whether the patch is no larger than the source; null until that is checked. */
  isSmaller: boolean | null;
}

/** What the patches of one version share. One change may wake thousands of clients, which all need the same rows. */
export class SharedReads {
  readonly version: Version;
  /** The version of the last erase; 0 for none. */
  readonly erasedAt: number;
  readonly changes = new Memo<SharedChanges>();
  readonly patches = new Memo<SourcePatch>();
  readonly answers = new Memo<Answer>();
  /** Numbers the changes and the patches, for the keys of what is derived from them. */
  lastId = 0;
  readonly pages = new Memo<Leaf[]>();
  readonly #requested = new Set<number>();

  constructor(view: StateView) {
    this.version = view.version();
    this.erasedAt = Number(view.setting(ERASED_SETTING) ?? 0);
  }

  /**
   * Whether to cache a few changed leaves. If one write changes the own entries of thousands of clients, caching them would
   * cost more than finding them. Beyond the first keys, a key is therefore cached only when its hash is seen again.
   */
  isWorthCaching(key: string): boolean {
    const { size } = this.#requested;
    if (size >= MAX_REQUESTED) this.#requested.clear();
    return this.lastId < ALWAYS_CACHED || this.#requested.add(hashOf(key, 0)).size === size;
  }
}

/** Reads the data tree through the cache of `SharedReads`. */
export class SharedPages implements LeafPages {
  readonly shared: SharedReads;
  /** Whether a patch or a page was not cached. */
  hasMissed = false;
  readonly view: LeafPages | null;

  /** The view must have the version of `shared`. */
  constructor(shared: SharedReads, view: LeafPages | null) {
    this.shared = shared;
    this.view = view;
  }

  /** Whether something was missed without a view to read it from. Any result is then wrong. */
  get isIncomplete(): boolean {
    return this.hasMissed && this.view === null;
  }

  tenantLookup(): (branch: string) => string {
    this.hasMissed = true;
    return this.view?.tenantLookup() ?? (() => '');
  }

  leavesPage(...[tree, path, page]: Parameters<LeafPages['leavesPage']>): Leaf[] {
    const key = `${page.limit} ${path}//${page.after ?? ''}`;
    const known = this.shared.pages.get(key);
    if (known !== undefined) return known;
    this.hasMissed = true;
    if (this.view === null) return [];
    const leaves = this.view.leavesPage(tree, path, page);
    const size = leaves.reduce((sum, [leaf, value]) => sum + OVERHEAD + leaf.length + value.length, 0);
    this.shared.pages.set(key, leaves, OVERHEAD + key.length + size);
    return leaves;
  }
}
