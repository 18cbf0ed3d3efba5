import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type SnapshotManifest, StoreError, type Version } from '@metad/kv-store';
import {
  BACKUP_PLACE_SETTING,
  BACKUP_SETTING,
  KEPT_SESSIONS_LEVEL,
  restoreBackup,
  verifyBackup,
  writeDurably,
} from '@metad/kv-store/internal';
import { restoredIssuerSettings } from '@metad/kv-store/internal/vm';
import { UNCONFIRMED_RESTORE, withRestoreHold } from '@metad/metad-api/internal';
import { restoredGatewayKeys, restoredSessionSettings } from '@metad/metad-api/internal/vm';
import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { type BackupInput, inputName, withBackupFile } from '../../backup-streams/backup-input.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { replaceAdvice } from '../../peers/handshake/repair-advice.ts';
import { unlessFailed } from '../../process/unless-failed.ts';

// What a node does with its data directory before it opens the databases: the quarantine file, and restoring a backup.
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

export interface Restored {
  readonly backup: SnapshotManifest;
  /** The version of the new cluster. It is higher than any version of the old cluster. */
  readonly version: Version;
  readonly cluster: string;
  readonly warning: string | null;
}

const SESSIONS_DROPPED =
  `session tokens are no longer required from guests, because this backup is from before feature level ${KEPT_SESSIONS_LEVEL}; ` +
  'to keep requiring them, restore the backup with metadctl restore --keep-sessions';

export const ONE_RESTORE_ADVICE = [
  'Restore on this node only: each restore makes a separate cluster.',
  'Start the other nodes with empty data directories and --standby (instead of initial_cluster), then run metadctl member add for each.',
];

interface RestoredNode {
  readonly dataDir: string;
  readonly node: NodeId;
  /** `HOST:PORT` at which other nodes will reach this node. */
  readonly addr: string;
  /**
   * Keeps the session modes (whether guests need session tokens) even if the backup is from before
   * `KEPT_SESSIONS_LEVEL`.
   */
  readonly keepsSessions?: boolean | undefined;
  readonly afterVersion?: Version | undefined;
  /** Whether the new cluster serves guests and gateways without a confirmation. */
  readonly trustsBackup?: boolean | undefined;
}

/** Restores a backup from a file or a pipe. A refused backup leaves nothing behind. Rejects with a StoreError. */
export async function restoreFrom(
  input: Omit<BackupInput, 'parent'> & {
    readonly onManifest?: ((manifest: SnapshotManifest) => void) | undefined;
  },
  target: RestoredNode,
): Promise<Restored> {
  refuseExistingData(target.dataDir, 'stop that node and move its directory aside');
  // A temporary copy goes to the disk of the data: TMPDIR may be small or read-only.
  let parent = resolve(target.dataDir);
  while (!existsSync(parent)) parent = dirname(parent);
  return await withBackupFile({ ...input, parent }, (backup) => {
    input.onManifest?.(verifyBackup(backup));
    return restoreCluster(backup, target);
  });
}

/**
 * Creates the data directory of a new cluster with one node from a backup. The cluster and the node get new ids, so the
 * nodes of the old cluster refuse this node. Blocks the thread. Throws a StoreError.
 */
function restoreCluster(backup: string, target: RestoredNode): Restored {
  const { dataDir, node, addr, keepsSessions, afterVersion, trustsBackup } = target;
  let warning: string | null = null;
  const identity = { node, instance: randomUUID(), cluster: randomUUID() };
  const nodes = new Map([[node, { addr, instance: identity.instance }]]);
  const restored = restoreBackup({
    backup,
    dataDir,
    identity,
    afterVersion,
    membership: { configs: [[node]], nodes },
    settings(before, { featureLevel, version, time }) {
      const sessions = restoredSessionSettings(before);
      // Keep the records of past backups, so that the new cluster warns until it has its own backup at each
      // destination.
      const records = before.filter(
        ([name]) => name === BACKUP_SETTING || name.startsWith(BACKUP_PLACE_SETTING),
      );
      const gateways = restoredGatewayKeys(before);
      const keeps = keepsSessions || featureLevel >= KEPT_SESSIONS_LEVEL;
      if (!keeps && sessions.some(([, mode]) => mode === 'required')) warning = SESSIONS_DROPPED;
      const kept = keeps ? [...sessions, ...restoredIssuerSettings(before), ...records, ...gateways] : [];
      const hold = { version, last_write: time > 0 ? new Date(time).toISOString() : null };
      return withRestoreHold(kept, before, trustsBackup ? null : hold);
    },
  });
  return { ...restored, cluster: identity.cluster, warning };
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

/** Creates the data directory from a backup if the setting `restore` is given. Rejects with a StoreError. */
export async function restoreIfAsked(
  { restore, dataDir, id, trustBackup }: NodeConfig,
  { logger, signal }: { readonly logger: Logger; readonly signal: AbortSignal },
): Promise<void> {
  if (restore === null) return;
  refuseExistingData(dataDir);
  const { file, addr } = restore;
  const input = { path: file, interruption: () => signal };
  const target = { dataDir, node: id, addr, trustsBackup: trustBackup };
  const { version, cluster, backup, warning } = await restoreFrom(input, target);
  logger.info({ cluster, version, backup: backup.version }, `restored ${inputName(file)} to a new cluster`);
  logger.info(ONE_RESTORE_ADVICE.join(' '));
  if (!trustBackup) logger.warn(UNCONFIRMED_RESTORE.message);
  if (warning !== null) logger.warn(warning);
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
