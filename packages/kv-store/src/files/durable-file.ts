import {
  chmodSync,
  closeSync,
  copyFileSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { removeFile } from './large-files.ts';
import { isSystemError, namingFile, namingFileAsync, StoreError } from './store-error.ts';

/** Opens a file for the duration of `use`. A new file is private. */
export function withHandle<T>(file: string, flags: 'r' | 'r+' | 'w', use: (handle: number) => T): T {
  const handle = openSync(file, flags, PRIVATE_FILE);
  try {
    return use(handle);
  } finally {
    closeSync(handle);
  }
}

/**
 * Syncs a file. Never use it for the main file of a database that this process has open: closing any handle of that
 * file releases the process's POSIX locks on it. A write-ahead log has no such locks.
 */
export function syncFile(file: string): void {
  namingFile(file, () => withHandle(file, 'r', (handle) => fsyncSync(handle)));
}

/** `syncFile` without blocking the thread. */
export function syncFileAsync(file: string): Promise<void> {
  return namingFileAsync(file, async () => {
    const handle = await open(file, 'r');
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  });
}

/**
 * Makes the names of new, renamed and removed files in a directory durable. Some network file systems can't sync a
 * directory, because their server does it by itself. That case is ignored, but every other failure is thrown.
 */
export function syncDirectory(directory: string): void {
  try {
    syncFile(directory);
  } catch (error) {
    if (!['EINVAL', 'ENOTSUP', 'ENOSYS'].includes(Object(error).cause?.code)) throw error;
  }
}

export interface FilePermissions {
  /** Default: only the owner can read and write the file. */
  readonly mode?: number;
  readonly ignoresUmask?: boolean;
  readonly owner?: { readonly uid: number; readonly gid: number };
}

/**
 * Creates a file and syncs its content, but not its directory entry. Fails if the file exists. Leaves no incomplete
 * file after an error.
 */
export function createSynced(
  file: string,
  content: string | Uint8Array,
  { mode = PRIVATE_FILE, ignoresUmask, owner }: FilePermissions,
): void {
  const handle = openSync(file, 'wx', mode);
  try {
    if (owner !== undefined) fchownSync(handle, owner.uid, owner.gid);
    if (ignoresUmask) fchmodSync(handle, mode);
    writeFileSync(handle, content);
    fsyncSync(handle);
  } catch (error) {
    rmSync(file);
    throw error;
  } finally {
    closeSync(handle);
  }
}

interface WriteOptions extends FilePermissions {
  /** If false, the write fails if the file exists. */
  readonly replaces?: boolean;
  /** The temporary file. Concurrent writers need different ones. */
  readonly part?: string;
}

/** Writes a small file atomically. Once this returns, the file survives a power failure. */
export function writeDurably(
  file: string,
  content: string | Uint8Array,
  { replaces = true, part = `${file}.part`, ...permissions }: WriteOptions = {},
): void {
  rmSync(part, { force: true });
  createSynced(part, content, permissions);
  try {
    if (replaces) renameSync(part, file);
    else linkSync(part, file);
  } finally {
    rmSync(part, { force: true });
  }
  syncDirectory(dirname(file));
}

/** Renames a file, and makes the new name durable. The content must already be synced. */
export function renameDurably(from: string, to: string): void {
  renameSync(from, to);
  syncDirectory(dirname(to));
}

/** Removes a file if it exists, so that it does not reappear after a power failure. */
export function removeDurably(file: string): void {
  rmSync(file, { force: true });
  syncDirectory(dirname(file));
}

/** Removes a database with its side files. Missing files are ignored. */
export function removeDatabase(file: string): void {
  namingFile(file, () => removeFile(file));
  removeSideFiles(file);
}

/**
 * Returns a function that checks whether the file of an open database, or its write-ahead log, was deleted or replaced
 * since this call. It returns the path of that file, or null.
 */
export function watchDatabase(file: string): () => string | null {
  const inodeOf = (name: string) =>
    namingFile(name, () => statSync(name, { bigint: true, throwIfNoEntry: false })?.ino);
  const opened = [file, `${file}-wal`].map((name) => ({ name, inode: inodeOf(name) }));
  return () => opened.find(({ name, inode }) => inodeOf(name) !== inode)?.name ?? null;
}

/** Removes the files that SQLite keeps beside a database. SQLite would otherwise treat them as part of a new main file. */
export function removeSideFiles(file: string): void {
  namingFile(file, () => {
    for (const suffix of ['-wal', '-shm', '-journal']) removeFile(file, suffix);
  });
}

/** The paths of all databases in a directory, including those of which only side files are left. */
export function databasesIn(directory: string): string[] {
  return namingFile(directory, () => {
    const names = readdirSync(directory).map((name) => name.replace(/-(wal|shm|journal)$/, ''));
    return [...new Set(names)].map((name) => join(directory, name));
  });
}

/** The mode of every file with data: only its owner can read and write it. */
export const PRIVATE_FILE = 0o600;

/**
 * Creates an empty file for this user only, unless it exists. SQLite treats the empty file as a new database, and uses
 * its mode for the side files. An existing file is not opened, because closing it would release this process's locks on
 * it.
 */
export function createPrivately(file: string): void {
  try {
    closeSync(openSync(file, 'wx', PRIVATE_FILE));
  } catch (error) {
    if (!isSystemError(error) || error.code !== 'EEXIST') throw error;
  }
}

/** Copies a file and makes the copy private, whatever the mode of the source. */
export function copyPrivately(from: string, to: string): void {
  copyFileSync(from, to);
  chmodSync(to, PRIVATE_FILE);
}

/** Copies a database that this process does not have open, with its write-ahead log. */
export function copyDatabase(from: string, to: string): void {
  copyPrivately(from, to);
  if (existsSync(`${from}-wal`)) copyPrivately(`${from}-wal`, `${to}-wal`);
}

/** Creates a directory and its missing parents, by default for this user only, and makes their names durable. */
export function createDirectory(directory: string, title = 'the data directory', mode = 0o700): void {
  for (const missing of missingLevels(resolve(directory))) {
    try {
      makeLevel(missing, mode);
      syncDirectory(dirname(missing));
    } catch (error) {
      const reason = refusalReason(missing, error);
      throw new StoreError('io', `cannot create ${title} ${directory}: ${reason}`, {
        cause: error,
      });
    }
  }
}

/** Returns the directories on this path that do not exist yet, outermost first. */
function missingLevels(directory: string): string[] {
  const missing: string[] = [];
  // Node's `recursive` option loops forever in /proc, which returns ENOENT although the parent exists.
  for (let level = directory; !isDirectory(level); level = dirname(level)) missing.unshift(level);
  return missing;
}

function makeLevel(directory: string, mode: number): void {
  try {
    mkdirSync(directory, { mode });
  } catch (error) {
    // Another process may have created it in the meantime.
    if (!isDirectory(directory)) throw error;
  }
}

function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

function refusalReason(directory: string, error: unknown): string {
  if (!isSystemError(error)) return String(error);
  if (error.code === 'EEXIST') return `${directory} is not a directory`;
  return error.code === 'ENOENT' ? `${dirname(directory)} cannot hold directories` : error.message;
}
