import { createReadStream, renameSync, statSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { type SnapshotManifest, verifyBackup } from '@metad/kv-store';
import type { ManagedCluster } from '@metad/metad-api/client';
import { reasonOf } from '../../base/process/reason.ts';
import { isStream, openOutput, writerOf } from '../../node/backup-streams/descriptors.ts';
import { withTemporaryCopy } from '../../node/backup-streams/temporary-copy.ts';
import { formatBytes } from '../../operator/text.ts';
import { CommandError, EXIT } from '../command/command-error.ts';
import { backupLines } from '../command/describe.ts';

export interface BackUpOptions {
  /** A file or a pipe. `-` is standard output. */
  readonly file: string;
  /** Whether to replace an existing file. */
  readonly replaces: boolean;
  /** Whether to save the state of this node without asking the other nodes. */
  readonly local: boolean;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
  /** The last word of the summary for a file. The default is `verified`. */
  readonly verdict?: string;
}

type BackupSource = Pick<ManagedCluster, 'backup'>;

/** Downloads a backup and verifies it. If that fails, a file is unchanged and a pipe gets no data. */
export async function backUp(cluster: BackupSource, options: BackUpOptions): Promise<void> {
  const isPiped = await inFile(options.file, () => isStream(options.file));
  await (isPiped ? backUpToStream : backUpToFile)(cluster, options);
}

async function backUpToFile(
  cluster: BackupSource,
  { file, replaces, local, signal, print, verdict }: BackUpOptions,
): Promise<void> {
  const found = statSync(file, { throwIfNoEntry: false });
  if (found && !found.isFile())
    throw new CommandError(`${file} is neither a file nor a pipe; choose another name`);
  if (found && !replaces) {
    throw new CommandError(`${file} exists; choose another name, or use --force to replace it`);
  }
  const started = performance.now();
  const manifest = await store(await cluster.backup({ local, signal }), file);
  print(summary(file, manifest, started, verdict));
  print(backupLines(file, manifest));
}

/** The temporary copy can be verified, and a slow reader does not hold up the node. */
async function backUpToStream(cluster: BackupSource, { file, local, signal }: BackUpOptions): Promise<void> {
  const name = file === '-' ? 'standard output' : file;
  // Opened first, so that the reader of a FIFO sees its end if the download fails.
  const fd = await inFile(name, () => openOutput(file, signal));
  if (isatty(fd)) {
    const advice = 'redirect it, as in metadctl backup - | gzip > metad.backup.gz';
    throw new CommandError(`${name} is a terminal, and a backup is binary; ${advice}`, EXIT.usage);
  }
  const output = await inFile(name, () => writerOf(fd));
  const started = performance.now();
  try {
    await withTemporaryCopy({ name: 'the downloaded backup' }, async (part) => {
      const body = await cluster.backup({ local, signal });
      await download(body, { part, handle: await inFile(part, () => create(part)) });
      const manifest = verifyBackup(part);
      await inFile(name, () => pipeline(createReadStream(part), output, { signal }));
      // Standard output may carry the backup, also through a process substitution.
      process.stderr.write(`${summary(name, manifest, started)}\n${backupLines(part, manifest)}\n`);
    });
  } finally {
    output.destroy();
  }
}

function summary(name: string, { bytes }: SnapshotManifest, startedMs: number, verdict = 'verified'): string {
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  return `wrote ${name}: ${formatBytes(bytes)} in ${seconds} s, ${verdict}`;
}

async function store(body: Readable, file: string): Promise<SnapshotManifest> {
  const part = `${file}.part`;
  const handle = await inFile(part, () => create(part));
  try {
    await download(body, { part, handle });
    const manifest = verifyBackup(part);
    await inFile(file, async () => {
      renameSync(part, file);
      await sync(dirname(file));
    });
    return manifest;
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  }
}

/**
 * Creates a file that only this user can read. Removes an existing one first: it may belong to an earlier attempt, or be a
 * link to a file of another user.
 */
async function create(part: string): Promise<FileHandle> {
  await rm(part, { force: true });
  return open(part, 'wx', 0o600);
}

async function download(
  body: Readable,
  { part, handle }: { readonly part: string; readonly handle: FileHandle },
): Promise<void> {
  try {
    const chunks = body[Symbol.asyncIterator]();
    for (;;) {
      const next = await chunks.next().catch((error: unknown) => {
        throw new CommandError(`the node sent an incomplete backup: ${reasonOf(error)}`);
      });
      if (next.done) break;
      await inFile(part, () => handle.writeFile(next.value));
    }
    await inFile(part, () => handle.sync());
  } finally {
    body.destroy();
    await handle.close();
  }
}

async function sync(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Turns an error of the file system into a CommandError. */
async function inFile<T>(file: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    throw new CommandError(`cannot write ${file}: ${reasonOf(error)}`);
  }
}
