import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readUserBytes, readUserText } from '@metad/cluster-api/internal';
import { FileError } from '@metad/cluster-api/internal/file-error';
import { BOOT_FILES, profileNameOf } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile } from '@metad/metad-api/client';
import { parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import { bootFileNamed } from '../framework/boot-files.ts';
import { bootFolderOf, bootOwnerOf, CLOUD_INIT, DesiredState } from './desired-state.ts';
import { EXTENSION, isKnownName, listFolder, TABLE, UNFINISHED } from './list-folder.ts';
import { addData, addItem, addSection, SECTIONS } from './read-sections.ts';
import { addTable, type TableFlags } from './read-table.ts';

const MAX_BYTES = 1024 ** 3;
const MAX_HIDDEN_WARNINGS = 20;

/** Reads the desired state from a folder with the layout that `export` writes. Throws a FileError. */
export function readFolder(folder: string, flags: TableFlags): DesiredState {
  if (existsSync(join(folder, UNFINISHED)))
    throw new FileError(`the export to ${folder} did not finish; run it again with --force`);
  const desired = new DesiredState();
  const { files, empty, hidden } = listFolder(folder);
  const bootFiles = new Map<string, Map<BootFile, Buffer>>();
  let bytes = 0;
  // Profiles come first, because a table checks its rows against them.
  const rankOf = ([top = '']: readonly string[]) => (top.startsWith('profiles') ? 0 : 1);
  for (const names of files.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const file = join(folder, ...names);
    const [top = ''] = names;
    if (top === CLOUD_INIT) {
      const [owner, name] = [bootOwnerOf(names), names.at(-1)];
      const bootFile = BOOT_FILES.find((one) => one === name);
      if (owner === null || bootFile === undefined) {
        const meant = owner !== null && bootFileNamed(name ?? '', () => readUserBytes(file));
        const advice = meant ? `; rename it to ${meant}` : '';
        throw new FileError(
          `${file}: expected ${CLOUD_INIT}/HOST/ or ${CLOUD_INIT}/profiles/NAME/ with ${BOOT_FILES.join(', ')}${advice}`,
        );
      }
      const content = readUserBytes(file);
      bytes += content.length;
      bootFiles.getOrInsertComputed(owner, () => new Map()).set(bootFile, content);
      desired.locations.note(names.join('/'), () => file);
    } else {
      const text = readUserText(file);
      bytes += text.length;
      const { size } = desired.hosts;
      if (TABLE.test(top)) addTable(desired, { text, file }, flags);
      else addFile(desired, names, { text, file });
      if (TABLE.test(top) ? desired.hosts.size === size : text.trim() === '')
        desired.unread.set(partOf(names), `${file} is empty`);
    }
    if (bytes > MAX_BYTES) throw new FileError(`the files in ${folder} exceed the limit of 1 GiB in total`);
  }
  addBootFiles(desired, bootFiles, folder);
  // A submodule that was not fetched, or a volume that is not mounted, leaves an empty folder.
  for (const names of empty) desired.unread.set(`/${names.join('/')}`, `${join(folder, ...names)} is empty`);
  for (const [at, names] of hidden.entries()) {
    const text = `${join(folder, ...names)} is not read, because its name starts with "." or ends with "~"`;
    desired.unread.set(partOf(names), text);
    if (at < MAX_HIDDEN_WARNINGS) desired.warnings.push(text);
  }
  const tops = [...new Set(files.map(([top = '']) => top))];
  noteMisnamed(desired, folder, tops);
  if (tops.some((top) => TABLE.test(top))) {
    // A folder is treated as a table if hosts.csv is its only source of hosts, addresses, ranges and networks.
    desired.isTable = tops.every(
      (top) => TABLE.test(top) || /^(?:data|profiles|exclude|cloud-init)\b/.test(top),
    );
    // A table states boot files only with `--cloud-init-column`. So if cloud-init/ has none for any host, `--prune`
    // must not remove those of the cluster.
    if (![...bootFiles.keys()].some((owner) => desired.hosts.has(owner))) desired.exclude.push(CLOUD_INIT);
  }
  return desired;
}

/** Returns the part of the desired state that a file defines, such as `/data/roles`. */
function partOf(names: readonly string[]): string {
  const path = names.join('/');
  return TABLE.test(path) ? '/hosts' : `/${path.replace(EXTENSION, '')}`;
}

function addBootFiles(
  desired: DesiredState,
  bootFiles: ReadonlyMap<string, ReadonlyMap<BootFile, Buffer>>,
  folder: string,
): void {
  for (const [owner, files] of bootFiles) {
    const [profile, where] = [profileNameOf(owner), join(folder, bootFolderOf(owner))];
    const kind = profile === null ? 'host' : 'profile';
    const item = desired[`${kind}s`].get(profile ?? owner);
    if (item === undefined)
      throw new FileError(`${where}: these boot files are for a ${kind} that no file defines`);
    if (item.cloudInit?.size)
      throw new FileError(
        `${where}: the ${kind} also has cloudInit in its definition; remove either that key or this folder`,
      );
    desired[`${kind}s`].set(profile ?? owner, { ...item, cloudInit: files });
  }
}

/**
 * Warns of top-level names that look like mistakes, such as `Hosts`, `hosts.xlsx` or `cloud_init`, and marks their
 * section as unread. Otherwise `--prune` would remove what the skipped file was meant to keep.
 */
function noteMisnamed({ warnings, unread }: DesiredState, folder: string, read: readonly string[]): void {
  const stemOf = (text: string) =>
    text
      .toLowerCase()
      .replace(/\..*/, '')
      .replace(/[-_ ]|[es]+$/g, '');
  const known = [...SECTIONS, CLOUD_INIT];
  for (const name of readdirSync(folder)) {
    if (isKnownName(name) || /^\.|~$/.test(name)) continue;
    const meant = known.find((one) => stemOf(one) === stemOf(name));
    if (meant === undefined && !EXTENSION.test(name) && !/\.[ct]sv$/i.test(name)) continue;
    const text = `${join(folder, name)} is not read`;
    warnings.push(`${text}; expected the names ${known.join(', ')}, and hosts.csv for a table`);
    if (meant !== undefined && !read.some((top) => stemOf(top) === stemOf(name)))
      unread.set(`/${meant}`, text);
  }
}

function addFile(
  desired: DesiredState,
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
    // Several lines without any YAML structure are probably a mistake, such as `key:value`.
    if (parsed.form === 'words' && text.trim().includes('\n'))
      throw new FileError(`${file}:1: expected lines such as "key: value", with a space after the colon`);
    if (parsed.form !== 'empty') addData(desired, `/${keys.join('/')}`, parsed);
  } else if (section !== undefined && keys.length === 0) addSection(desired, section, parsed);
  else if ((section === 'hosts' || section === 'profiles' || section === 'networks') && keys.length === 1)
    addItem(desired, section, keys[0] ?? '', parsed);
  else
    throw new FileError(
      `${file}: only data/ can have subfolders, and only data/, hosts/, profiles/ and networks/ can contain files`,
    );
}
