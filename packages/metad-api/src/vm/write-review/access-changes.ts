import { closing, type StateView } from '@metad/kv-store/internal';
import type { AccessChange } from '@metad/kv-store/internal/vm';
import type { ManageParts } from '../../core/manage/base/common.ts';
import type { AppliedWrite } from '../../core/manage/base/write-plan.ts';
import { inTurns } from '../../core/scheduler.ts';
import { finishWithin, MAX_STEPS_AT_ONCE, StepMeter, type Steps } from '../../core/steps.ts';

/** The cost of reading one change of access, in the unit of `StepMeter`. */
const CHANGE_COST = 16;

/**
 * Reads the changes of a write that may affect who reads what. A write that changed nothing returns the version of an
 * earlier write, so the result is empty if the version has another author.
 */
export async function readAccessChanges(
  write: AppliedWrite,
  { feed, replica }: ManageParts,
): Promise<readonly AccessChange[]> {
  const atOnce = feed.read((view) => finishWithin(collect(view, write), MAX_STEPS_AT_ONCE));
  // Null means that there are too many changes for one turn of the event loop. Read them again, in steps.
  if (atOnce !== null) return atOnce;
  using cursor = closing(replica.state.openCursor());
  return await inTurns(collect(cursor.view, write));
}

function* collect(view: StateView, { version, author, operations }: AppliedWrite): Steps<AccessChange[]> {
  const meter = new StepMeter();
  const changes: AccessChange[] = [];
  if (view.versions().author(version) !== author) return changes;
  for (const change of view.effects().accessChangesBy(operations, version)) {
    if (change !== undefined) changes.push(change);
    if (meter.shouldYieldAfter(CHANGE_COST)) yield;
  }
  return changes;
}
