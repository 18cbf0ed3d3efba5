import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { BOOT_FILES } from '@metad/kv-store/internal/host-model';
import type { BootFile } from '@metad/metad-api/client';
import { reasonOf } from '../../../common/process/reason.ts';
import { CommandError } from './command-error.ts';

// Reads the boot files, such as user-data, that `--cloud-init` or a cell of a table names.

/** The highest `max_value_size` of a node. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;

export interface BootFiles {
  /** The folder or the file that the user has named. */
  readonly source: string;
  /** A folder replaces all boot files of a host. A single file leaves the others, which may have its SSH keys. */
  readonly isSingleFile: boolean;
  readonly content: ReadonlyMap<BootFile, Buffer>;
  readonly warnings: readonly string[];
}

/**
 * Reads the boot files in a folder, or a single file. That is the user-data, unless it has the name of another boot
 * file. Throws a CommandError.
 */
export function readBootFiles(source: string): BootFiles {
  if (source === '') throw new CommandError('expected a file or a folder for cloud-init, not an empty name');
  if (isFolder(source)) return readFolder(source);
  const bytes = readFile(source);
  if (bytes === null) throw new CommandError(`there is no file or folder ${source}`);
  const name = BOOT_FILES.find((one) => one === basename(source)) ?? 'user-data';
  return { source, isSingleFile: true, content: new Map([[name, bytes]]), warnings: [] };
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false; // The attempt to read it as a file reports the error.
  }
}

function readFolder(folder: string): BootFiles {
  const content = new Map<BootFile, Buffer>();
  for (const name of BOOT_FILES) {
    const bytes = readFile(join(folder, name));
    if (bytes !== null) content.set(name, bytes);
  }
  const warnings = misnamedIn(folder, content);
  if (content.size > 0) return { source: folder, isSingleFile: false, content, warnings };
  const advice = warnings[0] ?? `write at least ${join(folder, 'user-data')}`;
  throw new CommandError(`${folder} has no file for cloud-init; ${advice}`);
}

/** Names the files that were probably meant as a missing boot file, such as `user-data.yaml`. */
function misnamedIn(folder: string, content: BootFiles['content']): string[] {
  const stemOf = (name: string) => name.toLowerCase().replace(/\..*|[-_ ]/g, '');
  const missing = new Map(
    BOOT_FILES.filter((name) => !content.has(name)).map((name) => [stemOf(name), name]),
  );
  return readdirSync(folder).flatMap((name) => {
    const meant = missing.get(stemOf(name));
    return meant === undefined ? [] : `${join(folder, name)} is ignored; rename it to ${meant}`;
  });
}

/** Returns null if there is no such file. */
function readFile(file: string): Buffer | null {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found === undefined) return null;
    if (found.isFile() && found.size <= MAX_FILE_BYTES) return readFileSync(file);
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${reasonOf(error)}`);
  }
  throw new CommandError(`${file} must be a regular file of at most ${MAX_FILE_BYTES / 1024 / 1024} MiB`);
}
