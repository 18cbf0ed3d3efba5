import { readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readUserBytes, reasonOf, unlessFailed } from '@metad/cluster-api/internal';
import { BOOT_FILES } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile } from '@metad/metad-api/client';
import { readMetaData } from '@metad/metad-api/internal/vm';
import { CommandError, usageError } from './command-error.ts';

// Reads the boot files, such as user-data, that `--cloud-init` or a cell of a table names.

/** The highest `max_value_size` of a node. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;

export interface BootFiles {
  /** The folder or the files that the user has named. */
  readonly source: string;
  /** False for a folder, which replaces all boot files of a host. A single file keeps the others, which may have its SSH keys. */
  readonly keepsOtherFiles: boolean;
  readonly content: ReadonlyMap<BootFile, Buffer>;
  readonly warnings: readonly string[];
}

/**
 * Reads all values of `--cloud-init`. Single files add to each other and to the last folder. Unlike a cell of a table,
 * the flag may name a pipe, or standard input as `-`. Throws a CommandError or a FileError.
 */
export function readFlaggedBootFiles(sources: readonly string[] = []): BootFiles | null {
  const all = sources.map((one) => (isPipe(one) ? singleFile(one, readUserBytes(one)) : readBootFiles(one)));
  const folder = all.findLast(({ keepsOtherFiles }) => !keepsOtherFiles);
  const singles = all.filter(({ keepsOtherFiles }) => keepsOtherFiles);
  for (const [name, [first, second]] of Map.groupBy(singles, ({ content }) => [...content.keys()][0]))
    if (second !== undefined)
      throw usageError(
        `--cloud-init: ${first?.source} and ${second.source} would both be stored as ${name}; pass only one of them`,
      );
  const used = folder === undefined ? singles : [folder, ...singles];
  if (used.length === 0) return null;
  return {
    source: used.map(({ source }) => source).join(' with '),
    keepsOtherFiles: folder === undefined,
    content: new Map(used.flatMap(({ content }) => [...content])),
    warnings: used.flatMap(({ warnings }) => warnings),
  };
}

/** Reads the boot files in a folder, or a single file. Throws a CommandError. */
export function readBootFiles(source: string): BootFiles {
  if (source === '') throw new CommandError('expected a file or a folder for cloud-init, not an empty name');
  if (isFolder(source)) return readFolder(source);
  const bytes = readFile(source);
  if (bytes === null) throw new CommandError(`there is no file or folder ${source}`);
  return singleFile(source, bytes);
}

export function instanceIdIn(files: ReadonlyMap<BootFile, Uint8Array>): string | null {
  const read = readMetaData(Buffer.from(files.get('meta-data') ?? []));
  return read.type === 'ok' ? read.value.instanceId : null;
}

export function hostNameIn(files: ReadonlyMap<BootFile, Uint8Array>): string | null {
  const read = readMetaData(Buffer.from(files.get('meta-data') ?? []));
  if (read.type !== 'ok') return null;
  const name = read.value.fields.get('local-hostname') ?? read.value.fields.get('hostname');
  return typeof name === 'string' ? name : null;
}

function singleFile(source: string, bytes: Buffer): BootFiles {
  const name = bootFileNamed(basename(source), () => bytes) ?? 'user-data';
  return { source, keepsOtherFiles: true, content: new Map([[name, bytes]]), warnings: [] };
}

/**
 * Returns the boot file that a file is named after, as `network-config.yaml` is. KubeVirt and Harvester say `networkdata`
 * for network-config, so the content decides among the names that resemble OpenStack's `network_data.json`. It is not
 * parsed, so that a file with a syntax error gets the warnings of its own format.
 */
export function bootFileNamed(name: string, read: () => unknown): BootFile | undefined {
  const named = BOOT_FILES.find((one) => stemOf(one) === stemOf(name));
  if (named !== 'network_data.json' || name === named) return named;
  const text = String(read());
  const isOpenStack =
    /"links"\s*:/.test(text) || (/\.json$/i.test(name) && !/"(?:version|config)"\s*:/.test(text));
  return isOpenStack ? named : 'network-config';
}

function stemOf(name: string): string {
  return name.toLowerCase().replace(/\..*|[-_ ]/g, '');
}

export function isFolder(path: string): boolean {
  return statOf(path)?.isDirectory() === true;
}

function isPipe(path: string): boolean {
  return path === '-' || statOf(path)?.isFIFO() === true;
}

/** The attempt to read the path as a file reports an error. */
function statOf(path: string): Stats | null {
  return unlessFailed(() => statSync(path)) ?? null;
}

function readFolder(folder: string): BootFiles {
  const content = new Map<BootFile, Buffer>();
  for (const name of BOOT_FILES) {
    const bytes = readFile(join(folder, name));
    if (bytes !== null) content.set(name, bytes);
  }
  const warnings = misnamedIn(folder, content);
  if (content.size > 0) return { source: folder, keepsOtherFiles: false, content, warnings };
  const advice = warnings[0] ?? `write at least ${join(folder, 'user-data')}`;
  throw new CommandError(`${folder} has no file for cloud-init; ${advice}`);
}

/** Lists the files that were probably meant as a missing boot file, such as `user-data.yaml`. */
function misnamedIn(folder: string, content: BootFiles['content']): string[] {
  return readdirSync(folder).flatMap((name) => {
    const file = join(folder, name);
    const meant = bootFileNamed(name, () => contentOrNothing(file));
    return meant === undefined || content.has(meant) ? [] : `${file} is ignored; rename it to ${meant}`;
  });
}

/** The name of an unreadable file alone decides. */
function contentOrNothing(file: string): Buffer | null {
  return unlessFailed(() => readFile(file)) ?? null;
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
