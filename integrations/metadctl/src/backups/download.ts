import { open, rm } from 'node:fs/promises';
import { addAbortSignal, pipeline, type Readable } from 'node:stream';
import { createGzip } from 'node:zlib';
import { reasonOf, withTemporaryCopy } from '@metad/cluster-api/internal';
import type { SnapshotManifest } from '@metad/kv-store';
import { verifyBackup } from '@metad/kv-store/internal';
import { formatBytes } from '../../../operator-shared/src/text.ts';
import { withFileErrors, writePrivately } from '../backup-targets/backup-target.ts';
import { CommandError } from '../framework/command-error.ts';
import type { Encrypt } from './age-encryption.ts';
import { type BackupDescription, describeContent } from './describe-content.ts';

/** Writes a backup from a node to a new file, and verifies it. */
export async function download(body: Readable, file: string): Promise<SnapshotManifest> {
  // Prevents an unhandled error event. The iteration below reports the error, but it starts only when the file is open.
  body.on('error', () => undefined);
  async function* chunks(): AsyncIterable<Buffer> {
    try {
      yield* body;
    } catch (error) {
      throw new CommandError(`the node sent an incomplete backup: ${reasonOf(error)}`);
    }
  }
  try {
    await writeAnew(file, chunks());
  } finally {
    body.destroy();
  }
  return verifyBackup(file);
}

/** Writes a private file, in place of one that an earlier attempt has left. */
export function writeAnew(file: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  return withFileErrors(file, async () => {
    await rm(file, { force: true });
    await writePrivately(file, content);
  });
}

export interface VerifiedCopy extends BackupDescription {
  readonly manifest: SnapshotManifest;
  /** Can be read once. */
  readonly content: Readable;
}

const CHUNK_BYTES = 256 * 1024;

/**
 * Downloads a backup into `TMPDIR`, verifies it, and passes it to `use`. Only SQLite's verification needs a file with a
 * name. So the file is unlinked before `use` runs, and from then on neither SIGKILL nor a power cut can leave it
 * behind.
 */
export async function withVerifiedCopy<T>(
  body: Readable,
  use: (copy: VerifiedCopy) => Promise<T>,
): Promise<T> {
  let content: Readable | undefined;
  try {
    const copy = await withTemporaryCopy({ name: 'the downloaded backup' }, async (file) => {
      const manifest = await download(body, file);
      const description = describeContent(file, manifest);
      content = (await open(file)).createReadStream({ highWaterMark: CHUNK_BYTES });
      return { ...description, manifest, content };
    });
    return await use(copy);
  } finally {
    body.destroy();
    content?.destroy();
  }
}

/** Yields a copy compressed with gzip, and then encrypted if `encrypt` is given. */
export async function* packed(
  { content }: VerifiedCopy,
  { encrypt, signal }: { readonly encrypt?: Encrypt | undefined; readonly signal: AbortSignal },
): AsyncIterable<Uint8Array> {
  const plain = addAbortSignal(signal, content);
  // Each error also destroys the last stream, so the iteration throws it.
  const compressed = pipeline(plain, createGzip({ chunkSize: CHUNK_BYTES }), () => undefined);
  try {
    yield* encrypt?.(compressed) ?? compressed;
  } finally {
    compressed.destroy();
  }
}

/** Formats the line that reports a written backup. `verdict` is its end, such as `verified, encrypted`. */
export function summary(
  name: string,
  {
    bytes,
    startedMs,
    verdict,
  }: { readonly bytes: number; readonly startedMs: number; readonly verdict: string },
): string {
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  return `wrote ${name}: ${formatBytes(bytes)} in ${seconds} s, ${verdict}`;
}
