import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { StoreError } from '@metad/kv-store';
import { writeDurably } from '@metad/kv-store/internal';
import type { NodeId } from '@metad/raft-core';
import { replaceAdvice } from '../../peers/handshake/repair-advice.ts';
import { unlessFailed } from '../../process/unless-failed.ts';

// What a node finds in its data directory besides the databases: the quarantine file, and data that was set aside.
// A quarantined node takes no part in the cluster and refuses reads, but stays up to say why.

/** The data directory is quarantined. The message gives the reason and says how to rebuild the node. */
export class QuarantineError extends Error {
  override readonly name = 'QuarantineError';
}

/** A data directory with this file must not be used. The file contains the reason. */
export const QUARANTINE_FILE = 'quarantined.txt';

/** Describes a node whose data can't be trusted. Follows "this node is" or "the data directory is". */
export function quarantineMessage(node: NodeId, reason: string, { isInvited = false } = {}): string {
  const advice = isInvited
    ? `remove it with metadctl member remove ${node}, and start it with a new, empty data directory and an invitation that is not used up`
    : replaceAdvice(node);
  return `quarantined, because ${reason}. Stop the node and rebuild it: ${advice}`;
}

/** The quarantine message for a disk that was reverted to an older state, such as a VM snapshot. `loss` describes what it has lost. */
export function diskRollbackMessage(node: NodeId, loss: string): string {
  return `${quarantineMessage(node, loss)}. ${MAJORITY_ADVICE}`;
}

/**
 * The quarantine message for a node that has committed entries which the leader does not have: the disks of other nodes
 * were rolled back or lost.
 */
export function lostCommitMessage(node: NodeId, reason: string): string {
  return (
    `quarantined, because ${reason}. ${LOST_WRITES} that they had acknowledged, but this node still has them. ` +
    'Stop the node, and save those writes with metadctl backup FILE --from-data-dir DIR. ' +
    'To list them, run metadctl backup NEW_FILE --from-survivors FILE URL, with the URL of the manage port of another voter. ' +
    `Then restore one of the backups, or repeat the writes and rebuild the node: ${replaceAdvice(node)}. ${MAJORITY_ADVICE}`
  );
}

const LOST_WRITES = 'Most voters have lost writes';

/**
 * Returns what the quarantine of a data directory says about its data, or null if the data is intact. The file has
 * only text, also from earlier releases, so these words must not change.
 */
export function readQuarantineCause(dataDir: string): 'lostWrites' | 'rolledBack' | 'damaged' | null {
  const file = join(dataDir, QUARANTINE_FILE);
  const text = existsSync(file) ? readFileSync(file, 'utf8') : null;
  if (text === null || text.startsWith('retired:')) return null;
  if (text.startsWith('quarantined, because its disk was rolled back')) return 'rolledBack';
  return text.includes(LOST_WRITES) ? 'lostWrites' : 'damaged';
}

const MAJORITY_ADVICE =
  'If the other nodes do not form a majority, see "A lost majority" (docs/operations/incidents.md)';

/** Prevents every later start with this data directory. The file is on disk when this returns. */
export function writeQuarantine(dataDir: string, message: string): void {
  writeDurably(join(dataDir, QUARANTINE_FILE), `${message}\n`);
}

export function refuseQuarantined(dataDir: string): void {
  const file = join(dataDir, QUARANTINE_FILE);
  if (!existsSync(file)) return;
  const message = readFileSync(file, 'utf8').trim();
  throw new QuarantineError(
    `the data directory ${dataDir} is ${message} (if this node's data is correct and the other nodes are wrong, lift the quarantine by removing the file ` +
      `${QUARANTINE_FILE} from the data directory)`,
  );
}

/** Throws a StoreError if a backup can't be restored to this directory. */
export function refuseExistingData(
  dataDir: string,
  alternative = 'start metad without --restore to use the existing data',
): void {
  if (!['log.db', QUARANTINE_FILE].some((file) => existsSync(join(dataDir, file)))) return;
  const advice = `choose an empty directory, or ${alternative}`;
  throw new StoreError('io', `${dataDir} already contains the data of a node; ${advice}`);
}

const MAX_OLD_FOLDERS = 10;

/**
 * Lists the folders in which `metadctl cluster` has set data aside or staged a restore. Undefined if there are none, or
 * if the directory can't be read: the node must still report its status when its disk fails.
 */
export function findOldData(dataDir: string): string[] | undefined {
  const all = unlessFailed(() => readdirSync(dataDir)) ?? [];
  const names = all.filter((name) => /^(?:old-|restoring|restored$)/.test(name));
  return names.length === 0 ? undefined : names.sort().slice(0, MAX_OLD_FOLDERS);
}
