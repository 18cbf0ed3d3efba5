import type { Operations } from '@metad/kv-store';
import type { AccessChange } from '@metad/kv-store/internal/vm';
import { StepMeter, type Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { lostProtection } from './lost-protection.ts';
import { newMachines, newReads } from './other-networks.ts';
import { StateAfterWrite } from './state-after-write.ts';
import { JoinedWarnings } from './warning-texts.ts';

const MAX_WARNINGS = 10;
/** The cost of checking one grant, in the unit of `StepMeter`. */
const GRANT_COST = 16;

const UNCHECKED =
  'the history does not keep the values that this write replaces, so metad could not check whether the write exposes data to more clients; check with metadctl explain';

/**
 * Finds the isolation warnings of a write: it shows a host's data or boot files to another network, or it drops a
 * restriction. A warning never refuses a write.
 *
 * The checks look at the rows that the version has changed, not at its commands. So every route, an undo and a preview
 * get the same warnings.
 */
export function* isolationWarnings(
  changes: readonly AccessChange[],
  operations: Operations,
  feed: ChangeFeed,
): Steps<string[]> {
  const [state, meter, warnings] = [new StateAfterWrite(changes), new StepMeter(), new JoinedWarnings()];
  for (const change of changes) {
    const found = feed.read((view) => [
      ...(change.type === 'unknown' && operations[0]?.type !== 'undo' ? [UNCHECKED] : []),
      ...newMachines(change, state),
      ...newReads(change, view, state),
      ...lostProtection(change, view, state),
    ]);
    for (const warning of found) warnings.add(warning);
    if (warnings.size > MAX_WARNINGS)
      return [
        ...[...warnings].slice(0, MAX_WARNINGS),
        'this write may expose more data than these warnings list; check with metadctl explain',
      ];
    const grants = change.type === 'host' ? (change.after?.addresses.length ?? 0) : 0;
    if (meter.shouldYieldAfter(GRANT_COST * (1 + grants))) yield;
  }
  return [...warnings];
}
