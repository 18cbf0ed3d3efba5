import { type Leaf, parentOf, ROOT } from '@metad/kv-store';
import { compareUtf8, sorted } from '../../sort.ts';
import { QUERY_COST_LEAVES, type Steps } from '../../steps.ts';
import { indexAfter, withEarlierValues } from '../../view/earlier-data.ts';
import type { LeafPages } from '../../view/leaf-reader.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';
import type { Moment, Timeline } from './timeline.ts';

const PAGE_ROWS = 64;

/**
 * The data that guests could see at any moment of a timeline. A stored value is hidden while there are values below it.
 * The history has only the stored rows, so this class works out which of them were hidden.
 */
export class PastData {
  /** The paths whose visible value the version itself may have changed. */
  readonly own: readonly string[];
  /** The paths whose visible value a later version may have changed. */
  readonly later: ChangedLeaves;
  readonly #scan: Scan;
  readonly #timeline: Timeline;
  /** The paths of `own` and `later`, in byte order. */
  readonly #paths: readonly string[];
  /** By path: whether a row that no version of the timeline has changed lies below it. */
  readonly #hasSteadyBelow = new Map<string, boolean>();

  private constructor(
    scan: Scan,
    timeline: Timeline,
    paths: Pick<PastData, 'own' | 'later'> & { readonly all: readonly string[] },
  ) {
    this.#scan = scan;
    this.#timeline = timeline;
    this.own = paths.own;
    this.later = paths.later;
    this.#paths = paths.all;
  }

  static *read(scan: Scan, timeline: Timeline): Steps<PastData> {
    const own = yield* affectedPaths(scan, timeline, 'own');
    const later = yield* affectedPaths(scan, timeline, 'later');
    const all = yield* sorted([...new Set([...own, ...later])], compareUtf8);
    const leaves = yield* ChangedLeaves.of([...later], scan.meter);
    return new PastData(scan, timeline, { own: [...own], later: leaves, all });
  }

  pagesAt(moment: Moment): LeafPages {
    return withEarlierValues(this.#scan.view, this.#paths, (path) => this.valueAt(path, moment));
  }

  /** Returns the value at a path and a moment. Null if there is none, or if it is hidden. */
  valueAt(path: string, moment: Moment): string | null {
    const value = this.#rowAt(path, moment);
    return value === null || this.#hasBelow(path, moment) ? null : value;
  }

  /**
   * Compares a path of `own` at two moments. Returns null if it shows the same at both, and otherwise whether it had a
   * value before.
   */
  compare(path: string, before: Moment, after: Moment): { readonly existed: boolean } | null {
    const [was, is] = [before, after].map((moment) => this.#timeline.nextChange('data', path, moment));
    // Most rows have nothing below them. Then their present values need not be read.
    if (was !== undefined && was !== is && !this.#hasBelow(path, before) && !this.#hasBelow(path, after))
      return { existed: was.before !== null };
    const value = this.valueAt(path, before);
    return value === this.valueAt(path, after) ? null : { existed: value !== null };
  }

  #rowAt(path: string, moment: Moment): string | null {
    const change = this.#timeline.nextChange('data', path, moment);
    return change === undefined ? (this.#scan.view.value('data', path) ?? null) : change.before;
  }

  #hasBelow(path: string, moment: Moment): boolean {
    const start = `${path}/`;
    for (let at = indexAfter(this.#paths, start); this.#paths[at]?.startsWith(start); at += 1)
      if (this.#rowAt(this.#paths[at] ?? '', moment) !== null) return true;
    const found = this.#hasSteadyBelow.get(path) ?? this.#findSteady(start);
    this.#hasSteadyBelow.set(path, found);
    return found;
  }

  /** Whether a row that no version of the timeline has changed begins with `start`. */
  #findSteady(start: string): boolean {
    const changed = this.#timeline.rows('data');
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
 * Returns the paths that the version itself or the later ones have changed, and those of the values above them, which
 * the changes may have hidden or uncovered.
 */
function* affectedPaths({ view, meter }: Scan, timeline: Timeline, by: 'own' | 'later'): Steps<Set<string>> {
  const rows = timeline.rows('data');
  const [paths, looked] = [new Set<string>(), new Set<string>()];
  for (const [path, changes] of rows) {
    if (by === 'own' ? !timeline.isOwn(changes) : changes.at(-1)?.version === timeline.version) continue;
    paths.add(path);
    for (let up = parentOf(path); up !== null && up !== ROOT && !looked.has(up); up = parentOf(up)) {
      looked.add(up);
      if (rows.has(up) || view.value('data', up) !== undefined) paths.add(up);
      if (meter.shouldYieldAfter(QUERY_COST_LEAVES)) yield;
    }
    if (meter.shouldYieldAfter(1)) yield;
  }
  return paths;
}
