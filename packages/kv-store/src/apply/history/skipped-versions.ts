import { type Version, version } from '../../commands/version.ts';

/** The setting that stores `SkippedVersions` as JSON. Changing it creates no version. */
export const SKIPPED_SETTING = 'versions/skipped';

/** A skip continues at the time in milliseconds times this number. No cluster creates versions at that rate. */
const VERSIONS_PER_MS = 100;
/** Each skip raises the version by at least this much. */
export const MIN_SKIP = 10_000;
/** A skip uses at most this part of the remaining safe integers, whatever the clock shows. */
const MAX_SKIP_PART = 1 / 8;
/** Beyond this number, the two oldest ranges are merged. All releases must use the same value. */
const MAX_RANGES = 32;
/** Up to release 0.10.0, a restore continued at the next multiple of this number, and left no other record. */
const OLD_RESTORE_STEP = 2 ** 40;

/** The last version before a skip, and the first version after it. */
type Range = readonly [last: Version, next: Version];

/**
 * Returns a version that no copy of this state can have reached by the time `now`. It is normally derived from the clock
 * alone, so it also exceeds the versions after all earlier skips. If the state is ahead of the clock, one of the two is
 * wrong. The result then still differs for each value of `now`, so two copies are very unlikely to use the same versions.
 */
export function versionAfterSkip(
  state: { readonly version: number; readonly time: number },
  now: number,
): Version {
  const toClock = now * VERSIONS_PER_MS - state.version;
  const wanted = toClock >= MIN_SKIP ? toClock : MIN_SKIP + Math.abs(now - state.time) * VERSIONS_PER_MS;
  const limit = Math.floor((Number.MAX_SAFE_INTEGER - state.version) * MAX_SKIP_PART);
  return version(state.version + Math.min(wanted, limit));
}

/** The version at which a release up to 0.10.0 has restored the state, or 0. Valid only for a state that never skipped. */
export function oldRestoreVersion(current: Version): Version {
  return version(current - (current % OLD_RESTORE_STEP));
}

/**
 * The version numbers that a client may have received from a lost history: the cluster before a restore, or before its
 * disks were reverted. The number right before the end of a range is not one of them. No client has received it, so
 * `V - 1` stands for the state before the version V, whether or not V follows a skip.
 */
export class SkippedVersions {
  /** The first version after the last restore, or 0. */
  readonly restoredAt: Version;
  /** Oldest first. The last range may end above the current version: the next write then skips it. */
  readonly #ranges: readonly Range[];

  constructor(restoredAt: Version, ranges: readonly Range[] = []) {
    this.restoredAt = restoredAt;
    this.#ranges = ranges;
  }

  /** `text` is the value of `SKIPPED_SETTING` in a state that has the version `current`. */
  static parse(text: string | undefined, current: Version): SkippedVersions {
    if (!text) return new SkippedVersions(oldRestoreVersion(current));
    const { restoredAt, ranges } = JSON.parse(text);
    return new SkippedVersions(restoredAt, ranges);
  }

  toJSON(): object {
    return { restoredAt: this.restoredAt, ranges: this.#ranges };
  }

  /** The first version after the last skip or restore, or 0. */
  get resumesAt(): Version {
    return this.#ranges.at(-1)?.[1] ?? this.restoredAt;
  }

  /** Whether a client with this version may have seen a state that is not part of this cluster's history. */
  has(number: number): boolean {
    return (
      number < this.restoredAt || this.#ranges.some(([last, next]) => last < number && number < next - 1)
    );
  }

  /** Returns `to - from`, without the ranges between the two. */
  distance(from: number, to: number): number {
    const between = this.#ranges.filter(([last, next]) => from <= last && next <= to);
    return between.reduce((rest, [last, next]) => rest - (next - last - 1), to - from);
  }

  /** Adds a range after the version `current`. It replaces a range that no write has skipped yet. */
  with(current: Version, next: Version): SkippedVersions {
    const ranges: Range[] = [...this.#ranges.filter(([last]) => last < current), [current, next]];
    const [first, second] = ranges;
    if (first && second && ranges.length > MAX_RANGES) ranges.splice(0, 2, [first[0], second[1]]);
    return new SkippedVersions(this.restoredAt, ranges);
  }
}
