import type { Leaf, Version } from '@metad/kv-store';
import { ERASED_SETTING, type StateView } from '@metad/kv-store/internal';
import { BoundedCache } from '../bounded-cache.ts';
import type { Answer, Body } from '../http/answer.ts';
import type { LeafPages } from '../view/leaf-reader.ts';

/** The capacity of each cache. */
const MAX_CHARACTERS = 8 * 1024 * 1024;
/** The estimated memory of a page or a leaf, besides its text. */
export const OVERHEAD = 64;

/** The leaves of a source that have changed since a version, and whether each one existed then. Some may be forbidden. */
export interface SharedChanges {
  readonly id: number;
  readonly leaves: readonly (readonly [leaf: string, didExist: boolean])[];
}

/** The rendered edits of one source. */
export interface SourcePatch {
  readonly id: number;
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
  readonly changes = new BoundedCache<SharedChanges>({ maxWeight: MAX_CHARACTERS });
  readonly patches = new BoundedCache<SourcePatch>({ maxWeight: MAX_CHARACTERS });
  readonly answers = new BoundedCache<Answer>({ maxWeight: MAX_CHARACTERS });
  /** Numbers the changes and the patches, for the keys of what is derived from them. */
  lastId = 0;
  readonly pages = new BoundedCache<Leaf[]>({ maxWeight: MAX_CHARACTERS });

  constructor(view: StateView) {
    this.version = view.version();
    this.erasedAt = Number(view.setting(ERASED_SETTING) ?? 0);
  }
}

/** Reads the data tree through the cache of `SharedReads`. */
export class SharedPages implements LeafPages {
  readonly shared: SharedReads;
  /** Whether a page was needed that is not cached, without a view to read it from. Any result is then wrong. */
  isIncomplete = false;
  readonly #view: LeafPages | null;

  /** The view must have the version of `shared`. */
  constructor(shared: SharedReads, view: LeafPages | null) {
    this.shared = shared;
    this.#view = view;
  }

  get hasView(): boolean {
    return this.#view !== null;
  }

  leavesPage(...[tree, path, page]: Parameters<LeafPages['leavesPage']>): Leaf[] {
    const key = `${page.limit} ${path}//${page.after ?? ''}`;
    const known = this.shared.pages.get(key);
    if (known !== undefined) return known;
    this.isIncomplete ||= this.#view === null;
    if (this.#view === null) return [];
    const leaves = this.#view.leavesPage(tree, path, page);
    const size = leaves.reduce((sum, [leaf, value]) => sum + OVERHEAD + leaf.length + value.length, 0);
    this.shared.pages.set(key, leaves, OVERHEAD + key.length + size);
    return leaves;
  }
}
