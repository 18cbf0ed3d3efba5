import { isDeepStrictEqual } from 'node:util';
import type { Version } from '@metad/kv-store';
import { isSameResult, type ReadResult } from '../render/read-result.ts';
import { finishWithin, MAX_STEP_LEAVES, MAX_STEPS_AT_ONCE } from '../steps.ts';
import type { BootViews } from '../view/boot-views.ts';
import { bootAt } from '../view/cloud-init.ts';
import { type ChangedLeaves, Difference, hasPassedOn, readerBefore } from '../view/difference.ts';
import type { Entitlement } from '../view/entitlements.ts';
import { type LeafPages, LeafReader, METADATA_LIMITS } from '../view/leaf-reader.ts';
import { readMetadataAtOnce } from '../view/metadata-read.ts';
import { mappingPart, type QueryScope, scopeOf } from '../view/scope.ts';

/**
 * The two views to compare. A client saw `path` at version `since` under the entitlement `before`. It now sees the path
 * under the entitlement `after`, which may be the same.
 */
interface ViewPair {
  readonly path: string;
  readonly since: Version;
  readonly before: Entitlement;
  readonly after: Entitlement;
}

/** `undecided`: a layer changed, and its old state is unknown until all changes in the view are published. */
export type ComparisonResult = 'same' | 'changed' | 'undecided';

/** With more changed leaves in its layers, a client is assumed to see a change. */
const MAX_LAYER_CHANGES = 1000;
/** This many comparisons of paths take as long as reading a leaf. */
const PATH_CHECKS_PER_LEAF = 16;

/** The changes that have led to the data in a view. */
export interface DataChanges {
  /** Whether the view has further changes, which are not known yet. */
  readonly isAhead: boolean;
  /** Whether `isSeen` is true for a leaf that changed after `since`. Leaves outside `interests` may be left out. */
  someLeaf(
    interests: readonly string[],
    since: Version,
    isSeen: (leaf: string, hasAppeared: boolean, tenant?: string) => boolean,
  ): boolean;
}

/**
 * Decides whether a change of rules, mapping or layers makes a difference to a client. It compares what the client saw
 * with what it sees now, in one read transaction, and measures the cost. Long polls, streams and rollouts use it. An
 * entitlement is a client's rules, mapping and boot files. Layers are several targets of one mapping key, of which
 * later ones win.
 *
 * Changes carry no values, but they say which leaves are new. So the old data are the current data without the new
 * leaves, and with an unknown value at each other changed path.
 */
export class EntitlementComparison {
  readonly #view: LeafPages;
  readonly #changes: DataChanges;
  readonly #bootViews: BootViews | null;
  /** Cached results, by entitlements, version and path. Many clients may wait for one path and get the same new rules. */
  readonly #results = new Map<string, ComparisonResult>();
  #steps = 0;

  /** The view must not be ahead of the changes, unless both entitlements of each comparison are the same. */
  constructor(view: LeafPages, changes: DataChanges, bootViews: BootViews | null) {
    this.#bootViews = bootViews;
    this.#view = view;
    this.#changes = changes;
  }

  /** Whether the work so far fills one step. See `Steps`. */
  get isStepFull(): boolean {
    return this.#steps >= 1;
  }

  /** Adds other work to the measured cost, as a number of leaves. */
  count(leaves: number): void {
    this.#steps += leaves / MAX_STEP_LEAVES;
  }

  /** Compares the two views. Returns `same` only when the client certainly sees the same content as before. */
  compare(views: ViewPair): ComparisonResult {
    const key = `${views.before.id} ${views.after.id} ${views.since} ${views.path}`;
    return this.#results.getOrInsertComputed(key, () => this.#compareViews(views));
  }

  /**
   * Tries the cheap checks first: the boot files, then the paths of the changed leaves. It reads both responses only if
   * the entitlements differ, or if the paths can't tell whether a change in a layer is visible.
   */
  #compareViews(views: ViewPair): ComparisonResult {
    const { path, before, after } = views;
    const [bootBefore, bootAfter] = [bootAt(before, path), bootAt(after, path)];
    if (bootBefore !== null || bootAfter !== null)
      return isDeepStrictEqual(bootBefore, bootAfter) ? 'same' : 'changed';
    const scope = scopeOf(before, path);
    const existed = this.#changedLeaves(views, scope);
    if (existed === null) return 'changed';
    if (before.id !== after.id) return this.#compareAnswers(views, existed);
    if (existed.size === 0) return 'same';
    if (this.#changes.isAhead) return 'undecided';
    return this.#checkLayers(views, scope, existed) ?? this.#compareAnswers(views, existed);
  }

  /**
   * Returns null when a leaf changed that the client saw or would still see. Otherwise returns the changed leaves of
   * layers, and the new leaves that only the old entitlement shows. With them, the old view can be read from the
   * current data.
   */
  #changedLeaves({ path, since, before, after }: ViewPair, scope: QueryScope): ChangedLeaves | null {
    const existed = new Map<string, boolean>();
    const scopeNow = before === after ? scope : scopeOf(after, path);
    const isSeen = (leaf: string, hasAppeared: boolean, tenant?: string): boolean => {
      this.count(1);
      const isShown = scope.shows(leaf, tenant);
      if (!isShown && !scope.merges(leaf, tenant)) return false;
      if (!existed.has(leaf)) existed.set(leaf, !hasAppeared);
      return isShown ? existed.get(leaf) || scopeNow.shows(leaf, tenant) : existed.size > MAX_LAYER_CHANGES;
    };
    return this.#changes.someLeaf(scope.interests, since, isSeen) ? null : existed;
  }

  /**
   * Decides along the paths of the changed leaves whether changes in layers are visible. Returns null if the whole
   * responses must be compared.
   */
  #checkLayers(
    { before }: ViewPair,
    { layered }: QueryScope,
    existed: ChangedLeaves,
  ): ComparisonResult | null {
    const maxSteps = this.#steps + MAX_STEPS_AT_ONCE;
    for (const source of layered) {
      if (before.access === null || this.#steps > maxSteps) return null;
      const difference = new Difference(source, before.access, this.#view, 0);
      const found = finishWithin(difference.find(existed), MAX_STEPS_AT_ONCE);
      this.#steps += difference.steps;
      this.count(existed.size / PATH_CHECKS_PER_LEAF);
      if (difference.edits.size > 0) return 'changed';
      if (found === null || found.isOverLimit) return null;
    }
    return 'same';
  }

  #compareAnswers({ path, before, after }: ViewPair, existed: ChangedLeaves): ComparisonResult {
    if (mappingPart(before, path) !== mappingPart(after, path)) return 'changed';
    if (before.access && hasPassedOn(existed, before.access.in(this.#view))) return 'changed';
    const oldResult = this.#read(readerBefore(this.#view, existed, METADATA_LIMITS), before, path);
    const newResult = oldResult && this.#read(new LeafReader(this.#view, METADATA_LIMITS), after, path);
    // A result too large for one turn is considered different. An unnecessary response is harmless.
    return oldResult !== null && newResult !== null && isSameResult(oldResult, newResult)
      ? 'same'
      : 'changed';
  }

  #read(reader: LeafReader, entitlement: Entitlement, path: string): ReadResult | null {
    const found = readMetadataAtOnce(reader, entitlement, path, this.#bootViews);
    this.#steps += reader.steps;
    return found;
  }
}
