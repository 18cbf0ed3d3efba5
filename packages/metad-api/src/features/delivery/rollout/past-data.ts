import type { Leaf } from '@metad/kv-store';
import { parentOf, ROOT } from '@metad/kv-store/internal';
import { compareUtf8, sorted } from '../../../core/sort.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { indexAfter, withEarlierValues } from '../../../core/view/earlier-data.ts';
import type { LeafPages } from '../../../core/view/leaf-reader.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';
import type { Moment, Timeline } from './timeline.ts';

const PAGE_ROWS = 64;

/**
 * The data that guests could see at any moment since "the version", which is the version whose rollout is checked.
 *
 * A stored value is *hidden* from guests while there are values below its path. For example, `/a` is 1, and version 41
 * writes `/a/b`. The history of version 41 has only the row `/a/b`. But guests see two changes: `/a/b` appears, and the
 * value of `/a` vanishes. So this class counts both paths as changed, and `valueAt('/a', …)` returns 1 at version 40
 * and null at version 41.
 */
export class PastData {
  /** The paths whose visible value the version may have changed: `/a/b` and `/a` in the example. */
  readonly changedByVersion: readonly string[];
  /** The paths whose visible value any later version may have changed. */
  readonly changedLater: ChangedLeaves;
  readonly #scan: Scan;
  readonly #timeline: Timeline;
  /** The paths of `changedByVersion` and `changedLater`, in byte order. */
  readonly #changedPaths: readonly string[];
  /** Caches `#hasUnchangedRow` by path. The result is the same at all moments. */
  readonly #unchangedRowsBelow = new Map<string, boolean>();

  private constructor(
    scan: Scan,
    timeline: Timeline,
    paths: Pick<PastData, 'changedByVersion' | 'changedLater'> & { readonly all: readonly string[] },
  ) {
    this.#scan = scan;
    this.#timeline = timeline;
    this.changedByVersion = paths.changedByVersion;
    this.changedLater = paths.changedLater;
    this.#changedPaths = paths.all;
  }

  static *read(scan: Scan, timeline: Timeline): Steps<PastData> {
    const changedByVersion = yield* affectedPaths(scan, timeline, 'theVersion');
    const changedLater = yield* affectedPaths(scan, timeline, 'laterVersions');
    const all = yield* sorted([...new Set([...changedByVersion, ...changedLater])], compareUtf8);
    const leaves = yield* ChangedLeaves.of([...changedLater], scan.meter);
    return new PastData(scan, timeline, {
      changedByVersion: [...changedByVersion],
      changedLater: leaves,
      all,
    });
  }

  /** Returns the data as they were at a moment, for a `LeafReader`. */
  pagesAt(moment: Moment): LeafPages {
    return withEarlierValues(this.#scan.view, this.#changedPaths, (path) => this.valueAt(path, moment));
  }

  /** Returns the value at a path and a moment. Null if there is none, or if it is hidden. */
  valueAt(path: string, moment: Moment): string | null {
    const value = this.#rowAt(path, moment);
    return value === null || this.#hasValueBelow(path, moment) ? null : value;
  }

  /**
   * Tells whether the visible value at a path of `changedByVersion` differs between two moments. Returns null if it
   * does not. Otherwise `existed` says whether guests saw a value at the moment `before`.
   */
  findVisibleChange(path: string, before: Moment, after: Moment): { readonly existed: boolean } | null {
    const [nextAfterOld, nextAfterNew] = [before, after].map((moment) =>
      this.#timeline.nextChange('data', path, moment),
    );
    // If the two moments have different next changes, the row has changed between them. With nothing below the row, as
    // is usual, that change was visible, and no value needs to be read.
    if (
      nextAfterOld !== undefined &&
      nextAfterOld !== nextAfterNew &&
      !this.#hasValueBelow(path, before) &&
      !this.#hasValueBelow(path, after)
    )
      return { existed: nextAfterOld.before !== null };
    const value = this.valueAt(path, before);
    return value === this.valueAt(path, after) ? null : { existed: value !== null };
  }

  /** Returns the stored value at a path and a moment, even if it is hidden. Null if there is none. */
  #rowAt(path: string, moment: Moment): string | null {
    const change = this.#timeline.nextChange('data', path, moment);
    return change === undefined ? (this.#scan.view.value('data', path) ?? null) : change.before;
  }

  /** Whether a value lay below the path at a moment: in a row that the timeline changes, or in an unchanged row. */
  #hasValueBelow(path: string, moment: Moment): boolean {
    const start = `${path}/`;
    for (let at = indexAfter(this.#changedPaths, start); this.#changedPaths[at]?.startsWith(start); at += 1)
      if (this.#rowAt(this.#changedPaths[at] ?? '', moment) !== null) return true;
    const found = this.#unchangedRowsBelow.get(path) ?? this.#hasUnchangedRow(start);
    this.#unchangedRowsBelow.set(path, found);
    return found;
  }

  /**
   * Whether the present data have a row whose path begins with `start`, and that no version of the timeline has
   * changed. Such a row has existed at all moments.
   */
  #hasUnchangedRow(start: string): boolean {
    const changed = this.#timeline.rows('data');
    // The first row usually decides, so the first page has only one.
    for (let after = start, limit = 1; ; limit = PAGE_ROWS) {
      const page: readonly Leaf[] = this.#scan.view.values('data', { after, limit });
      for (const [path] of page) {
        if (!path.startsWith(start)) return false;
        if (!changed.has(path)) return true;
        after = path;
      }
      if (page.length < limit) return false;
    }
  }
}

/**
 * Returns the paths of the rows that were changed `by` the version or by later ones. It adds each ancestor that has or
 * had a value, because the changes may have hidden or uncovered that value.
 */
function* affectedPaths(
  { view, meter }: Scan,
  timeline: Timeline,
  by: 'theVersion' | 'laterVersions',
): Steps<Set<string>> {
  const rows = timeline.rows('data');
  const [paths, seenAncestors] = [new Set<string>(), new Set<string>()];
  for (const [path, changes] of rows) {
    if (
      by === 'theVersion'
        ? !timeline.isChangedByVersion(changes)
        : changes.at(-1)?.version === timeline.version
    )
      continue;
    paths.add(path);
    for (let up = parentOf(path); up !== null && up !== ROOT && !seenAncestors.has(up); up = parentOf(up)) {
      seenAncestors.add(up);
      if (rows.has(up) || view.value('data', up) !== undefined) paths.add(up);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    if (meter.shouldYieldAfter(1)) yield;
  }
  return paths;
}
