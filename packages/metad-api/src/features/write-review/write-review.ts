import type { Operations, StateView, Version } from '@metad/kv-store';
import { type AccessChange, NEXT_GRANTS_LEVEL } from '@metad/kv-store/internal';
import type { Identity } from '../../core/credentials/credential.ts';
import type { Warning } from '../../core/http/warning-list.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { isAdministrative } from '../../core/manage/base/permissions.ts';
import { finishWithin, inTurns, MAX_STEPS_AT_ONCE, StepMeter, type Steps } from '../../core/steps.ts';
import { type BootChange, warningsOfBootedGuests } from '../boot-files/checks/booted-guests.ts';
import { warningsOfFiles, warningsOfNewMacs } from '../boot-files/checks/file-warnings.ts';
import { warningsOfSharedHosts } from '../hosts/checks/shared-hosts.ts';
import { ForeignProfiles, type NewTenants } from '../isolation/foreign-profiles.ts';
import { hasHandover } from '../isolation/new-machines.ts';
import { warningsOf } from './warnings.ts';

/** The remarks in the response to a write or its preview. */
export interface WriteReview {
  readonly warnings: readonly Warning[];
  /** Whether an address has got another owner, which an undo can't reverse at the cluster's feature level. */
  readonly isUndoBlocked: boolean;
}

/** The cost of reading one change of access, in the unit of `StepMeter`. */
const CHANGE_COST = 16;

/** Replaces the isolation warnings for a sender that may not read hosts and rules. */
const SHOWS_MORE =
  'this lets a machine read what was forbidden, or data of another network or tenant; an operator can check it with metadctl explain';

/**
 * Collects the warnings of a write that was applied or previewed. The isolation warnings (data become readable for
 * another network or tenant, or a restriction is dropped) come first, because only a few warnings fit into a response
 * header.
 */
export async function reviewWrite(
  write: {
    readonly operations: Operations;
    readonly access: readonly AccessChange[];
    /** The warnings that were found before the write was proposed. */
    readonly warnings: readonly string[];
    readonly bootChanges: readonly BootChange[];
    readonly newTenants: NewTenants;
    readonly identity: Identity;
    readonly mayReadRules: boolean;
  },
  parts: ManageParts,
): Promise<WriteReview> {
  const { isolationWarnings, feed } = parts;
  const { operations, access, mayReadRules } = write;
  if (!isAdministrative(operations)) return { warnings: write.warnings, isUndoBlocked: false };
  const isolation = access.length === 0 ? [] : await inTurns(isolationWarnings.describe(access, operations));
  return {
    warnings: [
      ...(mayReadRules || isolation.length === 0 ? isolation : [SHOWS_MORE]),
      ...(await inTurns(new ForeignProfiles(feed, write.newTenants).describe(mayReadRules ? access : []))),
      ...(mayReadRules ? warningsOfSharedHosts(operations, parts) : []),
      ...write.warnings,
      ...(await warningsOfNewMacs(operations, feed, write.identity)),
      ...(await warningsOfBootedGuests(write.bootChanges, mayReadRules, parts)),
      ...warningsOf(operations),
      ...(await warningsOfFiles(operations, feed, write.identity)),
    ],
    isUndoBlocked: hasHandover(access) && feed.read((view) => view.featureLevel()) < NEXT_GRANTS_LEVEL,
  };
}

interface Written {
  readonly version: Version;
  readonly author: string;
  readonly operations: Operations;
}

/**
 * Reads the changes of a write that may affect who reads what. A write that changed nothing returns the version of an
 * earlier write, so the result is empty if the version has another author.
 */
export async function readAccessChanges(
  write: Written,
  { feed, replica }: ManageParts,
): Promise<readonly AccessChange[]> {
  const atOnce = feed.read((view) => finishWithin(collect(view, write), MAX_STEPS_AT_ONCE));
  // Null means that there are too many changes for one turn of the event loop. Read them again, in steps.
  if (atOnce !== null) return atOnce;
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
    if (meter.shouldYieldAfter(CHANGE_COST)) yield;
  }
  return changes;
}
