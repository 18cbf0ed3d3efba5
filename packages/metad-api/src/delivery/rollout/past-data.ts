import { type Leaf, parentOf, ROOT } from '@metad/kv-store';
import { compareUtf8, sorted } from '../../sort.ts';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { indexAfter, withEarlierValues } from '../../view/earlier-data.ts';
import type { LeafPages } from '../../view/leaf-reader.ts';
import { ChangedLeaves } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';
import type { Moment, Timeline } from './timeline.ts';

const PAGE_ROWS = 64;

/** The data at any moment of a timeline. The history has rows, so this works out which of them were hidden. */
export class PastData {
  /** The paths whose shown value the version may have changed, and those whose value a later one may have. */
  readonly own: readonly string[];
  readonly later: ChangedLeaves;
  readonly #scan: Scan;
  readonly #timeline: Timeline;
  /** All of these, in byte order. */
  readonly #paths: readonly string[];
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

  /** Null if the path has no value, or a hidden one. */
  valueAt(path: string, moment: Moment): string | null {
    const value = this.#rowAt(path, moment);
    return value === null || this.#hasBelow(path, moment) ? null : value;
  }

  /** Null if a path of `own` shows the same at both moments. Otherwise, whether it had a value at the first. */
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

/** The changed rows, and the values above them, which they may have hidden or uncovered. */
function* affectedPaths({ view, meter }: Scan, timeline: Timeline, by: 'own' | 'later'): Steps<Set<string>> {
  const rows = timeline.rows('data');
  const [paths, looked] = [new Set<string>(), new Set<string>()];
  for (const [path, changes] of rows) {
    if (by === 'own' ? !timeline.isOwn(changes) : changes.at(-1)?.version === timeline.version) continue;
    paths.add(path);
    for (let up = parentOf(path); up !== null && up !== ROOT && !looked.has(up); up = parentOf(up)) {
      looked.add(up);
      if (rows.has(up) || view.value('data', up) !== undefined) paths.add(up);
      if (meter.isFullWith(LOOK_LEAVES, 0)) yield;
    }
    if (meter.isFullWith(1, 0)) yield;
  }
  return paths;
}
