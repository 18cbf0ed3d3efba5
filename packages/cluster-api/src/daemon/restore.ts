import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Setting, SnapshotManifest, Version } from '@metad/kv-store';
import {
  BACKUP_PLACE_SETTING,
  BACKUP_SETTING,
  HOLD_SETTING,
  KEPT_SESSIONS_LEVEL,
  restoreBackup,
  verifyBackup,
} from '@metad/kv-store/internal';
import type { UnconfirmedRestore } from '@metad/metad-api/client';
import { UNCONFIRMED_RESTORE } from '@metad/metad-api/internal';
import type { NodeId } from '@metad/raft-core';
import type { Logger } from 'pino';
import { type BackupInput, inputName, withBackupFile } from '../backup-streams/backup-input.ts';
import type { NodeConfig } from '../config/node-config.ts';
import { refuseExistingData } from '../node/membership/data-directory.ts';
import { droppedSettingsWarning, restoredVmSettings } from '../vm/restored-settings.ts';

// Creates the data directory of a new cluster from a backup, for `metad --restore` and `metadctl restore`.

export interface Restored {
  readonly backup: SnapshotManifest;
  /** The version of the new cluster. It is higher than any version of the old cluster. */
  readonly version: Version;
  readonly cluster: string;
  readonly warning: string | null;
}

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
      // Keep the records of past backups, so that the new cluster warns until it has its own backup at each
      // destination.
      const records = before.filter(
        ([name]) => name === BACKUP_SETTING || name.startsWith(BACKUP_PLACE_SETTING),
      );
      const keeps = keepsSessions || featureLevel >= KEPT_SESSIONS_LEVEL;
      if (!keeps) warning = droppedSettingsWarning(before);
      const kept = keeps ? [...restoredVmSettings(before), ...records] : [];
      const hold = { version, last_write: time > 0 ? new Date(time).toISOString() : null };
      return withRestoreHold(kept, before, trustsBackup ? null : hold);
    },
  });
  return { ...restored, cluster: identity.cluster, warning };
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

/**
 * Adds the hold to the settings of a restored cluster, or removes it if `backup` is null. If the backup is of a cluster
 * that was itself not confirmed, the earlier hold stays, because the grants are as old as that first backup.
 */
function withRestoreHold(
  kept: readonly Setting[],
  before: readonly Setting[],
  backup: UnconfirmedRestore | null,
): Setting[] {
  const others = kept.filter(([name]) => name !== HOLD_SETTING);
  if (backup === null) return others;
  return [...others, [HOLD_SETTING, new Map(before).get(HOLD_SETTING) ?? JSON.stringify(backup)]];
}
