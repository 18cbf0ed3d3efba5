import type { Version } from '@metad/kv-store';
import type { ChangeKind } from '@metad/kv-store/internal';
import { changedOnlyLeases } from '@metad/kv-store/internal';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { MAX_CHANGED_NAMES } from '../readers/changed-leaves.ts';
import type { Scan } from '../scan/scans.ts';

const KINDS = 'data mapping rules host file session range network profile tenant exposure'.split(
  ' ',
) as ChangeKind[];
/** The number of rows in one read of the history. A boot file may be large. */
const PAGE_ROWS = { file: 4, others: 256 };
/** The maximum total length of the old values that are read. The version that exceeds it is treated as not known. */
const MAX_OLD_CHARACTERS = 64 * 1024 * 1024;

/** The state just before the version whose rollout is checked, just after it, or at present. */
export type Side = 'before' | 'after' | 'now';

/** A row that the version or a later one has changed. A text is null if there was no row, and empty for data and files. */
export interface ChangedRow {
  readonly isByVersion: boolean;
  readonly before: string | null;
  /** Undefined if no later version has changed the row. */
  after?: string | null;
  readonly now?: undefined;
  /** The first later version that has changed the row. Infinite if there is none. */
  next: number;
  last: number;
}

type Prior = readonly [kind: ChangeKind, name: string, before: string | null];

/** The rows that a version and all later ones have changed. It is empty for the rollout of a path. */
export class Timeline {
  readonly version: Version;
  /** Whether the version was too large for the history, or is a restore. Then everything is treated as changed. */
  hasUnknownChanges = false;
  /** Whether the version has changed no row, but may have changed settings, such as those of sessions. Settings have no history. */
  isSettingsOnly = false;
  /** The first version whose changes matter, but are not in the history. Null if there is none. */
  unkept: number | null = null;
  readonly #scan: Scan;
  readonly #rows = new Map(KINDS.map((kind) => [kind, new Map<string, ChangedRow>()]));

  constructor(scan: Scan, version: Version) {
    this.#scan = scan;
    this.version = version;
  }

  *readHistory(): Steps<void> {
    const { view, meter } = this.#scan;
    const capacity = { names: 2 * MAX_CHANGED_NAMES, characters: MAX_OLD_CHARACTERS };
    for (
      let version: Version | null = this.version;
      version !== null;
      version = view.versions().after(version)
    ) {
      const isByVersion = version === this.version;
      if (isByVersion && changedOnlyLeases(view, version)) continue;
      const priors = yield* readPriors(this.#scan, version, capacity);
      if (isByVersion) this.hasUnknownChanges = priors === null;
      const isSettingsOnly = priors?.length === 0;
      if (isByVersion) this.isSettingsOnly = isSettingsOnly;
      if (priors === null || (!isByVersion && this.isSettingsOnly && isSettingsOnly)) this.unkept ??= version;
      if (priors === null) return;
      for (const [kind, name, text] of priors) {
        const before = text && (kind === 'data' || kind === 'file' ? '' : text);
        const row = this.rows(kind).get(name) ?? { isByVersion, before, next: Infinity, last: version };
        if (!isByVersion && row.next === Infinity) [row.next, row.after] = [version, before];
        row.last = version;
        this.#rows.get(kind)?.set(name, row);
        if (meter.shouldYieldAfter(1)) yield;
      }
    }
  }

  rows(kind: ChangeKind): ReadonlyMap<string, ChangedRow> {
    return this.#rows.get(kind) ?? new Map();
  }

  /** Returns the names of the rows of one kind that the version itself has changed. */
  changedBy(kind: ChangeKind): string[] {
    return [...this.rows(kind)].flatMap(([name, { isByVersion }]) => (isByVersion ? name : []));
  }

  /** Returns the stored text of a record, or null if there was none. */
  record(
    kind: 'host' | 'profile' | 'session' | 'range' | 'network' | 'tenant' | 'exposure',
    name: string,
    side: Side,
  ): string | null {
    const text = this.rows(kind).get(name)?.[side];
    return text === undefined ? (this.#scan.view.registry().row(kind, name)?.value ?? null) : text;
  }
}

/** Returns the first later version that has overwritten what the version wrote to one of the rows. Infinite if none has. */
export function findOverwrite(rows: Iterable<ChangedRow | undefined>): number {
  let first = Infinity;
  for (const row of rows) if (row?.isByVersion) first = Math.min(first, row.next);
  return first;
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
  const priors: Prior[] = [];
  function* addIfFits(page: readonly Prior[]): Steps<boolean> {
    const size = page.reduce((sum, [, , before]) => sum + (before?.length ?? 0), 0);
    for (const prior of page) priors.push(prior);
    capacity.names -= page.length;
    capacity.characters -= size;
    if (meter.shouldYieldAfter(QUERY_COST + page.length, size)) yield;
    return priors.length <= MAX_CHANGED_NAMES && capacity.names >= 0 && capacity.characters >= 0;
  }
  // The history lists the old values of a small version. A mark means that there was a value, even if it was erased.
  const listed = view
    .versions()
    .listed(version)
    ?.map(([kind, name, before, mark]): Prior => [kind, name, before ?? (mark ? '' : null)]);
  if (listed !== undefined) return (yield* addIfFits(listed)) ? priors : null;
  for (const kind of KINDS) {
    const limit = kind === 'file' ? PAGE_ROWS.file : PAGE_ROWS.others;
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: readonly Prior[] | null = view.versions().keptPage(version, kind, { after, limit });
      if (page === null || !(yield* addIfFits(page))) return null;
      after = page[limit - 1]?.[1];
    }
  }
  return priors;
}
