import { closeSync, openSync, readSync } from 'node:fs';
import { inputName, QuarantineError, refuseQuarantined, withBackupFile } from '@metad/cluster-api/internal';
import { StoreError } from '@metad/kv-store';
import { hashState, verifyBackup, verifyDataDirectory } from '@metad/kv-store/internal';
import type { InitialState } from '@metad/raft-core';
import { formatBytes } from '../../../operator-shared/src/text.ts';
import { isDirectory } from '../backup-targets/backup-target.ts';
import { CommandError } from '../framework/command-error.ts';
import type { ProgramOptions } from '../framework/manage-command.ts';
import { formatDocument, type OutputForm } from '../framework/output.ts';
import { type ComparedFile, compareFiles } from './compare-backups.ts';
import {
  contentRows,
  describeContent,
  formatLogId,
  formatMembers,
  membersOf,
  readContent,
  table,
} from './describe-content.ts';
import { type BackupSourceFlags, backupFinder, type FoundBackup, isBackupFolder } from './find-backup.ts';

export interface VerifyFlags extends BackupSourceFlags {
  readonly output?: OutputForm;
}

type Print = (text: string) => void;

/** An element of the output for scripts. */
interface Item extends Readonly<Record<string, unknown>> {
  readonly location: string;
}

/**
 * Reads backups or one data directory completely, and prints what they contain. Compares the first backup with each
 * other one. Throws an error for damaged or different data.
 */
export async function verify(
  paths: readonly string[],
  { output = 'table', ...flags }: VerifyFlags,
  options: ProgramOptions,
): Promise<void> {
  // People see each result at once. A script gets one document, and none after a failure.
  const print = output === 'table' ? options.print : () => undefined;
  const findBackup = await backupFinder(paths, flags, options);
  const [firstPath = '', ...otherPaths] = paths;
  const directory = paths.find((path) => isDirectory(path) && !isBackupFolder(path, flags));
  if (directory !== undefined && otherPaths.length > 0)
    throw new CommandError(
      `${directory} is a directory; verify it alone, because only backups can be compared`,
    );
  const items: Item[] = [];
  const failures: string[] = [];
  const withVerified = async (path: string, use: (file: ComparedFile) => unknown): Promise<void> => {
    const input = await findBackup(path);
    await withBackupFile(input, (file) => {
      const name = inputName(input.path);
      const isState = isStateFile(file);
      // Success would pass it off as something that `restore` takes.
      if (isState && otherPaths.length === 0)
        throw new CommandError(
          `${name} is a node's state file, not a backup; also specify a backup to compare it with, or convert it to a backup with metadctl backup --from-state`,
        );
      const fields = isState ? checkStateFile(file, name, print, failures) : verifyFile(file, input, print);
      items.push({ location: input.path, ...fields });
      return use({ file, name, cluster: fields.cluster });
    });
  };
  const compareWithOthers = async (first: ComparedFile): Promise<void> => {
    for (const path of otherPaths) {
      await withVerified(path, (other) => {
        const { isSame, text } = compareFiles(first, other);
        if (text !== null && isSame) print(text);
        else if (text !== null) failures.push(text);
      });
    }
  };
  if (directory === undefined) await withVerified(firstPath, compareWithOthers);
  else items.push(verifyDirectory(directory, print));
  if (failures.length > 0) throw new CommandError(failures.join('\n'));
  if (otherPaths.length > 0) print(`all ${paths.length} backups have the same data`);
  const value = () => items.map(({ location }) => location).join('\n');
  if (output !== 'table') options.print(formatDocument(items, output, { table: value, value }));
}

function verifyFile(file: string, { path, onManifest }: FoundBackup, print: Print) {
  const manifest = verifyBackup(file);
  onManifest?.(manifest);
  const { cluster, confirmedBy } = manifest;
  const { lines, fields } = describeContent(file, manifest);
  print(`${inputName(path)} is intact: a backup of ${formatBytes(manifest.bytes)}`);
  print(lines);
  print(`The file is intact, and SQLite's checks passed. ${describeConfirmation(confirmedBy)}`);
  return { type: 'backup', ...fields, cluster, confirmed_by: confirmedBy };
}

function describeConfirmation(voters: readonly number[]): string {
  if (voters.length > 1)
    return `Its data was confirmed by nodes ${voters.slice(0, -1).join(', ')} and ${voters.at(-1)}.`;
  return voters.length === 1
    ? `Its data is from a single voter, node ${voters[0]}: if that node had an incorrect value, the backup has it too.`
    : 'Its data is unconfirmed: if the source node had an incorrect value, the backup has it too.';
}

/** A node keeps its state in SQLite's WAL mode, which the header shows. No backup has that mode. */
function isStateFile(file: string): boolean {
  const header = Buffer.alloc(20);
  try {
    const handle = openSync(file, 'r');
    try {
      readSync(handle, header);
    } finally {
      closeSync(handle);
    }
  } catch {
    // The verification says why the file can't be read.
    return false;
  }
  return header.toString('latin1').startsWith('SQLite format 3') && header[19] === 2;
}

/** Checks a file such as a repair's `damaged-state.db`. A corrupt one is still compared, as far as that is possible. */
function checkStateFile(file: string, name: string, print: Print, failures: string[]) {
  const result = hashState(file);
  if (result.type === 'damaged') failures.push(`${name} is damaged: ${result.reason}`);
  else print(`${name} is a state file. No damage was found in its pages and rows.`);
  return { type: 'state_file', cluster: null };
}

function verifyDirectory(path: string, print: Print) {
  const { identity, initial, version, featureLevel, digest, snapshot, stateFile } = readDirectory(path);
  const membership = initial.memberships.at(-1)?.membership;
  const content = readContent(stateFile);
  print(
    `${path} is intact: the data directory of ${identity ? `node ${identity.node}` : 'a node that has no ID yet'}`,
  );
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
  print(
    "SQLite's checks passed, and all checksums match. They cannot detect a value that was wrong before it got its checksum; " +
      'metadctl check data compares the running nodes.',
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
