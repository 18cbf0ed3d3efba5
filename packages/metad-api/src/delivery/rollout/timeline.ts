import type { Version } from '@metad/kv-store';
import { type ChangeKind, ERASED } from '@metad/kv-store/internal';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import { UNKNOWN_VALUE } from '../../view/earlier-data.ts';
import { decided } from '../readers/candidates.ts';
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
];
/** A boot file may be large. */
const PAGE_ROWS = { file: 4, others: 256 };
const MAX_OLD_CHARACTERS = 64 * 1024 * 1024;

/** One change of a row. `before` is null if there was no row, and begins with `UNKNOWN_VALUE` if its value is not kept. */
export interface RowChange {
  readonly version: number;
  readonly before: string | null;
}

type Prior = readonly [kind: ChangeKind, name: string, before: string | null];

/** A state to look at. For a row with these changes, it gives the version at which the row is taken. */
export type Moment = (changes: readonly RowChange[]) => number;

export function at(version: number): Moment {
  return () => version;
}

/** A version after `from`, up to `to`, at which `holds` stops being true. */
export function* findEnd(
  from: number,
  to: number,
  holds: (version: number) => Steps<boolean> | boolean,
): Steps<number> {
  while (to - from > 1) {
    const middle = Math.floor((from + to) / 2);
    [from, to] = (yield* decided(holds(middle))) ? [middle, to] : [from, middle];
  }
  return to;
}

/** The old values of one version and of all later ones. With the present rows, they give each state since that version. */
export class Timeline {
  readonly version: Version;
  /** Whether its changes are not known: they were too many, or a restore has made it. Then everything counts as changed. */
  isOpaque = false;
  /** The first later version of that kind. Infinite if there is none. */
  horizon = Number.POSITIVE_INFINITY;
  /** Whether the version has changed no row at all, but only settings, which have no history. */
  isOfSettings = false;
  /** For such a version: a later one of its kind, which may have replaced its settings. */
  laterSettings: number | null = null;
  readonly #rows = new Map(KINDS.map((kind) => [kind, new Map<string, RowChange[]>()]));

  private constructor(version: Version) {
    this.version = version;
  }

  static *read(scan: Scan, version: Version): Steps<Timeline> {
    const timeline = new Timeline(version);
    const room = { names: 2 * MAX_CHANGED_NAMES, characters: MAX_OLD_CHARACTERS };
    for (let next: Version | null = version; next !== null; next = scan.view.effects().after(next)) {
      const priors = yield* readPriors(scan, next, room);
      if (priors === null && next > version) {
        // From here on, nothing proves anything.
        timeline.horizon = next;
        break;
      }
      timeline.isOpaque ||= priors === null;
      if (next === version) timeline.isOfSettings = priors?.length === 0;
      else if (timeline.isOfSettings && priors?.length === 0) timeline.laterSettings ??= next;
      for (const [kind, name, before] of priors ?? []) {
        const [rows, change] = [timeline.#rows.get(kind), { version: next, before }];
        if (rows?.get(name)?.push(change) === undefined) rows?.set(name, [change]);
        if (scan.meter.isFullWith(1, 0)) yield;
      }
    }
    return timeline;
  }

  /** The first version whose changes matter here, and are not known. */
  get unkept(): number | null {
    if (this.isOpaque) return this.version;
    return Number.isFinite(this.horizon) ? this.horizon : this.laterSettings;
  }

  /** The changed rows of one kind, each with its changes from the oldest on. */
  rows(kind: ChangeKind): ReadonlyMap<string, readonly RowChange[]> {
    return this.#rows.get(kind) ?? new Map();
  }

  /** Whether the version itself is among these changes. */
  isOwn(changes: readonly RowChange[] | undefined): boolean {
    return changes?.[0]?.version === this.version;
  }

  /** The change that has replaced a row after a moment. Undefined if the row is still as it was. */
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

/** The rows that a version has changed, with their old values. Null if they are not known, or don't fit into `room`. */
function* readPriors(
  { view, meter }: Scan,
  version: Version,
  room: { names: number; characters: number },
): Steps<readonly Prior[] | null> {
  const effects = view.effects();
  const unknown = UNKNOWN_VALUE + version;
  const priors: Prior[] = [];
  function* take(page: readonly Prior[]): Steps<boolean> {
    const size = page.reduce((sum, [, , before]) => sum + (before?.length ?? 0), 0);
    for (const prior of page) priors.push(prior);
    room.names -= page.length;
    room.characters -= size;
    if (meter.isFullWith(LOOK_LEAVES + page.length, size)) yield;
    return priors.length <= MAX_CHANGED_NAMES && room.names >= 0 && room.characters >= 0;
  }
  const listed = effects
    .listed(version)
    ?.map(([kind, name, before, mark]): Prior => [kind, name, mark === ERASED ? unknown : before]);
  if (listed !== undefined) return (yield* take(listed)) ? priors : null;
  for (const kind of KINDS) {
    const limit = kind === 'file' ? PAGE_ROWS.file : PAGE_ROWS.others;
    for (let after: string | undefined = ''; after !== undefined; ) {
      const page: readonly Prior[] | undefined = effects
        .keptPage(version, kind, { after, limit })
        ?.map(([, name, before]) => [kind, name, kind === 'data' && before !== null ? unknown : before]);
      if (page === undefined || !(yield* take(page))) return null;
      after = page[limit - 1]?.[1];
    }
  }
  return priors;
}
