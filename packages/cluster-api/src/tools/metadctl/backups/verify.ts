import { type SnapshotManifest, StoreError, verifyBackup, verifyDataDirectory } from '@metad/kv-store';
import type { InitialState } from '@metad/raft-core';
import { inputName, withBackupFile } from '../../../common/backup-streams/backup-input.ts';
import { QuarantineError, refuseQuarantined } from '../../../server/for-tools.ts';
import { formatBytes } from '../../shared/text.ts';
import { isDirectory } from '../backup-targets/backup-target.ts';
import { CommandError } from '../framework/command-error.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import {
  backupLines,
  contentDigest,
  contentRows,
  formatLogId,
  formatMembers,
  table,
} from './describe-content.ts';
import { type BackupSourceFlags, backupFinder, isBackupFolder } from './find-backup.ts';

/**
 * Reads backups or one data directory completely, and prints what they contain. Several backups must be of the same cluster
 * at the same log index: then all nodes must have the same data. Throws an error for damaged or different data.
 */
export async function verify(
  paths: readonly string[],
  flags: BackupSourceFlags,
  options: ProgramOptions,
): Promise<void> {
  const { print } = options;
  const findBackup = await backupFinder(paths, flags, options);
  const backups: VerifiedBackup[] = [];
  for (const path of paths) {
    if (!isDirectory(path) || isBackupFolder(path, flags)) {
      const input = await findBackup(path);
      const report = { name: inputName(input.path), isCompared: paths.length > 1, print };
      backups.push(await withBackupFile(input, (file) => verifyFile(file, report)));
    } else if (paths.length === 1) verifyDirectory(path, print);
    else
      throw new CommandError(`${path} is a directory; verify it alone, because only backups can be compared`);
  }
  const [first, ...others] = backups;
  if (first === undefined || others.length === 0) return;
  for (const other of others) expectEqual(first, other);
  print(`all ${backups.length} backups have the same data`);
}

interface VerifiedBackup {
  readonly name: string;
  readonly manifest: SnapshotManifest;
  /** See `contentDigest`. Null: there is no other backup to compare with. */
  readonly content: string | null;
}

interface FileReport extends Pick<ProgramOptions, 'print'> {
  readonly name: string;
  readonly isCompared: boolean;
}

function verifyFile(file: string, { name, isCompared, print }: FileReport): VerifiedBackup {
  const manifest = verifyBackup(file);
  print(`${name} is intact: a backup of ${formatBytes(manifest.bytes)}`);
  print(backupLines(file, manifest));
  return { name, manifest, content: isCompared ? contentDigest(file) : null };
}

function expectEqual(one: VerifiedBackup, other: VerifiedBackup): void {
  const position = ({ manifest }: VerifiedBackup) =>
    `${formatLogId(manifest.meta.last)} of cluster ${manifest.cluster ?? 'unknown'}`;
  if (position(one) !== position(other)) {
    throw new CommandError(
      `cannot compare ${one.name} at ${position(one)} with ${other.name} at ${position(other)}; ` +
        'take both backups again while no client writes',
    );
  }
  if (one.manifest.digest !== other.manifest.digest) throw difference(one, other, 'their digests');
  if (one.content !== other.content) throw difference(one, other, 'their content');
}

function difference(one: VerifiedBackup, other: VerifiedBackup, where: string): CommandError {
  return new CommandError(
    `${one.name} and ${other.name} differ in ${where}, although both are at ${formatLogId(one.manifest.meta.last)}; ` +
      'compare them with the backup of a third node, and rebuild the node that is wrong',
  );
}

function verifyDirectory(path: string, print: (text: string) => void): void {
  const { identity, initial, version, featureLevel, digest, snapshot, stateFile } = readDirectory(path);
  const membership = initial.memberships.at(-1)?.membership;
  print(`${path} is intact: the data directory of ${identity ? `node ${identity.node}` : 'no node yet'}`);
  print(
    table([
      ['version', String(version)],
      ...contentRows(stateFile),
      ['applied', formatLogId(initial.applied)],
      ['log', formatLog(initial)],
      ['snapshot', snapshot === null ? 'none' : formatLogId(snapshot)],
      ['cluster', identity?.cluster ?? 'none yet'],
      ['members', membership ? formatMembers(membership) : 'none'],
      ['level', String(featureLevel)],
      ['digest', digest],
    ]),
  );
}

function formatLog({ compacted, lastLog }: InitialState): string {
  if (lastLog.index === compacted.index) return `no entries after index ${compacted.index}`;
  return `entries ${compacted.index + 1} to ${lastLog.index}`;
}

function readDirectory(path: string): ReturnType<typeof verifyDataDirectory> {
  try {
    // The files of a quarantined node may be intact, but their data differs from that of the other nodes.
    refuseQuarantined(path);
    return verifyDataDirectory(path);
  } catch (error) {
    if (error instanceof QuarantineError) throw new CommandError(error.message);
    if (!(error instanceof StoreError) || error.code !== 'locked') throw error;
    throw new CommandError(
      `${path} is in use by a running node; stop the node, or verify a backup of it instead`,
    );
  }
}
