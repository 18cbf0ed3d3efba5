import type { Version } from '@metad/kv-store';
import { isAtOrBelow, parentOf, ROOT } from '@metad/kv-store/internal';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { bootAt, seedPath } from '../../../core/view/cloud-init.ts';
import type { Entitlement } from '../../../core/view/entitlements.ts';
import { guestAccessOf } from '../../../core/view/guest-access.ts';
import { SELF } from '../../../core/view/mapping.ts';
import { type QueryScope, scopeOf } from '../../../core/view/scope.ts';
import { type DataChanges, EntitlementComparison } from '../../../core/wait/entitlement-comparison.ts';
import { BOOT_VIEWS } from '../../boot-files/boot-files.ts';
import { type DataSelection, overlaps, selectionAt } from '../readers/candidates.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import { ENTITLEMENT_LOAD_COST, type Scan } from '../scan/scans.ts';
import { AccessChange, type ClientAccess } from './access-change.ts';
import { Timeline } from './timeline.ts';

/** A request needs a response with a version from `from` on, and before `until`, which has overwritten the change. */
export interface Need {
  readonly from: number;
  readonly until: number;
}

/** The paths of the data that the version has changed, those that later versions have changed, and those in both sets. */
type Leaves = Readonly<Record<'own' | 'later' | 'overwritten', ChangedLeaves>>;

/** Whether the response is one of cloud-init's documents, which shows no value under a path of its own. */
export function isDocument(entitlement: Entitlement, path: string): boolean {
  return bootAt(entitlement, path) !== null || seedPath(entitlement, path) !== path;
}

/**
 * What a rollout is about: the changes of a version, or everything at and below a path. It decides which requests are
 * affected, by the paths that they show, and reads no earlier data. In doubt a request is affected. That only makes the
 * rollout wait for the guest's next request, and an open long poll counts at once.
 */
export class Goal {
  readonly scan: Scan;
  readonly timeline: Timeline;
  readonly access: AccessChange;
  /** Set if everything at and below this path is treated as changed. */
  readonly branch: string | null;
  readonly #leaves: Leaves;

  private constructor(scan: Scan, timeline: Timeline, branch: string | null, leaves: Leaves) {
    this.scan = scan;
    this.timeline = timeline;
    this.access = new AccessChange(scan, timeline);
    this.branch = branch;
    this.#leaves = leaves;
  }

  /** With a `path`, the history is not used. */
  static *read(scan: Scan, version: Version, path: string | null): Steps<Goal> {
    const timeline = new Timeline(scan, version);
    if (path === null) yield* timeline.readHistory();
    const [own, later] = [new Set<string>(), new Set<string>()];
    const [rows, ancestors] = [timeline.rows('data'), new Set<string>()];
    const overwritten: string[] = [];
    for (const [leaf, { isByVersion, next }] of rows) {
      if (next < Infinity) later.add(leaf);
      if (next < Infinity && isByVersion) overwritten.push(leaf);
      if (isByVersion) own.add(leaf);
      // A value is hidden while there are values below it, so the version may have hidden or uncovered an ancestor.
      for (
        let up = isByVersion ? parentOf(leaf) : null;
        up !== null && !ancestors.has(up);
        up = parentOf(up)
      ) {
        ancestors.add(up);
        if (rows.has(up) || scan.view.value('data', up) !== undefined) own.add(up);
        if (scan.meter.shouldYieldAfter(QUERY_COST)) yield;
      }
      if (scan.meter.shouldYieldAfter(1)) yield;
    }
    const goal = new Goal(scan, timeline, timeline.hasUnknownChanges ? ROOT : path, {
      own: yield* ChangedLeaves.of([...own], scan.meter),
      later: yield* ChangedLeaves.of([...later], scan.meter),
      overwritten: yield* ChangedLeaves.of(overwritten, scan.meter),
    });
    yield* goal.access.read();
    return goal;
  }

  /** The data whose readers are affected. Null if the version has changed no data. */
  get selection(): DataSelection | null {
    if (this.branch !== null) return selectionAt(this.branch);
    return this.#leaves.own.isEmpty ? null : this.#leaves.own;
  }

  /** Returns the versions that a request for `path` needs, or null if the request is not affected. */
  *needOf(access: ClientAccess, path: string): Steps<Need | null> {
    const { before, after, now, overwrites } = access;
    if (this.scan.meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
    const from = this.timeline.version;
    if (this.timeline.hasUnknownChanges) return { from, until: Infinity };
    const untils: number[] = [];
    if (access.isByVersion && this.#changesAccess(access, path))
      untils.push(bootAt(after, path) === null ? overwrites.grant : overwrites.files);
    for (const entitlement of new Set([before, after]))
      untils.push(...(yield* this.#findChange(entitlement, path)));
    if (untils.length > 0) return { from, until: Math.min(...untils) };
    // A later version may have given the client access to the changed data.
    const [until] = now === after ? [] : yield* this.#findChange(now, path);
    return until === undefined ? null : { from: Math.max(from, access.last), until };
  }

  /** Whether a client can request anything that is affected. A value that a later layer shadows usually does not count. */
  *concerns(access: ClientAccess, { evenIfShadowed = false } = {}): Steps<boolean> {
    const { before, after, now, withoutHost } = access;
    if (this.timeline.hasUnknownChanges) return true;
    if (this.branch !== null) return Boolean(now.access?.searchPaths(this.branch).length);
    if (access.isByVersion && (withoutHost !== undefined || before !== after)) return true;
    if ((yield* this.needOf(access, SELF)) !== null) return true;
    const self = scopeOf(now, SELF);
    return (
      now.access !== null &&
      (yield* this.#leaves.own.some(now.access, ROOT, (leaf) => evenIfShadowed || !self.merges(leaf)))
    );
  }

  /**
   * Whether the `others` together show each changed value that a request for `path` shows. Only for a client whose
   * entitlement the version has not changed.
   */
  *isShownIn(others: readonly QueryScope[], { now }: ClientAccess, path: string): Steps<boolean> {
    if (this.branch !== null || isDocument(now, path)) return false;
    const scope = scopeOf(now, path);
    // The removal of a value in a layer can uncover a value that the others don't show.
    const isUncovering = (leaf: string) =>
      scope.merges(leaf) && this.scan.view.value('data', leaf) === undefined;
    const isMissing = (leaf: string) => isUncovering(leaf) || !others.some((one) => one.shows(leaf));
    return !(yield* this.#someLeaf(now, scope, isMissing));
  }

  /** Whether the `scopes` together include all affected data that a client may read. */
  *isCoveredBy(scopes: readonly QueryScope[], { now: { access } }: ClientAccess): Steps<boolean> {
    const whole = scopes.filter(({ layered }) => layered.every(({ below }) => below === ROOT));
    const isMissing = (path: string) =>
      !whole.some(({ interests }) => interests.some((one) => isAtOrBelow(path, one)));
    if (access === null) return true;
    if (this.branch !== null) return !access.searchPaths(this.branch).some(isMissing);
    return !(yield* this.#leaves.own.some(access, ROOT, isMissing));
  }

  /** Returns nothing if the request shows no changed data. Otherwise returns the `until` of its `Need`. */
  *#findChange(entitlement: Entitlement, path: string): Steps<number[]> {
    const { branch } = this;
    const scope = scopeOf(entitlement, path);
    if (branch !== null) return scope.interests.some((one) => overlaps(one, branch)) ? [Infinity] : [];
    if (!(yield* this.#someLeaf(entitlement, scope, () => true))) return [];
    // A later layer may shadow the change.
    if (scope.layered.length > 0 && this.#isSame(entitlement, entitlement, path)) return [];
    let until = Infinity;
    const note = (leaf: string): boolean => {
      until = Math.min(until, this.timeline.rows('data').get(leaf)?.next ?? Infinity);
      return until === this.timeline.version + 1;
    };
    yield* this.#someLeaf(entitlement, scope, note, this.#leaves.overwritten);
    return [until];
  }

  /** Whether `matches` is true for a changed value that a request shows, or merges with other layers. */
  *#someLeaf(
    { access }: Entitlement,
    scope: QueryScope,
    matches: (leaf: string) => boolean,
    leaves = this.#leaves.own,
  ): Steps<boolean> {
    const isMatch = (leaf: string): boolean => (scope.shows(leaf) || scope.merges(leaf)) && matches(leaf);
    for (const branch of scope.interests)
      if (access && (yield* leaves.some(access, branch, isMatch))) return true;
    return false;
  }

  /** An agent also acts on a change of its `GuestAccess`, even if all its values stay the same. */
  #changesAccess({ before, after, withoutHost }: ClientAccess, path: string): boolean {
    return [before, withoutHost ?? before].some(
      (old) =>
        old !== after &&
        (guestAccessOf(old, path) !== guestAccessOf(after, path) || !this.#isSame(old, after, path)),
    );
  }

  /**
   * Whether a long poll would certainly not have ended with the version. The comparison reads the present data, so it
   * proves nothing if later versions have changed what the request shows.
   */
  #isSame(before: Entitlement, after: Entitlement, path: string): boolean {
    const { own, later } = this.#leaves;
    const interests = [before, after].flatMap((one) => scopeOf(one, path).interests);
    if (interests.some((branch) => later.mayBeIn(branch) || this.timeline.unkept !== null)) return false;
    const rows = this.timeline.rows('data');
    const changes: DataChanges = {
      isAhead: false,
      someLeaf(branches, _, isSeen) {
        for (const branch of branches) {
          let previous: string | undefined;
          for (const leaf of own.within(branch)) {
            // The history does not say whether a value with children was hidden, so the old response is not known.
            if (previous !== undefined && isAtOrBelow(leaf, previous)) return true;
            if (isSeen(leaf, rows.get(leaf)?.before === null)) return true;
            previous = leaf;
          }
        }
        return false;
      },
    };
    const comparison = new EntitlementComparison(this.scan.view, changes, BOOT_VIEWS);
    return comparison.compare({ before, after, path, since: this.timeline.version }) === 'same';
  }
}
