import type { Version } from '@metad/kv-store';
import type { Steps } from '../../steps.ts';
import type { Scan } from '../scan/scans.ts';
import { Past } from './past.ts';
import { at, type Moment } from './timeline.ts';
import { Transition } from './transition.ts';

/**
 * The effect of one version, when it was written and today. A machine must have been sent the differences of each
 * transition.
 */
export interface VersionChange {
  readonly past: Past;
  /**
   * The step from the state before the version to the version's own state. It finds the machines that can no longer get
   * the change.
   */
  readonly asWritten: Transition;
  /**
   * The step from `reverted` to the present. A later write may have uncovered the version's values, or shown them to
   * other machines. If a later write has overwritten some of the version's rows, a second transition makes the same
   * step with those rows as the version left them.
   */
  readonly asOfNow: readonly Transition[];
  /**
   * `before` is the state before the version. `reverted` is the present, with those changes of the version undone that
   * no later version has overwritten.
   */
  readonly moments: Readonly<Record<'before' | 'present' | 'reverted', Moment>>;
}

export function* readVersionChange(scan: Scan, version: Version): Steps<VersionChange> {
  const past = yield* Past.since(scan, version);
  const { timeline, data } = past;
  // The present, but with the rows that the version has changed as they were at `taken`.
  const own =
    (taken: number): Moment =>
    (changes) =>
      timeline.isOwn(changes) ? taken : scan.version;
  const reverted: Moment = (changes) =>
    timeline.isOwn(changes) && changes.length === 1 ? version - 1 : scan.version;
  const moments = { before: at(version - 1), present: at(scan.version), reverted };
  const asWritten = yield* Transition.between(past, moments.before, at(version));
  const asOfNow = [
    data.later.isEmpty ? asWritten : yield* Transition.between(past, reverted, moments.present),
  ];
  const isOverwritten = [...timeline.rows('data').values()].some(
    (changes) => timeline.isOwn(changes) && changes.length > 1,
  );
  if (isOverwritten) asOfNow.push(yield* Transition.between(past, own(version - 1), own(version)));
  return { past, asWritten, asOfNow, moments };
}
