import type { Version } from '@metad/kv-store';
import type { Steps } from '../../steps.ts';
import type { Scan } from '../scan/scans.ts';
import { Past } from './past.ts';
import { at, type Moment } from './timeline.ts';
import { Transition } from './transition.ts';

/** What one version does, then and now. A machine must have been sent the differences of each transition. */
export interface VersionChange {
  readonly past: Past;
  /** From the state before the version to its own. This finds the machines that have missed it for good. */
  readonly atFirst: Transition;
  /**
   * From `reverted` to the present: a later write may have uncovered the version's values, or shown them to other machines.
   * If one has overwritten some, also the same with those values back in place.
   */
  readonly now: readonly Transition[];
  /** `reverted` is the present without those changes of the version that still stand. */
  readonly moments: Readonly<Record<'before' | 'present' | 'reverted', Moment>>;
}

export function* readVersionChange(scan: Scan, version: Version): Steps<VersionChange> {
  const past = yield* Past.since(scan, version);
  const { timeline, data } = past;
  const own =
    (taken: number): Moment =>
    (changes) =>
      timeline.isOwn(changes) ? taken : scan.version;
  const reverted: Moment = (changes) =>
    timeline.isOwn(changes) && changes.length === 1 ? version - 1 : scan.version;
  const moments = { before: at(version - 1), present: at(scan.version), reverted };
  const atFirst = yield* Transition.between(past, moments.before, at(version));
  const now = [data.later.isEmpty ? atFirst : yield* Transition.between(past, reverted, moments.present)];
  const isOverwritten = [...timeline.rows('data').values()].some(
    (changes) => timeline.isOwn(changes) && changes.length > 1,
  );
  if (isOverwritten) now.push(yield* Transition.between(past, own(version - 1), own(version)));
  return { past, atFirst, now, moments };
}
