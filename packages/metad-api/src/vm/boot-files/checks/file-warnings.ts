import type { Operations } from '@metad/kv-store';
import { isMacClient } from '@metad/kv-store/internal';
import { bootPathOf, type PutHost, profileNameOf, profilePathOf } from '@metad/kv-store/internal/vm';
import { allows, type Identity } from '../../../core/credentials/credential.ts';
import { inTurns } from '../../../core/scheduler.ts';
import type { Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { fileReader } from '../boot-files.ts';
import { warningsOfForeignNics } from '../network/nics.ts';
import { findJoinObstacle, findJoinRefusal } from '../user-data/join.ts';
import { emptyKeysIn, listsIn } from '../user-data/lists.ts';
import { bootWarnings, bootWarningsByFile, lostList, MAX_WARNINGS_PER_FILE } from '../warnings.ts';
import { WrittenFiles } from './written-files.ts';

/** More warnings don't fit into a response header. */
const MAX_WARNINGS = 30;

type Host = Pick<PutHost, 'name' | 'files' | 'macs' | 'profiles'>;
type Check = (host: Host) => Steps<string[]>;

/**
 * Returns up to `MAX_WARNINGS` warnings about the boot files in a write. For a host, it also checks the files that come
 * from its profiles, if the sender may read them. If the write has files of several owners (hosts or profiles), each
 * warning mentions its owner.
 */
export function warningsOfFiles(
  operations: Operations,
  feed: ChangeFeed,
  sender: Identity,
): Promise<string[]> {
  const written = new WrittenFiles(operations);
  const owners = operations.flatMap((one): Host | [] => {
    if (one.type === 'putProfile')
      return one.files?.length ? { name: profilePathOf(one.name), files: one.files } : [];
    return one.type === 'putHost' && (one.files?.length || one.profiles?.length || one.merge) ? one : [];
  });
  // Many hosts have the same profiles. Their scripts are checked once, and each warning about their files is given once.
  const [isUnchecked, isUnsaid] = [firstTimes(), firstTimes()];
  const steps = review(owners, owners.length > 1, function* ({ name, files, macs }) {
    yield;
    const readable = feed
      .read((view) => written.after(view.registry(), name))
      .filter(
        ({ owner }) => (owner === name && files !== undefined) || allows(sender, 'read', bootPathOf(owner)),
      );
    if (readable.length === 0) return [];
    const scripts = readable.filter((file) => SCRIPTS.includes(file.name));
    const isNewPair = isUnchecked(scripts.map((file) => [file.name, file.owner]).join());
    const checked = isNewPair ? readable : readable.filter((file) => !scripts.includes(file));
    const subject = profileNameOf(name) === null ? { name, macs: macs ?? storedMacs(name, feed) } : 'profile';
    return (yield* findFileWarnings(checked, ({ base64 }) => Buffer.from(base64, 'base64'), subject))
      .filter(({ owner = name, text }) => isUnsaid(`${owner} ${text}`))
      .map((warning) => (warning.owner === name ? warning.text : namingProfile(warning)));
  });
  return inTurns(steps);
}

/** These two files may be large, and their warnings depend on nothing else of a host. */
const SCRIPTS = ['user-data', 'vendor-data'];

function firstTimes(): (key: string) => boolean {
  const seen = new Set<string>();
  return (key) => seen.size < seen.add(key).size;
}

interface FileWarning {
  /** The host or the profile that has the file; undefined for a warning about no file. */
  readonly owner: string | undefined;
  readonly text: string;
}

/** Checks the boot files that a host gets, or those of a profile. */
export function* findFileWarnings<File extends OwnedFile>(
  files: readonly File[],
  read: (file: File) => Buffer | undefined,
  subject: Parameters<typeof bootWarningsByFile>[1],
): Steps<FileWarning[]> {
  const contents = files.map((file) => ({ ...file, bytes: read(file) ?? Buffer.alloc(0) }));
  const last = new Map(contents.map((file) => [file.name, file]));
  const ofLast = [...(yield* bootWarningsByFile((name) => last.get(name)?.bytes, subject))].flatMap(
    ([name, texts]) => texts.map((text) => ({ text, owner: last.get(name)?.owner })),
  );
  const all = [...(yield* checkJoined(contents.filter(({ name }) => SCRIPTS.includes(name)))), ...ofLast];
  const isUnsaid = firstTimes();
  return all.filter(({ owner, text }) => isUnsaid(`${owner} ${text}`));
}

type OwnedFile = Readonly<Record<'name' | 'owner', string>>;

/** Checks each file that is joined by itself, so that a warning mentions its owner and its own lines. */
function* checkJoined(files: readonly (OwnedFile & { readonly bytes: Buffer })[]): Steps<FileWarning[]> {
  const joined = files.filter((file) => files.some((one) => one !== file && one.name === file.name));
  if (joined.length === 0) return [];
  const [warnings, userLists] = [[] as FileWarning[], new Set<string>()];
  // The files are sorted by name, so all user-data comes first.
  for (const file of files) {
    const { name, owner, bytes } = file;
    const texts = joined.includes(file) ? joinWarnings(name, bytes) : [];
    for (const key of listsIn(bytes))
      if (name === 'user-data') userLists.add(key);
      else if (userLists.has(key)) texts.push(lostList(key));
    const alone = yield* bootWarnings((one) => (one === name ? bytes : undefined));
    const all = [...texts.map((text) => `${name}: ${text}`), ...alone].slice(0, MAX_WARNINGS_PER_FILE);
    warnings.push(...all.map((text) => ({ owner, text })));
  }
  for (const name of SCRIPTS)
    warnings.push(...(yield* checkEmptyKeys(joined.filter((one) => one.name === name))));
  return warnings;
}

function joinWarnings(name: string, bytes: Buffer): string[] {
  if (findJoinRefusal(bytes) === null) return [];
  const obstacle = findJoinObstacle(bytes);
  return [
    obstacle === null
      ? "because of this file's merge_how or merge_type, cloud-init may apply the merged files in reverse order; remove that key"
      : `the file can't be joined with the host's other files, so the host loses a part of its ${name}: ${obstacle}`,
  ];
}

/** A key whose entries are all commented out is harmless in a single file. But as the last value, its null wins. */
function* checkEmptyKeys(files: readonly (OwnedFile & { readonly bytes: Buffer })[]): Steps<FileWarning[]> {
  const byKey = new Map<string, FileWarning | null>();
  for (const { name, owner, bytes } of files) {
    for (const key of emptyKeysIn(bytes).filter((one) => byKey.has(one))) {
      const text = `${name}: the empty key ${key} drops the entries that earlier profiles have for that key; remove the key, or write null if this is intended`;
      byKey.set(key, { owner, text });
    }
    for (const path of listsIn(bytes)) byKey.set(path.replace(/\..*/, ''), null);
    yield;
  }
  return [...byKey.values()].filter((one) => one !== null).slice(0, MAX_WARNINGS_PER_FILE);
}

/** The text of a warning for a host. One about a profile's file mentions the profile. */
export function namingProfile({ owner = '', text }: FileWarning): string {
  const profile = profileNameOf(owner);
  return profile === null ? text : `${text} (from the profile ${JSON.stringify(profile)})`;
}

/** Warns of stored network files that do not have the MAC addresses in a write, if the sender may read those files. */
export function warningsOfNewMacs(
  operations: Operations,
  feed: ChangeFeed,
  sender: Identity,
): Promise<string[]> {
  const hosts = operations.flatMap((one): Host | [] => {
    if (one.type === 'putHost') return one.macs && !one.files && !one.profiles ? one : [];
    if ((one.type !== 'bindAddress' && one.type !== 'releaseAddress') || !isMacClient(one.address)) return [];
    const others = storedMacs(one.name, feed).filter((mac) => mac !== one.address);
    return { name: one.name, macs: one.type === 'bindAddress' ? [...others, one.address] : others };
  });
  const steps = review(hosts, operations.length > 1, function* ({ name, macs = [] }) {
    yield;
    return feed.read((view) => {
      const files = view
        .registry()
        .bootFiles(name)
        .filter(({ owner }) => allows(sender, 'read', bootPathOf(owner)));
      return warningsOfForeignNics(fileReader(view.registry(), files), macs);
    });
  });
  return inTurns(steps);
}

export function storedMacs(name: string, feed: ChangeFeed): readonly string[] {
  return feed.read((view) => view.registry().host(name))?.addresses.filter(isMacClient) ?? [];
}

function* review(hosts: readonly Host[], namesHosts: boolean, check: Check): Steps<string[]> {
  const warnings: string[] = [];
  for (const host of hosts) {
    const prefix = namesHosts ? `${JSON.stringify(host.name)}: ` : '';
    warnings.push(...(yield* check(host)).map((text) => prefix + text));
    if (warnings.length >= MAX_WARNINGS) break;
  }
  return warnings.slice(0, MAX_WARNINGS);
}
