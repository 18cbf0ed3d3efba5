import { readdirSync } from 'node:fs';
import { type BackupInput, QUARANTINE_FILE } from '@metad/cluster-api/internal';
import type { SnapshotManifest } from '@metad/kv-store';
import { shortTime } from '../../../operator-shared/src/text.ts';
import { type BackupTarget, isDirectory, isUrl } from '../backup-targets/backup-target.ts';
import { Bucket } from '../backup-targets/bucket.ts';
import { Folder } from '../backup-targets/folder.ts';
import { CommandError, usageError } from '../framework/command-error.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import { decrypterFor } from './age-encryption.ts';
import {
  isFuture,
  listBackups,
  newestOf,
  OCCASIONAL_NAME,
  parseBackupName,
  type StoredBackup,
} from './catalogue.ts';
import { lacksConfirmation } from './confirmation.ts';

// Resolves the arguments of `restore`, `verify` and `backups`. A source is such an argument, as the user typed it. It
// specifies either one backup, or a backup target: a folder or an S3 prefix to which `metadctl backup` writes. For
// `restore` and `verify`, a target stands for its newest backup. The result is a `BackupInput`, which says how to read
// one backup.

export interface BackupSourceFlags {
  /** `--identity`: the files with the private keys that decrypt backups, in the format of the encryption tool `age`. */
  readonly identity?: readonly string[];
  /** The id of a cluster, or a prefix of the id. */
  readonly cluster?: string;
  /** The cluster to take if it has the newest backup of a target, and `cluster` is not given. */
  readonly usualCluster?: string | undefined;
  /** Whether an unconfirmed newest backup is an error, and not a warning, if an older one may be confirmed. */
  readonly isForRestore?: boolean;
}

export interface FoundBackup extends BackupInput {
  /** Call it before the backup is used: only the manifest may show that the chosen backup is unconfirmed. */
  readonly onManifest?: ((manifest: SnapshotManifest) => void) | undefined;
}

/** A URL that ends like this refers to one S3 object. Any other URL refers to a prefix. */
export const OBJECT_URL = /^(.+:\/\/.+\/)([^/]+\.(?:backup|gz|age))$/;

export function targetAt(text: string, { interruption }: Pick<ProgramOptions, 'interruption'>): BackupTarget {
  return isUrl(text) ? new Bucket(text, interruption()) : new Folder(text);
}

/**
 * Whether a directory is a folder of backups, and not a node's data directory. With any database or quarantine file of
 * a node, it is a data directory, however damaged it is. Otherwise it is a folder of backups if it holds one, or if a
 * flag for backups is given.
 */
export function isBackupFolder(path: string, { identity, cluster }: BackupSourceFlags): boolean {
  try {
    const names = readdirSync(path);
    const isNodeFile = (name: string) => name === QUARANTINE_FILE || /^(?:log|state(?:-\d+)?)\.db/.test(name);
    if (names.some(isNodeFile)) return false;
    return (
      (identity ?? cluster) !== undefined ||
      names.some((name) => parseBackupName({ name, bytes: 0 }) !== null || OCCASIONAL_NAME.test(name))
    );
  } catch {
    return false;
  }
}

/** Reads the private keys, and returns a function that finds the backup which a source stands for. */
export async function backupFinder(
  sources: readonly string[],
  { identity = [], cluster, usualCluster, isForRestore = false }: BackupSourceFlags,
  options: ProgramOptions,
): Promise<(source: string) => Promise<FoundBackup>> {
  if ([...sources, ...identity].filter((path) => path === '-').length > 1) {
    throw usageError(
      identity.includes('-')
        ? 'standard input can provide either a backup or a key; pass - only once'
        : 'standard input can provide only one backup; pass - only once',
    );
  }
  const decrypt = identity.length === 0 ? undefined : await decrypterFor(identity);
  const common = { decrypt, interruption: options.interruption };
  return async (source) => {
    const [, parent, object] = (isUrl(source) && OBJECT_URL.exec(source)) || [];
    const isTarget = isUrl(source) ? object === undefined : isDirectory(source);
    if (!isTarget && cluster !== undefined)
      throw usageError(
        `--cluster selects among the backups in a folder or a bucket prefix, but ${source} is neither; omit --cluster`,
      );
    if (!isTarget && !isUrl(source)) return { ...common, path: source };
    const target = targetAt(parent ?? source, options);
    const all = object === undefined ? await listBackups(target) : [];
    const wanted =
      cluster ?? (newestOf(all, Date.now())?.cluster === usualCluster ? usualCluster : undefined);
    const others = all.length === 0 && !isUrl(source) && cluster === undefined ? readdirSync(source) : [];
    const named = object ?? others.sort().findLast((one) => OCCASIONAL_NAME.test(one));
    const { name, onManifest } =
      named === undefined ? chooseNewest(all, target, { cluster: wanted, isForRestore }) : { name: named };
    // With `--identity`, a backup that metadctl has chosen must be encrypted. Anybody who can write to the target could
    // plant an unencrypted one, even without the public key.
    const mustBeEncrypted = isTarget && decrypt !== undefined;
    return {
      ...common,
      mustBeEncrypted,
      onManifest,
      path: target.location + name,
      open: target.read?.bind(target, name),
    };
  };
}

export function ofCluster(backups: readonly StoredBackup[], idPrefix = ''): StoredBackup[] {
  return backups.filter(({ cluster }) => cluster.startsWith(idPrefix.toLowerCase()));
}

const MAX_LISTED_CLUSTERS = 10;

function chooseNewest(
  all: readonly StoredBackup[],
  { location }: BackupTarget,
  { cluster, isForRestore }: { readonly cluster: string | undefined; readonly isForRestore: boolean },
): Pick<FoundBackup, 'onManifest'> & { readonly name: string } {
  const now = Date.now();
  const backups = ofCluster(all, cluster);
  if (all.length === 0)
    throw new CommandError(
      `${location} has no backups with a file name generated by metadctl backup; to use a backup with another name, specify its full path`,
    );
  if (backups.length === 0)
    throw new CommandError(
      `${location} has no backups of the cluster ${cluster}, only of ${listClusters(all)}`,
    );
  if (new Set(backups.map((backup) => backup.cluster)).size > 1)
    throw new CommandError(
      `${location} has backups of several clusters; choose one with --cluster: ${listClusters(backups)}`,
    );
  const newest = newestOf(backups, now);
  const future = backups.findLast((backup) => isFuture(backup, now));
  const advice =
    'check the clock of this machine, and who can write to that location. To use this backup anyway, specify its full path';
  const fault = `${location}${future?.name} is dated in the future, so it is not chosen; ${advice}`;
  if (newest === undefined) throw new CommandError(fault);
  if (future !== undefined) process.stderr.write(`metadctl: warning: ${fault}\n`);
  const unmarked = backups.filter((backup) => backup !== newest && !backup.isUnconfirmed);
  const other = newestOf(unmarked, now);
  if (other === undefined) return newest;
  const report = (older: string) => {
    const text = `the newest backup is unconfirmed, so it may contain undetected damage from its source node: ${location}${newest.name}. ${older}: ${location}${other.name}`;
    if (isForRestore)
      throw new CommandError(`${text}. Nothing was restored; specify the backup that you want`);
    process.stderr.write(`metadctl: warning: ${text}\n`);
  };
  if (newest.isUnconfirmed) report('The last confirmed backup is older, so it may be missing writes');
  // The newest backup may be unconfirmed although it has no `.unconfirmed` marker file. Then the same may hold for
  // `other`, so this message does not call it confirmed.
  const onManifest = (manifest: SnapshotManifest) => {
    if (!newest.isUnconfirmed && lacksConfirmation(manifest))
      report('metadctl verify shows whether this older backup is confirmed');
  };
  return { name: newest.name, onManifest };
}

/** Lists the clusters for a message, starting with the cluster that has the latest backup. */
function listClusters(backups: readonly StoredBackup[]): string {
  const clusters = [...Map.groupBy(backups.toReversed(), ({ cluster }) => cluster)];
  const shown = clusters
    .slice(0, MAX_LISTED_CLUSTERS)
    .map(([id, [last]]) => `${id} (last ${shortTime(new Date(last?.time ?? 0).toISOString())})`);
  return [...shown, ...(clusters.length > shown.length ? ['and more'] : [])].join(', ');
}
