import type { Operations, StateView, Version } from '@metad/kv-store';
import { type AccessChange, LEASES_LEVEL } from '@metad/kv-store/internal';
import { finishWithin, inTurns, MAX_STEPS_AT_ONCE, StepMeter, type Steps } from '../../steps.ts';
import type { ManageParts } from '../base/common.ts';
import { isAdministrative } from '../base/permissions.ts';
import type { Warning } from '../base/warning-list.ts';
import { warningsOfFiles } from '../hosts/file-warnings.ts';
import { hasHandover } from '../isolation/own-machines.ts';
import { warningsOf } from './warnings.ts';

/** What the sender learns of a write that is applied, or would be. */
export interface Review {
  readonly warnings: readonly Warning[];
  /** An address has changed hands, which an undo can't reverse at the cluster's feature level. */
  readonly isUndoBlocked: boolean;
}

/** The work of reading one change of access, in leaves. */
const CHANGE_LEAVES = 16;

/** For a sender that may not read hosts and rules. */
const SHOWS_MORE =
  'this lets a machine read what was forbidden, or data of another network or tenant; an operator can check it with metadctl explain';

/** The warnings about access come first, because a response header has room for only a few. */
export async function reviewWrite(
  write: {
    readonly operations: Operations;
    readonly access: readonly AccessChange[];
    /** Those that are known before the write. */
    readonly warnings: readonly string[];
    readonly mayReadRules: boolean;
  },
  { crossings, feed }: ManageParts,
): Promise<Review> {
  const { operations, access, mayReadRules } = write;
  if (!isAdministrative(operations)) return { warnings: write.warnings, isUndoBlocked: false };
  const crossed = access.length === 0 ? [] : await inTurns(crossings.describe(access, operations));
  return {
    warnings: [
      ...(mayReadRules || crossed.length === 0 ? crossed : [SHOWS_MORE]),
      ...write.warnings,
      ...warningsOf(operations),
      ...(await warningsOfFiles(operations)),
    ],
    isUndoBlocked: hasHandover(access) && feed.read((view) => view.featureLevel()) < LEASES_LEVEL,
  };
}

interface Written {
  readonly version: Version;
  readonly author: string;
  readonly operations: Operations;
}

/** The changes of access in a version. A write that changed nothing ends at a version of somebody else, and has none. */
export async function readAccessChanges(
  write: Written,
  { feed, replica }: ManageParts,
): Promise<readonly AccessChange[]> {
  const few = feed.read((view) => finishWithin(collect(view, write), MAX_STEPS_AT_ONCE));
  if (few !== null) return few;
  const cursor = replica.state.openCursor();
  try {
    return await inTurns(collect(cursor.view, write));
  } finally {
    cursor.close();
  }
}

function* collect(view: StateView, { version, author, operations }: Written): Steps<AccessChange[]> {
  const [effects, meter] = [view.effects(), new StepMeter()];
  const changes: AccessChange[] = [];
  if (effects.author(version) !== author) return changes;
  for (const change of effects.accessChangesBy(operations, version)) {
    if (change !== undefined) changes.push(change);
    if (meter.isFullWith(CHANGE_LEAVES, 0)) yield;
  }
  return changes;
}
