import { lstatSync, renameSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { isStream, openOutput, writerOf } from '../../../common/backup-streams/descriptors.ts';
import { syncFolder, withFileErrors } from '../backup-targets/backup-target.ts';
import { CommandError, EXIT } from '../framework/command-error.ts';
import type { Encrypt } from './age-encryption.ts';
import { backupLines } from './describe-content.ts';
import { download, packed, summary, type VerifiedCopy, withVerifiedCopy, writeAnew } from './download.ts';
import { type BackupSource, type TakeOptions, takeBackup } from './take-backup.ts';

export interface BackUpOptions extends TakeOptions {
  /** A file or a pipe. `-` is standard output. */
  readonly file: string;
  /** Whether to replace an existing file. */
  readonly replaces: boolean;
  /** If set, the backup is compressed and encrypted. */
  readonly encrypt?: Encrypt | undefined;
  readonly print: (text: string) => void;
  /** The last word of the summary for a plain file. The default is `verified`. */
  readonly verdict?: string;
}

/**
 * Downloads a backup to one file or a pipe, and verifies it. If that fails, a file is unchanged and a pipe gets no
 * data.
 */
export async function backUp(cluster: BackupSource, options: BackUpOptions): Promise<void> {
  const isPiped = await withFileErrors(options.file, () => isStream(options.file));
  await (isPiped ? backUpToStream : backUpToFile)(cluster, options);
}

const ENCRYPTED = 'verified, encrypted';

async function backUpToFile(cluster: BackupSource, options: BackUpOptions): Promise<void> {
  const { file, replaces, encrypt, print, verdict = 'verified' } = options;
  const found = statSync(file, { throwIfNoEntry: false });
  if (found && !found.isFile())
    throw new CommandError(`${file} is neither a file nor a pipe; choose another name`);
  if (found && !replaces) {
    throw new CommandError(`${file} exists; choose another name, or use --force to replace it`);
  }
  const startedMs = performance.now();
  const part = `${file}.part`;
  const takeEncrypted = async (copy: VerifiedCopy): Promise<string> => {
    await writeAnew(part, packed(copy, options));
    return copy.lines;
  };
  try {
    const lines = await takeBackup(cluster, options, async (body) =>
      encrypt ? withVerifiedCopy(body, takeEncrypted) : backupLines(part, await download(body, part)),
    );
    const { size: bytes } = statSync(part);
    await withFileErrors(file, async () => {
      renameSync(part, file);
      await syncFolder(dirname(file));
    });
    print(summary(file, { bytes, startedMs, verdict: encrypt ? ENCRYPTED : verdict }));
    print(lines);
  } catch (error) {
    if (lstatSync(part, { throwIfNoEntry: false })?.isFile()) await rm(part, { force: true });
    throw error;
  }
}

/** Goes through a temporary copy, so that the backup is verified first, and a slow reader does not hold up the node. */
async function backUpToStream(cluster: BackupSource, options: BackUpOptions): Promise<void> {
  const { file, encrypt, signal } = options;
  const name = file === '-' ? 'standard output' : file;
  // Opened first, so that the reader of a FIFO sees its end if the download fails.
  const fd = await withFileErrors(name, () => openOutput(file, signal));
  if (isatty(fd)) {
    const advice = 'redirect it, as in metadctl backup - | gzip > metad.backup.gz';
    throw new CommandError(`${name} is a terminal, and a backup is binary; ${advice}`, EXIT.usage);
  }
  const output = await withFileErrors(name, () => writerOf(fd));
  const startedMs = performance.now();
  let bytes = 0;
  async function* counted(copy: VerifiedCopy): AsyncIterable<Uint8Array> {
    for await (const chunk of encrypt ? packed(copy, options) : copy.content) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  const send = async (copy: VerifiedCopy): Promise<void> => {
    await withFileErrors(name, () => pipeline(counted(copy), output, { signal }));
    const done = summary(name, { bytes, startedMs, verdict: encrypt ? ENCRYPTED : 'verified' });
    // Standard output may carry the backup, also through a process substitution.
    process.stderr.write(`${done}\n${copy.lines}\n`);
  };
  try {
    await takeBackup(cluster, options, (body) => withVerifiedCopy(body, send));
  } finally {
    output.destroy();
  }
}
