import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import { reasonOf } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { CLOUD_INIT } from './desired-state.ts';
import { SECTIONS } from './read-sections.ts';

// The layout of a folder that `export` writes and `apply` reads. The folder is one document, whose upper keys are the
// names of folders and files: data/nodes/web-1.yaml holds /nodes/web-1. NAME~2.yaml continues NAME.yaml.

/**
 * A marker file that exists while `export` writes. `apply` refuses such a folder: with files missing, `--prune` would
 * remove too much.
 */
export const UNFINISHED = 'export-unfinished';
export const EXTENSION = /(?:~\d+)?\.(?:ya?ml|json)$/i;
export const TABLE = /^hosts\.[ct]sv$/i;
const HIDDEN = /^\.|~$/;
/** Files with these names are ignored. Folders with these names are read. */
const NOTES = /^(?:README(?:\.md|\.txt)?|Thumbs\.db|desktop\.ini)$/i;
/** Hidden names that version control, editors, macOS and Kubernetes create. */
const OF_TOOLS = /^\.(?:git|hg$|svn$|idea$|vscode$|[._#])/;
/** Kubernetes keeps the files of a mounted ConfigMap in such a folder, and links to them. */
const MOUNTED = /^\.\.\d{4}(?:_\d\d){5}\.\d+$/;
const MAX_FILES = 1_000_000;
const MAX_DEPTH = 64;

/** Whether a name can be that of a file on any system, and is read back as this name. */
export function isFileName(name: string): boolean {
  return (
    /^\w(?:[\w.-]{0,198}[\w-])?$/.test(name) &&
    !/^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/i.test(name) &&
    !EXTENSION.test(name) &&
    !NOTES.test(name)
  );
}

/** Whether `apply` reads an entry with this name at the top of the folder. */
export function isKnownName(name: string): boolean {
  const key = name.replace(EXTENSION, '');
  return name === CLOUD_INIT || TABLE.test(name) || SECTIONS.some((section) => section === key);
}

/** The content of a folder. Each entry is a relative path, split into its names. */
interface FolderListing {
  /** The files that `apply` reads. */
  readonly files: string[][];
  /** Folders without any such file. */
  readonly empty: string[][];
  /** Hidden files and folders that look like content. */
  readonly hidden: string[][];
}

/** Lists the files of a folder that `apply` reads, and the entries that it skips. Throws a FileError. */
export function listFolder(folder: string): FolderListing {
  const { files, empty, hidden }: FolderListing = { files: [], empty: [], hidden: [] };
  let entries = 0;
  const walk = (names: readonly string[], realFolder: string): void => {
    const found = readdirSync(join(folder, ...names), { withFileTypes: true });
    const before = files.length;
    for (const entry of found.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (names.length === 0 ? !isKnownName(entry.name) : NOTES.test(entry.name) && !entry.isDirectory())
        continue;
      const path = join(folder, ...names, entry.name);
      if (++entries > MAX_FILES || names.length === MAX_DEPTH)
        throw new FileError(`${folder} has more than 1,000,000 files or ${MAX_DEPTH} levels`);
      if (HIDDEN.test(entry.name)) {
        const isContent = entry.isDirectory() || EXTENSION.test(entry.name);
        if (isContent && !OF_TOOLS.test(entry.name)) hidden.push([...names, entry.name]);
        continue;
      }
      if (entry.isSymbolicLink() && !staysInside(path, realFolder))
        throw new FileError(
          `${path} is a link that leads out of ${folder}, or to a hidden file; such links are not followed, so replace the link with a copy`,
        );
      const kind = entry.isSymbolicLink() ? statSync(path) : entry;
      if (kind.isDirectory()) walk([...names, entry.name], realFolder);
      else if (kind.isFile()) files.push([...names, entry.name]);
      else throw new FileError(`${path} is not a regular file`);
    }
    if (files.length === before && names.length > 0) empty.push([...names]);
  };
  try {
    walk([], join(realpathSync(folder), sep));
  } catch (error) {
    throw error instanceof FileError ? error : new FileError(`cannot read ${folder}: ${reasonOf(error)}`);
  }
  return { files, empty, hidden };
}

/**
 * Whether a symbolic link leads to a visible file inside the folder. Otherwise anybody who can commit a link to the
 * folder could copy a file of the machine that runs `apply` into the cluster, such as a token in `.git/config`.
 */
function staysInside(link: string, realFolder: string): boolean {
  const target = realpathSync(link);
  const names = target.slice(realFolder.length).split(sep);
  return target.startsWith(realFolder) && names.every((name) => !name.startsWith('.') || MOUNTED.test(name));
}
