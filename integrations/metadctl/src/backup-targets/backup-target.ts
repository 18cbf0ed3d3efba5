import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { reasonOf, unlessFailed } from '@metad/cluster-api/internal';
import { StoreError } from '@metad/kv-store';
import { MAX_PLACE_NAME_LENGTH } from '@metad/metad-api/internal';
import { printable } from '../../../operator-shared/src/text.ts';
import { CommandError } from '../framework/command-error.ts';

export interface TargetFile {
  readonly name: string;
  readonly bytes: number;
}

/**
 * A store for off-site backups: a folder (`Folder`), or a prefix in an S3 bucket (`Bucket`). Subfolders don't belong to
 * it. The methods reject with a CommandError or a StoreError.
 *
 * Only metadctl talks to a backup target. So no node holds the key of a bucket, and a slow bucket delays no node.
 */
export interface BackupTarget {
  /** An absolute path or a URL. It ends in `/`. */
  readonly location: string;
  /** A listing may lag behind `store`. These are the pauses before it is read again. */
  readonly listingPausesMs: readonly number[];
  /** What to check if a stored file is not in the listing. */
  readonly missingAdvice: string;
  /**
   * Returns the name under which the cluster records the backups here. It is the same on all machines that store to the
   * same files, and holds no secret. `recorded` are the names that the cluster has.
   */
  placeName(recorded: readonly string[]): Promise<string>;
  list(namePrefix: string): Promise<TargetFile[]>;
  /**
   * Stores a file, and resolves to its size. The file appears completely and durably, or not at all. So several
   * metadctl processes can back up to one target without a lock, as they do when a timer runs one on each voter's
   * machine.
   */
  store(name: string, content: AsyncIterable<Uint8Array>, warn: (text: string) => void): Promise<number>;
  /** A missing file is not an error. A bucket with versioning only hides the file, and keeps its content. */
  remove(name: string): Promise<'removed' | 'hidden'>;
  /** Opens a stored file. A folder has no such method, because its files are read by their paths. */
  read?(name: string): Promise<Readable>;
}

/**
 * Converts any text without leading or trailing whitespace into a valid name for a backup location. A long name ends in
 * a hash of the text.
 */
export function toPlaceName(text: string): string {
  const name = printable(text);
  if (name.length <= MAX_PLACE_NAME_LENGTH) return name;
  return `${name.slice(0, MAX_PLACE_NAME_LENGTH - 13).toWellFormed()}~${hash('sha256', text).slice(0, 12)}`;
}

/**
 * Whether an argument is a URL and not a path. Every scheme is recognized, so that `gs://…` or a mistyped `s3:/…` is
 * refused, and does not become a folder.
 */
export function isUrl(text: string): boolean {
  return /^(?:[a-z][a-z\d+]*:\/|s3:)\//i.test(text);
}

/** Also returns false if the path can't be accessed. The later attempt to use it as a file reports the error. */
export function isDirectory(path: string): boolean {
  return path !== '-' && unlessFailed(() => statSync(path).isDirectory()) === true;
}

/** Writes and syncs a new file that only this user can read. After a failure, the caller removes the file. */
export async function writePrivately(file: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  // Opened first. A stream that opens the file by itself may create it after `content` has failed, and so after the
  // caller has looked for it.
  const handle = await open(file, 'wx', 0o600);
  await pipeline(content, handle.createWriteStream({ flush: true }));
}

/** Runs `action`, and turns an error of the file system into a CommandError that mentions `file`. */
export async function withFileErrors<T>(
  file: string,
  action: () => T | Promise<T>,
  verb = 'write',
): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof CommandError || error instanceof StoreError) throw error;
    throw new CommandError(`cannot ${verb} ${file}: ${reasonOf(error)}`);
  }
}
