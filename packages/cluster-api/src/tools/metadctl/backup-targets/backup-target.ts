import { createWriteStream, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { StoreError } from '@metad/kv-store';
import { reasonOf } from '../../../common/process/reason.ts';
import { CommandError } from '../command/command-error.ts';

export interface PlacedFile {
  readonly name: string;
  readonly bytes: number;
}

/** A folder, or a prefix in a bucket. Subfolders don't belong to it. The methods reject with a CommandError or a StoreError. */
export interface Place {
  /** An absolute path or a URL. It ends in `/`. */
  readonly location: string;
  /** The files whose names have this beginning. */
  list(beginning: string): Promise<PlacedFile[]>;
  /** The file appears completely and durably, or not at all. Resolves to its size. */
  store(name: string, content: AsyncIterable<Uint8Array>): Promise<number>;
  /** A missing file is no error. */
  remove(name: string): Promise<void>;
  /** Absent if `location` is a path. */
  read?(name: string): Promise<Readable>;
}

/** Any URL counts, so that `gs://…` or a mistyped `s3:/…` is refused, and does not become a folder. */
export function isUrl(text: string): boolean {
  return /^(?:[a-z][a-z\d+]*:\/|s3:)\//i.test(text);
}

/** Returns false if the path can't be reached. The attempt to use it as a file reports the error. */
export function isDirectory(path: string): boolean {
  try {
    return path !== '-' && statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** Writes and syncs a new file that only this user can read. */
export function writePrivately(file: string, content: AsyncIterable<Uint8Array>): Promise<void> {
  return pipeline(content, createWriteStream(file, { flags: 'wx', mode: 0o600, flush: true }));
}

export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Turns an error of the file system into a CommandError. */
export async function inFile<T>(file: string, action: () => T | Promise<T>, verb = 'write'): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof CommandError || error instanceof StoreError) throw error;
    throw new CommandError(`cannot ${verb} ${file}: ${reasonOf(error)}`);
  }
}
