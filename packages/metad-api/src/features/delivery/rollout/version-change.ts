import type { Version } from '@metad/kv-store';
import type { Steps } from '../../../core/steps.ts';
import type { Scan } from '../scan/scans.ts';
import { Past } from './past.ts';
import { at, type Moment } from './timeline.ts';
import { Transition } from './transition.ts';

/**
 * The effect of one version, when it was written and today. A machine (a host, or an address without one) must have
 * been sent the differences of each transition.
 *
 * For example, version 41 changes `/a` and `/b` from 1 to 2. Version 42, the present one, sets `/b` to 3 and adds `/c`:
 *
 *     transition    from              to
 *     asWritten     a=1 b=1           a=2 b=2
 *     asOfNow[0]    a=1 b=3 and c     a=2 b=3 and c
 *     asOfNow[1]    a=1 b=1 and c     a=2 b=2 and c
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
  // The present, but with the rows that the version has changed as they were at `rowVersion`.
  const presentWithRowsAt =
    (rowVersion: number): Moment =>
    (changes) =>
      timeline.isChangedByVersion(changes) ? rowVersion : scan.version;
  const reverted: Moment = (changes) =>
    timeline.isChangedByVersion(changes) && changes.length === 1 ? version - 1 : scan.version;
  const moments = { before: at(version - 1), present: at(scan.version), reverted };
  const asWritten = yield* Transition.between(past, moments.before, at(version));
  const asOfNow = [
    data.changedLater.isEmpty ? asWritten : yield* Transition.between(past, reverted, moments.present),
  ];
  const hasOverwrittenRows = [...timeline.rows('data').values()].some(
    (changes) => timeline.isChangedByVersion(changes) && changes.length > 1,
  );
  if (hasOverwrittenRows)
    asOfNow.push(yield* Transition.between(past, presentWithRowsAt(version - 1), presentWithRowsAt(version)));
  return { past, asWritten, asOfNow, moments };
}
