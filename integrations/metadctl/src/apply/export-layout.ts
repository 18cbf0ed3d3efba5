import { isUtf8 } from 'node:buffer';
import { segmentsOf } from '@metad/kv-store/internal';
import { ALLOW } from '@metad/kv-store/internal/portable';
import {
  addressMembers,
  allAddressesOf,
  BOOT_FILES,
  profilePathOf,
} from '@metad/kv-store/internal/vm/host-model';
import type { Grant as GrantDocument, ManagedHost } from '@metad/metad-api/client';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { treeOf } from '../../../operator-shared/src/files/tree.ts';
import { matcherOf } from '../data/selection.ts';
import { bootFolderOf, CLOUD_INIT } from '../desired-state/desired-state.ts';
import { isFileName } from '../desired-state/list-folder.ts';
import { settingsOfHost } from '../desired-state/setting-schemas.ts';
import { isHostName } from '../framework/argument-parsers.ts';
import type { ActualState } from './actual-state.ts';
import { exportedExposures } from './exposures.ts';

export type FolderContent = Map<string, string | Uint8Array>;

type Entry<Value = unknown> = readonly [name: string, value: Value];

/**
 * The size at which a file is split, far below the limits of the YAML reader. `marks` counts line breaks and YAML
 * punctuation.
 */
const MAX_FILE = { marks: 200_000, characters: 4 * 1024 * 1024 };

/** Divides the cluster's state into the files of `metadctl export`. The same state always gives the same bytes. */
export function filesOf(actual: ActualState, exclude: readonly string[]): FolderContent {
  const files: FolderContent = new Map();
  // This file is written first, so that the run after an interrupted export still finds the exclusions.
  if (exclude.length > 0) files.set('exclude.yaml', formatYaml(exclude));
  const addresses: Entry[] = [...actual.addressesWithoutHost].map(([address, grant]) => [
    address,
    grantFields(grant),
  ]);
  const hasFile = fileNamesAmong(actual.hosts.keys());
  const others: Record<'hosts' | 'profiles', Entry[]> = { hosts: [], profiles: [] };
  const add = (section: keyof typeof others, name: string, settings: object, hasOwnFile: boolean): void => {
    const owner = section === 'hosts' ? name : profilePathOf(name);
    const bootFiles = [...(actual.bootFiles.get(owner) ?? [])];
    const inline = hasOwnFile ? [] : bootFiles.map(([file, bytes]) => [file, inlineFile(Buffer.from(bytes))]);
    const hasInlineBootFiles = !exclude.includes(CLOUD_INIT) && inline.length === bootFiles.length;
    const fields = { ...settings, ...(hasInlineBootFiles && { cloudInit: Object.fromEntries(inline) }) };
    if (!hasOwnFile) others[section].push([name, fields]);
    else {
      files.set(`${section}/${name}.yaml`, formatYaml(fields));
      for (const [file, bytes] of bootFiles) files.set(`${bootFolderOf(owner)}/${file}`, bytes);
    }
  };
  for (const host of actual.hosts.values()) {
    // `differs` has the addresses whose mapping or rules differ from the host's. They are exported under `addresses`.
    const { name } = host;
    const differs = { ...host.differs, ...host.macsDiffer };
    // A mapping whose key `node` leads to /nodes/NAME creates the host NAME, even if the API would refuse that name.
    // Such a host is exported as its addresses alone.
    for (const address of isHostName(name) ? Object.keys(differs) : allAddressesOf(host))
      addresses.push([address, grantFields(differs[address] ?? host)]);
    if (!isHostName(name)) continue;
    const { profiles, ...fields } = hostFields(host);
    add('hosts', name, { ...fields, ...(actual.profiles.size > 0 && { profiles }) }, hasFile(name));
  }
  const profileHasFile = fileNamesAmong([...actual.profiles.keys(), ...BOOT_FILES]);
  // A profile with the name of a boot file gets no files of its own: cloud-init/profiles/user-data would be its folder,
  // and also a boot file of a host called "profiles".
  for (const { name, tenant = '', merge } of actual.profiles.values())
    add('profiles', name, { tenant, ...(merge && { merge }) }, profileHasFile(name));
  const ranges = [...actual.ranges].map(([range, grant]): Entry => [range, grantFields(grant)]);
  const networks = [...actual.networks].map(([name, { name: _, ...settings }]): Entry => [name, settings]);
  const exposures: Entry[] = exportedExposures(actual);
  for (const [name, entries] of Object.entries({ ...others, addresses, ranges, networks, exposures }))
    addChunks(
      files,
      name,
      entries.sort(([a], [b]) => (a < b ? -1 : 1)),
      Object.fromEntries,
    );
  const isExcluded = matcherOf(exclude);
  addData(
    files,
    [],
    [...actual.values].filter(([path]) => !isExcluded(path)),
  );
  return files;
}

function hostFields(host: ManagedHost) {
  return { ...addressMembers(allAddressesOf(host)), ...grantFields(host), ...settingsOfHost(host) };
}

/** Returns a grant as the files spell it. */
function grantFields({ mapping, rules }: GrantDocument): object {
  return {
    mapping,
    rules: rules?.map(({ path, mode }) => (mode === ALLOW ? { allow: path } : { forbid: path })) ?? null,
  };
}

function inlineFile(bytes: Buffer): unknown {
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') };
}

/**
 * Adds the files for the data below the path with these `segments`. Each branch of the first two levels gets a file.
 * Values, and branches whose names no file can have, stay in the file above.
 */
function addData(files: FolderContent, segments: readonly string[], values: readonly Entry<string>[]): void {
  const base = `/${segments.join('/')}`;
  const valuesOfThisFile: Entry<string>[] = [];
  // The name of the child branch that contains a value. It is '' for a value that is itself a child.
  const branchOf = ([path]: Entry<string>) => segmentsOf(path).slice(0, -1)[segments.length] ?? '';
  const branches = segments.length === 2 ? new Map([['', values]]) : Map.groupBy(values, branchOf);
  const hasFile = fileNamesAmong(branches.keys());
  // The items of a list stay together.
  const isList = segments.length > 0 && values.some(([path]) => segmentsOf(path)[segments.length] === '0');
  for (const [name, below] of branches)
    if (hasFile(name) && !(isList && /^\d+$/.test(name))) addData(files, [...segments, name], below);
    else for (const value of below) valuesOfThisFile.push(value);
  addChunks(files, ['data', ...segments].join('/'), valuesOfThisFile, (some) => {
    const tree = treeOf(base, some);
    // A file with only some of a branch's values must not be written as a list: `apply` replaces a list whole, and
    // would remove the other values.
    return Array.isArray(tree) && some.length < values.length ? { ...tree } : tree;
  });
}

/**
 * Returns a function that tests whether a name can have its own file. Names that differ only in case can't, because
 * macOS and Windows treat them as one file.
 */
function fileNamesAmong(names: Iterable<string>): (name: string) => boolean {
  const byLowerCase = Map.groupBy(names, (name) => name.toLowerCase());
  return (name) => isFileName(name) && byLowerCase.get(name.toLowerCase())?.length === 1;
}

/** Writes the entries to NAME.yaml, and continues in NAME~2.yaml and so on if they are too large for one file. */
function addChunks<Value>(
  files: FolderContent,
  name: string,
  entries: readonly Entry<Value>[],
  nest: (some: readonly Entry<Value>[]) => unknown,
): void {
  let number = 0;
  const add = (some: readonly Entry<Value>[]): void => {
    const text = formatYaml(nest(some));
    const isLarge =
      text.length > MAX_FILE.characters || (text.match(/[\n,[{:-]/g)?.length ?? 0) > MAX_FILE.marks;
    if (!isLarge || some.length === 1) files.set(`${name}${++number === 1 ? '' : `~${number}`}.yaml`, text);
    else for (const half of [some.slice(0, some.length >> 1), some.slice(some.length >> 1)]) add(half);
  };
  let [start, characters] = [0, 0];
  for (const [at, entry] of entries.entries()) {
    characters += JSON.stringify(entry).length;
    if (characters < MAX_FILE.characters / 2 && at < entries.length - 1) continue;
    add(entries.slice(start, at + 1));
    [start, characters] = [at + 1, 0];
  }
}
