import type { Version } from '@metad/kv-store';
import { type ChangeKind, ERASED } from '@metad/kv-store/internal';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { UNKNOWN_VALUE } from '../../../core/view/earlier-data.ts';
import { resolveBoolean } from '../readers/candidates.ts';
import { MAX_CHANGED_NAMES } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';

const KINDS: readonly ChangeKind[] = [
  'data',
  'mapping',
  'rules',
  'host',
  'file',
  'session',
  'range',
  'network',
  'profile',
];
/** The number of rows in one read of the history. A boot file may be large. */
const PAGE_ROWS = { file: 4, others: 256 };
/** The maximum total length of the old values in a timeline. The version that exceeds it is treated as not known. */
const MAX_OLD_CHARACTERS = 64 * 1024 * 1024;

/**
 * One change of a row of the state. `before` is the old value: null if there was no row, and a text that begins with
 * `UNKNOWN_VALUE` if the history has not kept the value.
 */
export interface RowChange {
  readonly version: number;
  readonly before: string | null;
}

/** A row that a version has changed, with its old value. */
type Prior = readonly [kind: ChangeKind, name: string, before: string | null];

/**
 * A state of the past, given as a function: for a row with these changes, it returns the version at which to read the
 * row. Most moments are one version (see `at`). Others mix versions, such as "the present without one version's
 * changes".
 */
export type Moment = (changes: readonly RowChange[]) => number;

/** Returns the moment at which all rows are as they were at `version`. */
export function at(version: number): Moment {
  return () => version;
}

/** Finds by bisection a version after `from`, up to `to`, at which `holds` stops being true. */
export function* findEnd(
  from: number,
  to: number,
  holds: (version: number) => Steps<boolean> | boolean,
): Steps<number> {
  while (to - from > 1) {
    const middle = Math.floor((from + to) / 2);
    [from, to] = (yield* resolveBoolean(holds(middle))) ? [middle, to] : [from, middle];
  }
  return to;
}

/**
 * The rows that one version and all later ones have changed, with their old values. In this folder, "the version" is
 * this first one, whose rollout is checked. Together with the present rows, the old values give each state since.
 *
 * For example, `/a` was 1, version 41 set it to 2, and version 45 to 3. The timeline of version 41 then has the changes
 * `{ version: 41, before: '1' }` and `{ version: 45, before: '2' }`. The value at version 43 is the `before` of the
 * next change, so 2. After version 45 there is no next change, so the present row has the value.
 */
export class Timeline {
  readonly version: Version;
  /**
   * Whether the changes of the version are not known, because they were too many, or because the version is the restore
   * of a backup. Then everything is treated as changed.
   */
  hasUnknownChanges = false;
  /** The first later version whose changes are not known. Infinite if there is none. */
  laterUnknownVersion = Number.POSITIVE_INFINITY;
  /**
   * Whether the version has changed no row at all, but only settings, such as those of sessions. Settings have no
   * history.
   */
  isSettingsOnly = false;
  /**
   * If `isSettingsOnly`: the first later version that also changed only settings, and so may have replaced those of
   * this one.
   */
  laterSettingsVersion: number | null = null;
  readonly #rows = new Map(KINDS.map((kind) => [kind, new Map<string, RowChange[]>()]));

  private constructor(version: Version) {
    this.version = version;
  }

  static *read(scan: Scan, version: Version): Steps<Timeline> {
    const timeline = new Timeline(version);
    const capacity = { names: 2 * MAX_CHANGED_NAMES, characters: MAX_OLD_CHARACTERS };
    for (let next: Version | null = version; next !== null; next = scan.view.effects().after(next)) {
      const priors = yield* readPriors(scan, next, capacity);
      if (priors === null && next > version) {
        // The states from this version on can't be compared with earlier ones, so their responses prove nothing.
        timeline.laterUnknownVersion = next;
        break;
      }
      timeline.hasUnknownChanges ||= priors === null;
      if (next === version) timeline.isSettingsOnly = priors?.length === 0;
      else if (timeline.isSettingsOnly && priors?.length === 0) timeline.laterSettingsVersion ??= next;
      for (const [kind, name, before] of priors ?? []) {
        const [rows, change] = [timeline.#rows.get(kind), { version: next, before }];
        if (rows?.get(name)?.push(change) === undefined) rows?.set(name, [change]);
        if (scan.meter.shouldYieldAfter(1)) yield;
      }
    }
    return timeline;
  }

  /** The first version whose changes the rollout needs, but the history has not kept. Null if the rollout is exact. */
  get unkept(): number | null {
    if (this.hasUnknownChanges) return this.version;
    return Number.isFinite(this.laterUnknownVersion) ? this.laterUnknownVersion : this.laterSettingsVersion;
  }

  /** The changed rows of one kind, each with its changes from the oldest on. */
  rows(kind: ChangeKind): ReadonlyMap<string, readonly RowChange[]> {
    return this.#rows.get(kind) ?? new Map();
  }

  /** Takes the changes of one row, and returns whether the version made one of them. That can only be the first. */
  isChangedByVersion(changes: readonly RowChange[] | undefined): boolean {
    return changes?.[0]?.version === this.version;
  }

  /**
   * Returns the first change of a row after a moment. Its `before` is the row at that moment. Undefined if the row has
   * not changed since.
   */
  nextChange(kind: ChangeKind, name: string, moment: Moment): RowChange | undefined {
    const changes = this.#rows.get(kind)?.get(name);
    if (changes === undefined) return undefined;
    const version = moment(changes);
    let [from, to] = [0, changes.length];
    while (from < to) {
      const middle = (from + to) >> 1;
      if ((changes[middle]?.version ?? 0) > version) to = middle;
      else from = middle + 1;
    }
    return changes[from];
  }
}

/**
 * Reads the rows that a version has changed, with their old values. Returns null if they are not known, or exceed the
 * remaining `capacity`, which this function reduces.
 */
function* readPriors(
  { view, meter }: Scan,
  version: Version,
  capacity: { names: number; characters: number },
): Steps<readonly Prior[] | null> {
  const effects = view.effects();
  const unknown = UNKNOWN_VALUE + version;
  const priors: Prior[] = [];
  function* addIfFits(page: readonly Prior[]): Steps<boolean> {
    const size = page.reduce((sum, [, , before]) => sum + (before?.length ?? 0), 0);
    for (const prior of page) priors.push(prior);
    capacity.names -= page.length;
    capacity.characters -= size;
    if (meter.shouldYieldAfter(QUERY_COST + page.length, size)) yield;
    return priors.length <= MAX_CHANGED_NAMES && capacity.names >= 0 && capacity.characters >= 0;
  }
  // The history lists the old values of a small version. Those of a large one are read in pages below, which have the
  // paths of the data but not their values.
  const listed = effects
    .listed(version)
    ?.map(([kind, name, before, mark]): Prior => [kind, name, mark === ERASED ? unknown : before]);
  if (listed !== undefined) return (yield* addIfFits(listed)) ? priors : null;
  for (const kind of KINDS) {
    const limit = kind === 'file' ? PAGE_ROWS.file : PAGE_ROWS.others;
    for (let after: string | undefined = ''; after !== undefined; ) {
      const page: readonly Prior[] | undefined = effects
        .keptPage(version, kind, { after, limit })
        ?.map(([, name, before]) => [kind, name, kind === 'data' && before !== null ? unknown : before]);
      if (page === undefined || !(yield* addIfFits(page))) return null;
      after = page[limit - 1]?.[1];
    }
  }
  return priors;
}
