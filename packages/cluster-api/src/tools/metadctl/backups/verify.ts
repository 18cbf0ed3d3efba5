import { type SnapshotManifest, StoreError, verifyBackup, verifyDataDirectory } from '@metad/kv-store';
import type { InitialState } from '@metad/raft-core';
import { inputName, withBackupFile } from '../../../common/backup-streams/backup-input.ts';
import { QuarantineError, refuseQuarantined } from '../../../server/for-tools.ts';
import { formatBytes } from '../../shared/text.ts';
import { isDirectory } from '../backup-targets/backup-target.ts';
import { CommandError } from '../framework/command-error.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import { formatDocument, type OutputForm } from '../framework/output.ts';
import {
  type BackupDescription,
  contentRows,
  describeContent,
  formatLogId,
  formatMembers,
  membersOf,
  readContent,
  table,
} from './describe-content.ts';
import { type BackupSourceFlags, backupFinder, isBackupFolder } from './find-backup.ts';

export interface VerifyFlags extends BackupSourceFlags {
  readonly output?: OutputForm;
}

/**
 * Reads backups or one data directory completely, and prints what they contain. Several backups must be of the same cluster
 * at the same log index: then all nodes must have the same data. Throws an error for damaged or different data.
 */
export async function verify(
  paths: readonly string[],
  { output = 'table', ...flags }: VerifyFlags,
  options: ProgramOptions,
): Promise<void> {
  // People see each result at once. A script gets one document, and none after a failure.
  const print = output === 'table' ? options.print : () => undefined;
  const findBackup = await backupFinder(paths, flags, options);
  const backups: VerifiedBackup[] = [];
  const items: { readonly location: string; readonly type: string }[] = [];
  for (const path of paths) {
    if (!isDirectory(path) || isBackupFolder(path, flags)) {
      const input = await findBackup(path);
      const backup = await withBackupFile(input, (file) => verifyFile(file, inputName(input.path), print));
      backups.push(backup);
      items.push({ location: input.path, type: 'backup', ...backup.fields });
    } else if (paths.length === 1) items.push(verifyDirectory(path, print));
    else
      throw new CommandError(`${path} is a directory; verify it alone, because only backups can be compared`);
  }
  const [first, ...others] = backups;
  if (first !== undefined && others.length > 0) {
    for (const other of others) expectEqual(first, other);
    print(`all ${backups.length} backups have the same data`);
  }
  const value = () => items.map(({ location }) => location).join('\n');
  if (output !== 'table') options.print(formatDocument(items, output, { table: value, value }));
}

interface VerifiedBackup extends Pick<BackupDescription, 'fields'> {
  readonly name: string;
  readonly manifest: SnapshotManifest;
}

function verifyFile(file: string, name: string, print: (text: string) => void): VerifiedBackup {
  const manifest = verifyBackup(file);
  const { lines, fields } = describeContent(file, manifest);
  print(`${name} is intact: a backup of ${formatBytes(manifest.bytes)}`);
  print(lines);
  return { name, manifest, fields };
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
  if (one.fields.content !== other.fields.content) throw difference(one, other, 'their content');
}

function difference(one: VerifiedBackup, other: VerifiedBackup, where: string): CommandError {
  return new CommandError(
    `${one.name} and ${other.name} differ in ${where}, although both are at ${formatLogId(one.manifest.meta.last)}; ` +
      'compare them with the backup of a third node, and rebuild the node that is wrong',
  );
}

function verifyDirectory(path: string, print: (text: string) => void) {
  const { identity, initial, version, featureLevel, digest, snapshot, stateFile } = readDirectory(path);
  const membership = initial.memberships.at(-1)?.membership;
  const content = readContent(stateFile);
  print(`${path} is intact: the data directory of ${identity ? `node ${identity.node}` : 'no node yet'}`);
  print(
    table([
      ['version', String(version)],
      ...contentRows(content),
      ['applied', formatLogId(initial.applied)],
      ['log', formatLog(initial)],
      ['snapshot', snapshot === null ? 'none' : formatLogId(snapshot)],
      ['cluster', identity?.cluster ?? 'none yet'],
      ['members', membership ? formatMembers(membership) : 'none'],
      ['level', String(featureLevel)],
      ['digest', digest],
    ]),
  );
  return {
    location: path,
    type: 'data_directory',
    node: identity?.node ?? null,
    version,
    ...content,
    log_id: initial.applied,
    cluster: identity?.cluster ?? null,
    members: membership ? membersOf(membership) : [],
    feature_level: featureLevel,
    digest,
  };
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
