import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import { BOOT_FILES } from '@metad/kv-store/internal/host-model';
import type { BootFile } from '@metad/metad-api/client';
import { FileError } from '../../base/process/file-error.ts';
import { reasonOf } from '../../base/process/reason.ts';
import { readUserBytes, readUserText } from '../../base/process/user-file.ts';
import { parseTree } from '../../operator/files/parse-tree.ts';
import { CLOUD_INIT, Definition } from './definition.ts';
import { addItem, addSection, SECTIONS } from './read-sections.ts';
import { addTable } from './read-table.ts';

// A folder is one document, whose upper keys are the names of folders and files: data/nodes/web-1.yaml has /nodes/web-1.
// NAME~2.yaml continues NAME.yaml.

/** Exists while export writes. With some files missing, `--prune` would remove too much. */
export const UNFINISHED = 'export-unfinished';
const EXTENSION = /(?:~\d+)?\.(?:ya?ml|json)$/i;
const TABLE = /^hosts\.[ct]sv$/i;
const IGNORED = /^\.|~$|^(?:README(?:\.md|\.txt)?|Thumbs\.db|desktop\.ini)$/i;
const MAX_FILES = 1_000_000;
const MAX_DEPTH = 64;
const MAX_BYTES = 1024 ** 3;

/** Whether a name can be that of a file on any system, and is read back as this name. */
export function isFileName(name: string): boolean {
  return (
    /^\w(?:[\w.-]{0,198}[\w-])?$/.test(name) &&
    !/^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/i.test(name) &&
    !EXTENSION.test(name) &&
    !IGNORED.test(name)
  );
}

function isOurs(name: string): boolean {
  const key = name.replace(EXTENSION, '');
  return name === CLOUD_INIT || TABLE.test(name) || SECTIONS.some((section) => section === key);
}

/** Lists the files that apply reads, each as its names below the folder. Throws a FileError. */
export function listFiles(folder: string): string[][] {
  const files: string[][] = [];
  let entries = 0;
  const walk = (names: readonly string[], inside: string): void => {
    const found = readdirSync(join(folder, ...names), { withFileTypes: true });
    for (const entry of found.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (names.length === 0 ? !isOurs(entry.name) : IGNORED.test(entry.name)) continue;
      const path = join(folder, ...names, entry.name);
      if (++entries > MAX_FILES || names.length === MAX_DEPTH)
        throw new FileError(`${folder} has more than 1,000,000 files or ${MAX_DEPTH} levels`);
      if (entry.isSymbolicLink() && !staysInside(path, inside))
        throw new FileError(`${path} is a link that leads out of ${folder}, or to a hidden file`);
      const kind = entry.isSymbolicLink() ? statSync(path) : entry;
      if (kind.isDirectory()) walk([...names, entry.name], inside);
      else if (kind.isFile()) files.push([...names, entry.name]);
      else throw new FileError(`${path} is not a regular file`);
    }
  };
  try {
    walk([], join(realpathSync(folder), sep));
  } catch (error) {
    throw error instanceof FileError ? error : new FileError(`cannot read ${folder}: ${reasonOf(error)}`);
  }
  return files;
}

/** A commit must not be able to publish a file of the machine that applies it, such as a token in `.git/config`. */
function staysInside(link: string, inside: string): boolean {
  const target = realpathSync(link);
  return target.startsWith(inside) && !target.includes(`${sep}.`, inside.length - 1);
}

/** Throws a FileError. */
export function readFolder(folder: string): Definition {
  if (existsSync(join(folder, UNFINISHED)))
    throw new FileError(`the export to ${folder} did not finish; run it again with --force`);
  const definition = new Definition();
  const bootFiles = new Map<string, Map<BootFile, Buffer>>();
  let bytes = 0;
  for (const names of listFiles(folder)) {
    const file = join(folder, ...names);
    const [top = '', host = '', name] = names;
    if (top === CLOUD_INIT) {
      const bootFile = BOOT_FILES.find((one) => one === name && names.length === 3);
      if (bootFile === undefined)
        throw new FileError(`${file}: expected ${CLOUD_INIT}/HOST/ with ${BOOT_FILES.join(', ')}`);
      const content = readUserBytes(file);
      bytes += content.length;
      bootFiles.set(host, (bootFiles.get(host) ?? new Map()).set(bootFile, content));
    } else {
      const text = readUserText(file);
      bytes += text.length;
      if (TABLE.test(top)) addTable(definition, text, file);
      else addFile(definition, names, { text, file });
    }
    if (bytes > MAX_BYTES) throw new FileError(`the files in ${folder} have more than 1 GiB`);
  }
  for (const [name, files] of bootFiles) {
    const host = definition.hosts.get(name);
    if (host === undefined)
      throw new FileError(`${join(folder, CLOUD_INIT, name)}: the files define no such host`);
    if (host.cloudInit?.size)
      throw new FileError(`${join(folder, CLOUD_INIT, name)}: the host also has cloudInit; keep one`);
    definition.hosts.set(name, { ...host, cloudInit: files });
  }
  for (const name of readdirSync(folder))
    if (!isOurs(name) && !IGNORED.test(name) && looksLikeOurs(name))
      definition.warnings.push(
        `${join(folder, name)} is not read; expected the names ${[...SECTIONS, CLOUD_INIT].join(', ')}`,
      );
  return definition;
}

/** With `--prune`, a folder `Hosts` or `cloud_init` that is skipped removes what it was meant to keep. */
function looksLikeOurs(name: string): boolean {
  const stemOf = (text: string) => text.toLowerCase().replace(/\..*|[-_ ]|[es]+$/g, '');
  const isAlike = [...SECTIONS, CLOUD_INIT].some((one) => stemOf(one) === stemOf(name));
  return isAlike || EXTENSION.test(name) || /\.[ct]sv$/i.test(name);
}

function addFile(
  definition: Definition,
  names: readonly string[],
  { text, file }: { readonly text: string; readonly file: string },
): void {
  if (!EXTENSION.test(file)) throw new FileError(`${file}: expected a name that ends in .yaml or .json`);
  const [top, ...keys] = names.map((name, at) =>
    at === names.length - 1 ? name.replace(EXTENSION, '') : name,
  );
  const section = SECTIONS.find((one) => one === top);
  const parsed = parseTree(text, file);
  if (section === 'data' && keys.length > 0) {
    if (parsed.form === 'words' && text.trim().includes('\n'))
      throw new FileError(`${file}:1: expected lines such as "key: value", with a space after the colon`);
    if (parsed.form !== 'empty') definition.data.add(`/${keys.join('/')}`, parsed);
  } else if (section !== undefined && keys.length === 0) addSection(definition, section, parsed);
  else if ((section === 'hosts' || section === 'networks') && keys.length === 1)
    addItem(definition, section, keys[0] ?? '', parsed);
  else
    throw new FileError(`${file}: only data/ can have folders, and only data/, hosts/ and networks/ files`);
}
