import type { Operations } from '@metad/kv-store';
import {
  bootPathOf,
  isMacClient,
  type PutHost,
  profileNameOf,
  profilePathOf,
} from '@metad/kv-store/internal';
import { warningsOfForeignNics } from '../../boot/network/nics.ts';
import { bootWarnings, bootWarningsByFile } from '../../boot/warnings.ts';
import { allows, type Identity } from '../../credentials/credential.ts';
import { inTurns, type Steps } from '../../steps.ts';
import { fileReader } from '../../view/boot-files.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { readerOf, WrittenFiles } from './written-files.ts';

/** More warnings don't fit into a response header. */
const MAX_WARNINGS = 30;

type Host = Pick<PutHost, 'name' | 'files' | 'macs' | 'profiles'>;
type Check = (host: Host) => Steps<string[]>;

/**
 * Returns the warnings about the boot files in a write. For a host, they are about all that it gets, as far as the sender
 * may read its profiles' files. If the write has files of several owners, each warning names its owner.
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
    return one.type === 'putHost' && (one.files?.length || one.profiles?.length) ? one : [];
  });
  // Many hosts have the same profiles. Their files are checked once, and each warning about them is given once.
  const [checked, given] = [new Set<string>(), new Set<string>()];
  const steps = review(owners, owners.length > 1, function* ({ name, files, macs }) {
    yield;
    const readable = feed
      .read((view) => written.after(view.registry(), name))
      .filter(
        ({ owner }) => (owner === name && files !== undefined) || allows(sender, 'read', bootPathOf(owner)),
      );
    if (readable.length === 0) return [];
    const [read, profile] = [readerOf(readable), profileNameOf(name)];
    if (profile !== null) {
      const warnings = yield* bootWarnings(read, 'profile');
      for (const text of warnings) given.add(fromProfile(text, profile));
      return warnings;
    }
    // These two files may be large, and their warnings depend on nothing else of a host.
    const pair = readable
      .filter((file) => SCRIPTS.includes(file.name))
      .map((file) => [file.name, file.owner])
      .join();
    const isChecked = checked.has(pair);
    checked.add(pair);
    const readUnchecked = (file: string) => (isChecked && SCRIPTS.includes(file) ? undefined : read(file));
    const found = yield* warningsOfMerged(readable, readUnchecked, {
      name,
      macs: macs ?? storedMacs(name, feed),
    });
    const warnings = found.filter((text) => !given.has(text));
    for (const text of warnings) if (text.includes(FROM_PROFILE)) given.add(text);
    return warnings;
  });
  return inTurns(steps);
}

const SCRIPTS = ['user-data', 'vendor-data'];
const FROM_PROFILE = ' (from the profile ';

function fromProfile(warning: string, profile: string | null): string {
  return profile === null ? warning : `${warning}${FROM_PROFILE}${JSON.stringify(profile)})`;
}

/** The warnings about the boot files that a host gets. One about a profile's file names the profile. */
export function* warningsOfMerged(
  files: readonly { readonly name: string; readonly owner: string }[],
  read: (name: string) => Buffer | undefined,
  host: { readonly name: string; readonly macs: readonly string[] },
): Steps<string[]> {
  return [...(yield* bootWarningsByFile(read, host))].flatMap(([file, texts]) => {
    const profile = profileNameOf(files.findLast(({ name }) => name === file)?.owner ?? '');
    return texts.map((text) => fromProfile(text, profile));
  });
}

/** Warns of stored network files that lack the MAC addresses in a write, if the sender may read those files. */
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

function storedMacs(name: string, feed: ChangeFeed): readonly string[] {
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
