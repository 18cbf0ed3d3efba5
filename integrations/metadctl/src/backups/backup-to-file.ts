import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { isStream, openOutput, withTemporaryCopy, writerOf } from '@metad/cluster-api/internal';
import { renameDurably } from '@metad/kv-store/internal';
import { withFileErrors } from '../backup-targets/backup-target.ts';
import { CommandError, usageError } from '../framework/command-error.ts';
import { formatDocument, type OutputForm } from '../framework/output.ts';
import type { Encrypt } from './age-encryption.ts';
import { describeChecks, warningAbout } from './confirmation.ts';
import { describeContent } from './describe-content.ts';
import { download, packed, summary, type VerifiedCopy, withVerifiedCopy, writeAnew } from './download.ts';
import { type BackupSource, type TakeOptions, takeBackup } from './take-backup.ts';

export interface BackUpOptions extends TakeOptions {
  /** A file or a pipe. `-` is standard output. */
  readonly file: string;
  readonly replaces: boolean;
  /** If set, the backup is compressed and encrypted. */
  readonly encrypt?: Encrypt | undefined;
  readonly output?: OutputForm;
  readonly print: (text: string) => void;
}

/**
 * Downloads a backup to one file or a pipe, and verifies it. If that fails, a file is unchanged and a pipe gets no
 * data.
 */
export async function backUp(cluster: BackupSource, options: BackUpOptions): Promise<void> {
  const isPiped = await withFileErrors(options.file, () => isStream(options.file));
  await (isPiped ? backUpToStream : backUpToFile)(cluster, options);
}

type Taken = Omit<VerifiedCopy, 'content'>;

interface Written extends Taken {
  readonly bytes: number;
  readonly startedMs: number;
  readonly isLocal: boolean;
}

/** Warns of an unconfirmed backup, and formats the result in the form of `--output`. `name` is what people call the file. */
function report(name: string, written: Written, options: BackUpOptions): string {
  const { bytes, startedMs, isLocal, lines, fields, manifest } = written;
  const { file, encrypt, warn, output = 'table' } = options;
  const verdict = describeChecks(manifest);
  const warning = warningAbout(manifest);
  if (warning !== null) warn?.(warning);
  const document = {
    location: file,
    bytes,
    encrypted: encrypt !== undefined,
    local: isLocal,
    confirmed_by: manifest.confirmedBy,
    ...fields,
  };
  return formatDocument(document, output, {
    table: () =>
      `${summary(name, { bytes, startedMs, verdict: encrypt ? `${verdict}, encrypted` : verdict })}\n${lines}`,
    value: () => file,
  });
}

/** Each job writes into a temporary directory of its own beside the file, so jobs that run at once share nothing. */
async function backUpToFile(cluster: BackupSource, options: BackUpOptions): Promise<void> {
  const { file, encrypt, print } = options;
  refuseExisting(options);
  const startedMs = performance.now();
  await withTemporaryCopy({ name: 'the downloaded backup', parent: dirname(file) }, async (part) => {
    const takeEncrypted = async (copy: VerifiedCopy): Promise<Taken> => {
      await writeAnew(part, packed(copy, options));
      return copy;
    };
    const takePlain = async (body: Readable): Promise<Taken> => {
      const manifest = await download(body, part);
      return { ...describeContent(part, manifest), manifest };
    };
    const taken = await takeBackup(cluster, options, async (body, isLocal) => ({
      ...(await (encrypt ? withVerifiedCopy(body, takeEncrypted) : takePlain(body))),
      isLocal,
    }));
    const { size: bytes } = statSync(part);
    await withFileErrors(file, () => {
      // Another job may have finished meanwhile.
      refuseExisting(options);
      renameDurably(part, file);
    });
    print(report(file, { ...taken, bytes, startedMs }, options));
  });
}

function refuseExisting({ file, replaces }: BackUpOptions): void {
  const found = statSync(file, { throwIfNoEntry: false });
  if (found && !found.isFile())
    throw new CommandError(`${file} is neither a file nor a pipe; choose another name`);
  if (found && !replaces) {
    throw new CommandError(`${file} exists; choose another name, or use --force to replace it`);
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
    throw usageError(`${name} is a terminal, and a backup is binary; ${advice}`);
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
  const send = async (copy: VerifiedCopy, isLocal: boolean): Promise<void> => {
    await withFileErrors(name, () => pipeline(counted(copy), output, { signal }));
    // Standard output may carry the backup, also through a process substitution.
    process.stderr.write(`${report(name, { ...copy, bytes, startedMs, isLocal }, options)}\n`);
  };
  try {
    await takeBackup(cluster, options, (body, isLocal) =>
      withVerifiedCopy(body, (copy) => send(copy, isLocal)),
    );
  } finally {
    output.destroy();
  }
}
