import { existsSync, lstatSync, mkdirSync, realpathSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readUserText, reasonOf } from '@metad/cluster-api/internal';
import {
  createDirectory,
  ROOT,
  removeDurably,
  syncDirectory,
  syncFileAsync,
  writeDurably,
} from '@metad/kv-store/internal';
import { BOOT_FILES, bootPathOf } from '@metad/kv-store/internal/vm/host-model';
import { formatYaml } from '../../../operator-shared/src/files/format-yaml.ts';
import { parseTree } from '../../../operator-shared/src/files/parse-tree.ts';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { matcherOf } from '../data/selection.ts';
import { bootOwnerOf, CLOUD_INIT, DesiredState } from '../desired-state/desired-state.ts';
import { listFolder, UNFINISHED } from '../desired-state/list-folder.ts';
import { addSection } from '../desired-state/read-sections.ts';
import { unknownFields } from '../desired-state/setting-schemas.ts';
import { CommandError, conflict, notFound } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { type ActualState, type ReadScope, readActualState } from './actual-state.ts';
import { possiblyEnrolledOwner } from './enrolled-data.ts';
import { type FolderContent, filesOf } from './export-layout.ts';
import { LEFTOVERS_FILE, protectLeftovers, readLeftovers } from './leftovers.ts';
import { findPresence } from './presence.ts';

export interface ExportFlags {
  readonly exclude?: readonly string[];
  readonly force?: true;
}

/** Writes the cluster's content as files that `apply` reads. */
export async function exportTo(folder: string, flags: ExportFlags, session: ManageSession): Promise<void> {
  createDirectory(folder, 'the folder');
  // The root often has a folder `data`, which an export would treat as its own.
  if (realpathSync(folder) === '/')
    throw conflict(
      `${folder} is the root of the file system; if a variable was empty, set it, and otherwise export to a folder of its own`,
    );
  const old = listFolder(folder).files.map((names) => names.join('/'));
  const foreign = old.find((name) => !isExported(name));
  if (foreign !== undefined)
    throw conflict(
      `${join(folder, foreign)} is not from an export, and would be lost if you exported to this folder; move it away, or export to an empty folder`,
    );
  if (old.length > 0 && !flags.force)
    throw conflict(
      `${join(folder, old[0] ?? '')} exists; to replace or remove ${plural(old.length, 'file')} of an earlier export, add --force`,
    );
  const exclude = [...new Set([...earlierExclusions(folder, old), ...(flags.exclude ?? [])])];
  const wantsBootFiles: ReadScope['wantsBootFiles'] = (_, host) =>
    !exclude.includes(CLOUD_INIT) && !host?.enrolled;
  const all = await readActualState(
    {
      roots: [ROOT],
      hosts: true,
      ranges: true,
      networks: true,
      exposures: true,
      profiles: 'optional',
      wantsBootFiles,
    },
    session,
  );
  const presence = await findPresence(all.values, session);
  const permanent = new Map([...all.values].filter(([path]) => !all.leased.has(path) && !presence.has(path)));
  const { actual, omitted } = protectLeftovers(
    withoutEnrolled({ ...all, values: permanent }),
    await readLeftovers(session),
  );
  expectKnownFields(actual);
  expectMatches(flags.exclude ?? [], all);
  expectNoExcludedBootFile(exclude, actual);
  const files = filesOf(actual, exclude);
  if (omitted.length > 0) files.set(LEFTOVERS_FILE, formatYaml(omitted));
  try {
    // `apply` refuses a folder with this marker, so create it first and remove it after all files are synced.
    const marker = join(folder, UNFINISHED);
    createFile(marker, '');
    syncDirectory(folder);
    replaceFiles(folder, files, old);
    await syncFiles(folder, [...files.keys()], old);
    protectLineEnds(folder, files, session);
    removeDurably(marker);
  } catch (error) {
    throw new CommandError(`cannot write to ${folder}: ${reasonOf(error)}`);
  }

  const { version } = actual;
  const enrolled = all.hosts.size - actual.hosts.size;
  if (enrolled > 0)
    session.warn(
      `the files omit ${plural(enrolled, 'enrolled host')} (registered automatically), including their data and boot files; to save everything, use metadctl backup`,
    );
  if (omitted.length > 0)
    session.warn(
      `the files omit the data of ${omitted.length} of the tenants' removed hosts and profiles, such as ${printable(omitted[0] ?? '')}, because another cluster would show it to other tenants. ${LEFTOVERS_FILE} lists the paths; to save everything, use metadctl backup`,
    );
  if (session.client.version !== version)
    session.warn(
      'the cluster changed during the export, so the files may mix versions; for a consistent copy, use metadctl backup',
    );
  // A host's `next` remembers what its released addresses could see, and limits its next address to that. The files
  // have no field for it.
  const hostWithReleasedGrants = [...actual.hosts.values()].find(({ next }) => next !== undefined);
  if (hostWithReleasedGrants !== undefined)
    session.warn(
      `the export omits an access limit of some hosts: an address was removed from each, and the next address that the host gets may read no more than the removed address could. If you apply the export to another cluster, a new address of such a host could get more access. For an example, run metadctl host show ${hostWithReleasedGrants.name}`,
    );
  const text = [
    `Wrote ${plural(files.size, 'file')} to ${printable(folder)}, from version ${version}.`,
    'The files may contain secrets, so they are readable only by your user. Check them before you commit; --exclude leaves paths out.',
  ];
  session.show(
    { version, files: files.size },
    { table: () => text.join('\n'), value: () => String(version) },
  );
}

/** A pattern with a typo would let the secret into the files. */
function expectMatches(patterns: readonly string[], { values, bootFiles }: ActualState): void {
  const paths = [...values.keys(), ...bootFilePathsOf(bootFiles)];
  const idle = patterns.find((pattern) => pattern !== CLOUD_INIT && !paths.some(matcherOf([pattern])));
  if (idle !== undefined)
    throw notFound(
      `nothing was exported, because --exclude ${printable(idle)} matches no value; correct the path, or omit the option. To exclude values that do not exist yet, add the path to exclude.yaml after the export. To omit the boot files, pass --exclude cloud-init`,
    );
}

/** The files can't say that only some boot files are missing on purpose, so `apply` would remove those. */
function expectNoExcludedBootFile(exclude: readonly string[], { bootFiles }: ActualState): void {
  const path = bootFilePathsOf(bootFiles).find(matcherOf(exclude));
  if (path !== undefined)
    throw conflict(
      `nothing was exported, because an excluded path covers the boot file ${printable(path)}, but boot files can only be omitted all together; add --exclude cloud-init, or exclude a narrower path`,
    );
}

function bootFilePathsOf(bootFiles: ActualState['bootFiles']): string[] {
  return [...bootFiles].flatMap(([owner, files]) =>
    [...files.keys()].map((file) => `${bootPathOf(owner)}/${file}`),
  );
}

function withoutEnrolled(actual: ActualState): ActualState {
  const hosts = new Map([...actual.hosts].filter(([, { enrolled }]) => enrolled === undefined));
  if (hosts.size === actual.hosts.size) return actual;
  const values = [...actual.values].filter(
    ([path]) => !actual.hosts.get(possiblyEnrolledOwner(path))?.enrolled,
  );
  return { ...actual, hosts, values: new Map(values) };
}

/** Whether an export can have written this file. A project may have its own `hosts`, `hosts.csv` or `data/dump.sql`. */
function isExported(file: string): boolean {
  const names = file.split('/');
  if (names[0] !== CLOUD_INIT) return file.endsWith('.yaml');
  return bootOwnerOf(names) !== null && BOOT_FILES.some((one) => one === names.at(-1));
}

/**
 * Reads the exclusions of an earlier export in the folder. A later export must not publish the secrets that these
 * exclusions left out.
 */
function earlierExclusions(folder: string, files: readonly string[]): string[] {
  const desired = new DesiredState();
  const ofOperator = files.filter((name) => name.startsWith('exclude') && name !== LEFTOVERS_FILE);
  for (const file of ofOperator.map((name) => join(folder, name)))
    addSection(desired, 'exclude', parseTree(readUserText(file), file));
  return desired.exclude;
}

/** Throws a CommandError if a newer node reports a setting that this metadctl can't write to the files. */
function expectKnownFields({ hosts, profiles, ranges, networks }: ActualState): void {
  for (const [kind, items] of [
    ['host', hosts],
    ['profile', profiles],
    ['range', ranges],
    ['network', networks],
  ] as const)
    for (const [name, item] of items) {
      const [field] = unknownFields(kind, Object.keys(item));
      if (field !== undefined)
        throw new CommandError(
          `the ${kind} ${name} has the setting ${field}, which this release of metadctl cannot export; upgrade metadctl`,
        );
    }
}

function createFile(file: string, content: string | Uint8Array): void {
  // Removing the file first ensures that it gets the private mode, and that the write follows no symbolic link.
  rmSync(file, { force: true });
  writeFileSync(file, content, { mode: 0o600, flag: 'wx' });
}

function replaceFiles(folder: string, files: FolderContent, old: readonly string[]): void {
  for (const name of old) if (!files.has(name)) removeWithEmptyFolders(folder, name);
  const folders = new Set<string>();
  for (const [name, content] of files) {
    const file = join(folder, name);
    if (!folders.has(dirname(file))) mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    folders.add(dirname(file));
    createFile(file, content);
  }
}

/** Concurrent syncs share the commits of the file system's journal. */
const CONCURRENT_SYNCS = 32;

/** Syncs the written files, and every folder in which a name was added or removed. */
async function syncFiles(folder: string, written: readonly string[], old: readonly string[]): Promise<void> {
  for (let start = 0; start < written.length; start += CONCURRENT_SYNCS)
    await Promise.all(
      written.slice(start, start + CONCURRENT_SYNCS).map((name) => syncFileAsync(join(folder, name))),
    );
  const parents = new Set([...written, ...old].map(dirname));
  for (const parent of parents) {
    parents.add(dirname(parent));
    if (existsSync(join(folder, parent))) syncDirectory(join(folder, parent));
  }
}

/**
 * Marks the boot files as binary in `.gitattributes`. Otherwise Git on Windows checks out scripts with CRLF, which
 * only cloud-init converts.
 */
function protectLineEnds(folder: string, files: FolderContent, { warn }: ManageSession): void {
  const [file, line] = [join(folder, '.gitattributes'), `${CLOUD_INIT}/** -text`];
  const found = lstatSync(file, { throwIfNoEntry: false });
  if (found === undefined) writeDurably(file, `${line}\n`);
  else if ([...files.keys()].some((name) => name.startsWith(CLOUD_INIT)))
    if (!found.isFile() || !readUserText(file).includes(line))
      warn(`add the line "${line}" to ${file}, or Git may change the line endings of boot files`);
}

function removeWithEmptyFolders(folder: string, name: string): void {
  rmSync(join(folder, name), { force: true });
  try {
    for (let up = dirname(name); up !== '.'; up = dirname(up)) rmdirSync(join(folder, up));
  } catch {
    return; // The folder has other files.
  }
}
