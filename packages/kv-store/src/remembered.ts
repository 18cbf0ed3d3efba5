import { isDeepStrictEqual } from 'node:util';
import { logIndex, type StoredMembership, voters } from '@metad/raft-core';
import { COMPARISON_LEVEL, LOG_CHECKSUMS_LEVEL, MAX_FEATURE_LEVEL } from './commands/feature-level.ts';
import { encodeMembership } from './log/entry-codec.ts';
import type { LogStore } from './log/log-store.ts';
import type { Remembered } from './log/repair-record.ts';
import type { StateMachine } from './state/state-machine.ts';

/*
 * A node whose state is damaged still votes and appends, so it must know its cluster without the state. log.db
 * therefore remembers the state's membership and feature level. They are saved before any log entry is compacted, so
 * the remembered membership and the log's membership entries are always complete.
 */

/** Saves the membership and the level of `state` if they have changed. Returns false if the disk is full. */
export function remember(log: LogStore, state: StateMachine): boolean {
  const { index, membership, featureLevel } = log.repairRecord.remembered;
  const isSame =
    state.membership.logId.index === membership.logId.index && state.featureLevel === featureLevel;
  if (isSame || state.applied.index < index) return true;
  // An earlier release would not update the checksums of log.db. Such a release refuses to start on a state with this
  // level, so that level must be on disk before the first checksums are.
  if (featureLevel < LOG_CHECKSUMS_LEVEL && state.featureLevel >= LOG_CHECKSUMS_LEVEL) state.makeDurable();
  return log.saveRepairRecord({ remembered: rememberedWith(log, state) });
}

/** The newer of `state` and the remembered values. A crash can make a state lose entries that it had applied. */
export function rememberedWith(
  log: LogStore,
  { applied, membership, featureLevel }: StateMachine,
): Remembered {
  const { remembered } = log.repairRecord;
  return applied.index < remembered.index ? remembered : { index: applied.index, membership, featureLevel };
}

/** Whether the cluster's feature level supports repairs, and there is another voter that could send a snapshot. */
export function canRepair(log: LogStore): boolean {
  const { featureLevel } = log.repairRecord.remembered;
  if (featureLevel < COMPARISON_LEVEL || featureLevel > MAX_FEATURE_LEVEL) return false;
  const self = log.identity()?.node;
  const { membership } = membershipAt(log, log.lastLog.index);
  return self !== undefined && [...voters(membership)].some((voter) => voter !== self);
}

/**
 * Describes how the state contradicts the log, or returns null if it does not. A consistency check would find this
 * damage too late: Raft starts with the state's membership, and a node whose feature level is too low never requests a
 * check.
 */
export function contradiction(log: LogStore, state: StateMachine): string | null {
  const { index, featureLevel } = log.repairRecord.remembered;
  // Below this level, an earlier release may have run on this directory, without updating the remembered values.
  if (featureLevel < COMPARISON_LEVEL || state.applied.index < index) return null;
  if (state.featureLevel < featureLevel)
    return `it has feature level ${state.featureLevel}, but the cluster has reached ${featureLevel}`;
  const plain = ({ logId, membership }: StoredMembership) => [logId, encodeMembership(membership)];
  const isEqual = isDeepStrictEqual(plain(state.membership), plain(membershipAt(log, state.applied.index)));
  return isEqual ? null : 'its membership differs from the cluster membership recorded in log.db';
}

/** Returns the membership at `index`, which must not be lower than the remembered index. */
function membershipAt(log: LogStore, index: number): StoredMembership {
  const { remembered } = log.repairRecord;
  // Rows of compacted entries may be left, and those that a snapshot has replaced may never have been committed.
  const later = log.memberships(logIndex(Math.max(remembered.index, log.compacted.index)));
  return later.findLast(({ logId }) => logId.index <= index) ?? remembered.membership;
}
