import { isAtOrBelow, joinPath, ROOT } from '@metad/kv-store/internal';
import { BoundedCache } from '../../../core/bounded-cache.ts';
import { isSameResult, type ReadResult } from '../../../core/render/read-result.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { type MappedSource, relativeTo, SELF } from '../../../core/view/mapping.ts';
import { onlySourceOf, scopeOf, sourcesOf } from '../../../core/view/scope.ts';
import { type DataChanges, EntitlementComparison } from '../../../core/wait/entitlement-comparison.ts';
import { BOOT_VIEWS } from '../../boot-files/boot-files.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import { ENTITLEMENT_LOAD_COST } from '../scan/scans.ts';
import { type ComparedRequest, keysOf, split } from './compared-request.ts';
import { isDocument, type Past, type PastRequest } from './past.ts';
import type { Moment } from './timeline.ts';

/** A difference between the old and the new response to a request. */
export type Difference =
  | {
      readonly type: 'value';
      /** The path of the request that would show only this value. */
      readonly path: string;
      /** Null: the value has gone. */
      readonly value: string | null;
      /** The path at which the value is or was in the data. Null if that is not certain. */
      readonly leaf: string | null;
    }
  /** All values are the same, but the shape of the response differs: an empty branch has come or gone. */
  | { readonly type: 'frame'; readonly path: string }
  /** The responses are too large to compare, or the old one is not known. */
  | { readonly type: 'unknown'; readonly path: string };

/** Called for each difference. Returns true to stop the search. */
type Visit = (difference: Difference) => Steps<boolean>;

const MAX_KNOWN_DIFFERENCES = 50_000;

/**
 * What a version does to the data, as the step from one moment (a state of the past) to another. It tells how the step
 * changes the response to a request. For example, a version sets `/roles/web/release` to 2, and a client's mapping shows
 * `/roles/web` as `/self/role`. The response for `/self` then has one difference:
 *
 *     { type: 'value', path: '/self/role/release', value: '2', leaf: '/roles/web/release' }
 *
 * `EntitlementComparison`, the code that ends long polls, decides whether the step concerns a request at all. So there is
 * no second model of what a request shows. An *entitlement* is a client's mapping, rules and boot files. The *layers* of a
 * mapping key are several paths of the data that it merges.
 */
export class Transition implements DataChanges {
  /** For `DataChanges`: `leaves` has all changes of the step, so there are no further ones. */
  readonly isAhead = false;
  readonly before: Moment;
  readonly after: Moment;
  /** The paths whose visible value differs between the two moments. */
  readonly leaves: ChangedLeaves;
  /** The `leaves` that a later version may have changed again. */
  readonly overwritten: ChangedLeaves;
  readonly #past: Past;
  /** The `leaves` that had no value before. */
  readonly #appeared: ReadonlySet<string>;
  /** Caches the results of `#compare`. */
  readonly #differenceCache = new BoundedCache<readonly Difference[]>({ maxWeight: MAX_KNOWN_DIFFERENCES });
  #comparison: EntitlementComparison;

  private constructor(
    past: Past,
    parts: Pick<Transition, 'before' | 'after' | 'leaves' | 'overwritten'> & { appeared: Set<string> },
  ) {
    this.#past = past;
    this.before = parts.before;
    this.after = parts.after;
    this.leaves = parts.leaves;
    this.overwritten = parts.overwritten;
    this.#appeared = parts.appeared;
    this.#comparison = this.#newComparison();
  }

  static *between(past: Past, before: Moment, after: Moment): Steps<Transition> {
    const { data, scan } = past;
    const [paths, overwrittenPaths, appeared]: [string[], string[], Set<string>] = [[], [], new Set()];
    for (const path of data.changedByVersion) {
      const change = data.findVisibleChange(path, before, after);
      if (change !== null) paths.push(path);
      if (change !== null && data.changedLater.has(path)) overwrittenPaths.push(path);
      if (change?.existed === false) appeared.add(path);
      if (scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    }
    const leaves = yield* ChangedLeaves.of(paths, scan.meter);
    const overwritten = yield* ChangedLeaves.of(overwrittenPaths, scan.meter);
    return new Transition(past, { before, after, leaves, overwritten, appeared });
  }

  /** For `DataChanges`: `EntitlementComparison` gets the changed leaves from here. */
  someLeaf(
    interests: readonly string[],
    _since: number,
    isSeen: Parameters<DataChanges['someLeaf']>[2],
  ): boolean {
    for (const branch of interests)
      for (const leaf of this.leaves.within(branch)) if (isSeen(leaf, this.#appeared.has(leaf))) return true;
    return false;
  }

  /**
   * Whether this step would end a long poll for the request. A long poll may end although its response is unchanged, but
   * a changed response always ends it. So false proves that there is no difference.
   */
  *wouldEndLongPoll({ path, before, after }: ComparedRequest): Steps<boolean> {
    const { timeline } = this.#past;
    if (timeline.hasUnknownChanges) return true;
    const result = this.#comparison.compare({ path, before, after, since: timeline.version });
    this.#comparison.count(2 * QUERY_COST);
    if (this.#comparison.isStepFull) {
      this.#comparison = this.#newComparison();
      yield;
    }
    return result !== 'same';
  }

  /** Splits a request, and returns the parts for which this step would end a long poll. */
  *partsOf(request: ComparedRequest): Steps<readonly ComparedRequest[]> {
    const parts: ComparedRequest[] = [];
    for (const part of this.#past.timeline.hasUnknownChanges ? [request] : split(request))
      if (yield* this.wouldEndLongPoll(part)) parts.push(part);
    return parts;
  }

  /**
   * Visits the differences in one part from `partsOf`. Returns whether a visit has stopped the search. If the client was
   * sent that whole part at the moment `sentAt`, the differences that no later version has touched may be left out.
   */
  *someDifference(part: ComparedRequest, sentAt: Moment | undefined, visit: Visit): Steps<boolean> {
    const { path, before, after } = part;
    const { data, timeline, scan } = this.#past;
    if (timeline.hasUnknownChanges) return yield* visit({ type: 'unknown', path });
    // `target` is set if the entitlement is unchanged and the response comes from one branch of the data or one mapping key.
    // `secondLayer` is set if that key has layers. Without a target, or with layers, the old and the new response are
    // read.
    const source = before === after ? onlySourceOf(after, path) : null;
    const [target, secondLayer] = before === after && path === ROOT ? [ROOT] : (source?.targets ?? []);
    if (target === undefined || secondLayer !== undefined) {
      const changedAgain = source && sentAt && (yield* this.#findChildrenChangedAgain(part, source, sentAt));
      for (const request of changedAgain ?? [part])
        for (const difference of yield* this.#compare(request)) if (yield* visit(difference)) return true;
      return false;
    }
    // Without layers each changed leaf is a difference, so the size of the response does not matter.
    for (const branch of after.access?.searchPaths(target) ?? []) {
      for (const leaf of (sentAt ? this.overwritten : this.leaves).within(branch)) {
        if (scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
        if (!after.access?.allows(leaf) || (path === ROOT && after.mapping && isAtOrBelow(leaf, SELF)))
          continue;
        const [shownAt, value] = [joinPath(path, relativeTo(leaf, target)), data.valueAt(leaf, this.after)];
        if (yield* visit({ type: 'value', path: shownAt, value, leaf })) return true;
      }
    }
    return false;
  }

  /**
   * For a request whose response merges layers, and was sent at `sentAt`: returns requests for those children that both
   * this version and a later one have touched. Only these may have been missing the version's change in that response.
   * Returns null if the children can't be compared separately.
   */
  *#findChildrenChangedAgain(
    part: ComparedRequest,
    { targets, below }: MappedSource,
    sentAt: Moment,
  ): Steps<ComparedRequest[] | null> {
    const { data, scan } = this.#past;
    const branches = targets.map((target) => joinPath(target, below));
    if (branches.some((branch) => this.leaves.has(branch) || data.changedLater.has(branch))) return null;
    // The children are independent of each other only if the layers above the request combine alike at all three
    // moments.
    const overlays = new Set<string>();
    for (const moment of [this.before, this.after, sentAt]) {
      const found = yield* this.#past.layersAt(moment, part.after, targets).overlaysTo(below);
      overlays.add(found.map(({ first }) => first).join());
      if (scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
    }
    if (overlays.size > 1) return null;
    const names = new Set<string>();
    for (const branch of branches) {
      for (const name of this.leaves.namesIn(branch)) {
        if (branches.some((other) => data.changedLater.mayBeIn(joinPath(other, name)))) names.add(name);
        if (scan.meter.shouldYieldAfter(1)) yield;
      }
    }
    return [...names].map((name) => ({ ...part, path: part.path + name }));
  }

  /**
   * Whether no later version has touched the data that this version has changed in the response. It does not look at
   * entitlements.
   */
  isUntouchedSince({ path, after }: ComparedRequest): boolean {
    const { data, timeline } = this.#past;
    if (data.changedLater.isEmpty) return true;
    const { interests, layered } = scopeOf(after, path);
    const showsLeavesDirectly =
      layered.length === 0 && !timeline.hasUnknownChanges && !isDocument(after, path);
    return !interests.some((branch) =>
      (showsLeavesDirectly ? this.overwritten : data.changedLater).mayBeIn(branch),
    );
  }

  #newComparison(): EntitlementComparison {
    return new EntitlementComparison(this.#past.data.pagesAt(this.after), this, BOOT_VIEWS);
  }

  /** Reads the old and the new response, and returns their differences. Clients with equal responses share the result. */
  *#compare(request: ComparedRequest): Steps<readonly Difference[]> {
    const key = keysOf(request).join() + request.path;
    const differences = this.#differenceCache.get(key) ?? (yield* this.#findDifferences(request));
    this.#differenceCache.set(key, differences, 1 + differences.length + (key.length >> 6));
    return differences;
  }

  *#findDifferences({ path, before, after }: ComparedRequest): Steps<readonly Difference[]> {
    const past = this.#past;
    const pastRequests = [
      { path, entitlement: before, moment: this.before },
      { path, entitlement: after, moment: this.after },
    ] as const;
    if (isDocument(before, path) || isDocument(after, path)) {
      const [oldText, value] = [
        yield* past.readAsText(pastRequests[0]),
        yield* past.readAsText(pastRequests[1]),
      ];
      return oldText === value ? [] : [{ type: 'value', path, value, leaf: null }];
    }
    const [oldAnswer, newAnswer] = [yield* past.read(pastRequests[0]), yield* past.read(pastRequests[1])];
    if (oldAnswer === null || newAnswer === null) return [{ type: 'unknown', path }];
    const [oldValues, newValues] = [valuesOf(oldAnswer), valuesOf(newAnswer)];
    const differences: Difference[] = [];
    for (const below of new Set([...newValues.keys(), ...oldValues.keys()])) {
      const [shownAt, value = null] = [joinPath(path, below), newValues.get(below)];
      if (value === (oldValues.get(below) ?? null)) continue;
      const leaf = this.#findLeaf(
        { ...pastRequests[value === null ? 0 : 1], path: shownAt },
        value ?? oldValues.get(below),
      );
      differences.push({ type: 'value', path: shownAt, value, leaf });
      if (past.scan.meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    }
    return differences.length > 0 || isSameResult(oldAnswer, newAnswer)
      ? differences
      : [{ type: 'frame', path }];
  }

  /**
   * Returns the path in the data from which a request gets this value, in the last layer that has it. Null if none has.
   */
  #findLeaf({ path, entitlement, moment }: PastRequest, value: string | undefined): string | null {
    const [{ targets = [], below = ROOT } = {}] = sourcesOf(entitlement, path);
    const has = (leaf: string): boolean =>
      entitlement.access?.allows(leaf) === true && this.#past.data.valueAt(leaf, moment) === value;
    return targets.map((target) => joinPath(target, below)).findLast(has) ?? null;
  }
}

function valuesOf(found: ReadResult): ReadonlyMap<string, string> {
  return new Map(found.type === 'tree' ? found.leaves : found.type === 'leaf' ? [[ROOT, found.value]] : []);
}
