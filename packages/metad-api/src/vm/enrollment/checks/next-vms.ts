import type { Operations } from '@metad/kv-store';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import {
  bootPathOf,
  DEFAULT_ENROLL_LIMIT,
  fileOwnerOf,
  type HostRecord,
  isRecordKind,
  JOINED_FILES,
  MAX_HOST_PROFILES,
  profileNameOf,
  profilePathOf,
  type RecordKind,
} from '@metad/kv-store/internal/vm';
import { BOOT_FILES } from '@metad/kv-store/internal/vm/host-model';
import { allows, type Identity } from '../../../core/credentials/credential.ts';
import { quote } from '../../../core/render/quote.ts';
import type { Steps } from '../../../core/steps.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { findJoinObstacle, findJoinRefusal } from '../../boot-files/user-data/join.ts';
import { emptyKeysIn, listsIn } from '../../boot-files/user-data/lists.ts';
import { countEnrolled } from '../../gateways/status/refused-vms.ts';
import { type Network, type Networks, parseNetwork, readNetwork } from '../../networks/networks.ts';
import { readStandardMode } from '../../sessions/policy.ts';

// Nobody reviews the write that enrolls a VM. So each write that changes a network, one of its profiles or its number of
// hosts is checked for what the network's next VM would get. The checks see the state after the write, so the order of the
// writes doesn't matter.

const MAX_WARNINGS = 6;
const CHECKED = new Set(['setNetwork', 'putProfile', 'undo', 'enrollHost', 'reattachHost']);

/** A record, and its text after the write. */
type Edit = readonly [kind: RecordKind, name: string, text: string | null];

interface Profile {
  readonly name: string;
  readonly tenant: string;
  readonly merge: boolean;
  /** Those of `files` that can be joined with others. */
  readonly joinable: ReadonlySet<string>;
  /** The joinable files that have `merge_how` or `merge_type`. */
  readonly withOwnRules: ReadonlySet<string>;
  /** The boot files that the sender may read, each with the keys that have a list. */
  readonly files: ReadonlyMap<string, ReadonlySet<string>>;
  /** For each of `files`, the top-level keys that have no value. */
  readonly emptyKeys: ReadonlyMap<string, ReadonlySet<string>>;
}

export function mayAffectNextVms(operations: Operations): boolean {
  return operations.some(({ type }) => CHECKED.has(type));
}

/** Must run before the write. The sender must be allowed to read networks. */
export function* warningsOfNextVms(
  operations: Operations,
  sender: Identity,
  { feed, networks }: { readonly feed: ChangeFeed; readonly networks: Networks },
): Steps<string[]> {
  const edits = feed.read((view) => operations.flatMap((one) => editsOf(view, one)));
  const texts = new Map(edits.map(([kind, name, text]) => [`${kind} ${name}`, text]));
  const after = (kind: RecordKind, name: string): string | null => {
    const text = texts.get(`${kind} ${name}`);
    return text === undefined ? feed.read((view) => view.registry().row(kind, name)?.value ?? null) : text;
  };
  const all = new Map(networks.enrolling);
  for (const [kind, name, text] of edits) if (kind === 'network') all.set(name, parseNetwork(text));
  const edited = new Set(
    edits.map(([kind, name]) =>
      kind === 'file' ? profileNameOf(fileOwnerOf(name)) : kind === 'profile' && name,
    ),
  );
  const growth = feed.read((view) => growthOf(view, operations, edits));
  const [warnings, profiles] = [[] as string[], new Map<string, Profile>()];
  for (const [name, network] of all) {
    const { enroll = [], enrollChoices = [] } = network;
    const names = [...new Set([...enroll, ...enrollChoices])];
    const isEdited = texts.has(`network ${name}`) || names.some((one) => edited.has(one));
    if (warnings.length >= MAX_WARNINGS || !(isEdited || growth.has(name))) continue;
    warnings.push(...feed.read((view) => [...checkHosts(view, name, network, growth.get(name) ?? 0)]));
    if (!isEdited || enroll.length === 0) continue;
    const defaultMode = feed.read(readStandardMode);
    const blocksBoot = (one?: Network) => one?.enroll?.length && (one.session ?? defaultMode) === 'required';
    if (blocksBoot(network) && !blocksBoot(networks.get(name))) warnings.push(tokenWarning(name));
    for (const one of names) {
      if (!profiles.has(one)) profiles.set(one, readProfile(one, sender, after));
      yield;
    }
    const offered = names.flatMap((one) => profiles.get(one) ?? []);
    warnings.push(...checkProfiles(name, network, offered));
  }
  return warnings.slice(0, MAX_WARNINGS);
}

/** Returns the warnings for a write that changes the default session mode to `required`. */
export function warningsOfRequiredTokens(networks: Networks): string[] {
  const affected = networks.enrolling.filter(([, { session }]) => session === null);
  return affected.slice(0, MAX_WARNINGS).map(([name]) => tokenWarning(name));
}

function tokenWarning(network: string): string {
  return (
    `the network ${quote(network)} enrolls new VMs and requires session tokens. A VM that boots with cloud-init's OpenStack or NoCloud source gets 401 instead of its boot files. ` +
    `Unless all VMs use the EC2 source or metad's snippet on a cloud-init drive, make tokens optional: run metadctl network set ${network} --session reported`
  );
}

export function editsOf(view: StateView, operation: Operations[number]): Edit[] {
  if (operation.type === 'undo') {
    const { version } = operation;
    const entry = view.history({ before: version, limit: 1 }).find((one) => one.version === version);
    return [...(entry?.changes ?? view.effects().keptRecords(version))].flatMap(({ kind, path, before }) =>
      isRecordKind(kind) ? [[kind, path, before] as const] : [],
    );
  }
  if (operation.type === 'setNetwork') {
    const { name, value } = operation;
    return [
      ['network', name, value ? JSON.stringify({ ...readNetwork(view, name), ...JSON.parse(value) }) : null],
    ];
  }
  if (operation.type !== 'putProfile') return [];
  const present = view.registry().profile(operation.name);
  const { name, files, tenant = present?.tenant, merge = present?.merge } = operation;
  const ofFiles = (files ? BOOT_FILES : []).map(
    (file): Edit => ['file', `${profilePathOf(name)}/${file}`, new Map(files).get(file) ?? null],
  );
  return (operation.tenant ?? operation.merge) === undefined
    ? ofFiles
    : [...ofFiles, ['profile', name, JSON.stringify({ tenant, merge })]];
}

/** By network: how many enrolled hosts the write adds. */
function growthOf(view: StateView, operations: Operations, edits: readonly Edit[]): Map<string, number> {
  const homeOf = (name: string) => view.registry().host(name)?.enrolled?.network;
  const entered = edits.flatMap(([kind, name, text]) => {
    const host: HostRecord | null = kind === 'host' ? JSON.parse(text ?? 'null') : null;
    return host?.enrolled && host.enrolled.network !== homeOf(name) ? host.enrolled.network : [];
  });
  const reattached = new Set(operations.map((one) => one.type === 'reattachHost' && one.name));
  for (const one of operations) {
    if (one.type === 'enrollHost') entered.push(one.network);
    if (one.type !== 'putHost' || !reattached.has(one.name)) continue;
    const networks = one.macs?.map(networkNameOf) ?? [];
    if (!networks.includes(homeOf(one.name) ?? '')) entered.push(...networks.slice(0, 1));
  }
  return new Map([...Map.groupBy(entered, String)].map(([network, { length }]) => [network, length]));
}

function readProfile(
  name: string,
  sender: Identity,
  after: (kind: RecordKind, name: string) => string | null,
): Profile {
  const [path, files] = [profilePathOf(name), new Map<string, Set<string>>()];
  const [joinable, emptyKeys] = [new Set<string>(), new Map<string, Set<string>>()];
  const withOwnRules = new Set<string>();
  for (const file of allows(sender, 'read', bootPathOf(path)) ? BOOT_FILES : []) {
    // The `meta-data` of all profiles are merged.
    const base64 = file === 'meta-data' ? null : after('file', `${path}/${file}`);
    if (base64 === null) continue;
    const bytes = Buffer.from(base64, 'base64');
    files.set(file, new Set(listsIn(bytes)));
    emptyKeys.set(file, new Set(emptyKeysIn(bytes)));
    if (JOINED_FILES.includes(file) && findJoinObstacle(bytes) === null) joinable.add(file);
    if (joinable.has(file) && findJoinRefusal(bytes) !== null) withOwnRules.add(file);
  }
  const { tenant = '', merge = false } = JSON.parse(after('profile', name) ?? '{}');
  return { name, files, emptyKeys, joinable, withOwnRules, tenant, merge };
}

function* checkHosts(
  view: StateView,
  name: string,
  { enroll, enrollLimit }: Network,
  added: number,
): Iterable<string> {
  const [hosts, limit] = [countEnrolled(view, name), enrollLimit ?? DEFAULT_ENROLL_LIMIT];
  if (enroll?.length && hosts + added >= limit)
    yield `the network ${quote(name)} has reached its limit of ${limit} enrolled hosts, so its next VM is refused; run metadctl host prune to remove the hosts of deleted VMs, or raise the limit with metadctl network set ${name} --enroll-limit N`;
}

/** `profiles` are in the order in which a VM gets them. It gets those of `enroll`, and any of the others. */
function* checkProfiles(
  name: string,
  { enroll = [], tenant = '' }: Network,
  profiles: readonly Profile[],
): Iterable<string> {
  const vmWith = (...some: Profile[]) => {
    const tags = some.filter((one) => !enroll.includes(one.name)).map((one) => quote(one.name));
    return `a new VM in the network ${quote(name)}${tags.length > 0 ? ` that is tagged ${tags.join(' and ')}` : ''}`;
  };
  for (const one of profiles)
    if (one.tenant !== '' && one.tenant !== tenant)
      yield `any new VM in the network ${quote(name)} can read the profile ${quote(one.name)} of the tenant ${quote(one.tenant)}`;
  if (enroll.length === MAX_HOST_PROFILES && profiles.length > enroll.length)
    yield `${vmWith()} is refused if its tags select an additional profile, because the network already gives every new VM ${MAX_HOST_PROFILES} profiles, which is the maximum for a host; remove a profile from the network's enroll list`;
  const having = (file: string) => profiles.filter(({ files }) => files.has(file));
  const lastFixed = (some: readonly Profile[]) => some.findLast((one) => enroll.includes(one.name));
  for (const file of BOOT_FILES)
    for (const [at, winner] of having(file).entries()) {
      const earlier = having(file).slice(0, at);
      const loser = lastFixed(earlier) ?? (at === 1 ? earlier[0] : undefined);
      if (winner.merge && winner.joinable.has(file)) {
        const odd = earlier
          .slice(loser ? earlier.indexOf(loser) : 0)
          .find(({ joinable }) => !joinable.has(file));
        if (odd)
          yield `${vmWith(odd, winner)} loses the ${file} of the profile ${quote(odd.name)}, which can't be joined with the file of a later profile; see docs/operations/profiles.md#files-that-add-up`;
        const reordering = loser && [loser, winner].find(({ withOwnRules }) => withOwnRules.has(file));
        if (reordering)
          yield `${vmWith(loser, winner)} may apply its profiles in reverse order, because the ${file} of ${quote(reordering.name)} has merge_how or merge_type; remove that key`;
      } else if (loser)
        yield `${vmWith(loser, winner)} loses the ${file} of the profile ${quote(loser.name)}, because the ${file} of ${quote(winner.name)} replaces it; ${winner.joinable.has(file) && loser.joinable.has(file) ? `to join them, run metadctl profile set ${winner.name} --merge; ` : ''}see docs/operations/enrollment.md#warnings`;
    }
  const winners = (file: string) =>
    having(file).filter((_, at, all) =>
      all.slice(at + 1).every((later) => later.merge || !enroll.includes(later.name)),
    );
  for (const file of JOINED_FILES)
    for (const { key, earlier, later } of findDroppedLists(file, winners(file), enroll))
      yield `${vmWith(earlier, later)} loses ${quote(key)} in the ${file} of the profile ${quote(earlier.name)}. The later profile ${quote(later.name)} overrides that list with an empty key. To keep the list, remove the empty key; to drop it, set the key to null`;
  for (const vendor of winners('vendor-data'))
    for (const user of winners('user-data')) {
      const lost = [...(vendor.files.get('vendor-data') ?? [])].filter((key) =>
        user.files.get('user-data')?.has(key),
      );
      if (lost.length > 0 && user !== vendor)
        yield `${vmWith(vendor, user)} loses ${quote(lost.join(', '))} in the vendor-data of ${quote(vendor.name)}. The user-data of the profile ${quote(user.name)} has that list too, and replaces it; put all entries into one file`;
    }
}

/** Finds the empty keys that drop a list of an earlier profile. Every VM gets the profiles in `enroll`. */
function findDroppedLists(file: string, profiles: readonly Profile[], enroll: readonly string[]) {
  const owners = new Map<string, Profile>();
  const dropped = new Map<string, { key: string; earlier: Profile; later: Profile }>();
  for (const later of profiles.filter(({ joinable }) => joinable.has(file))) {
    for (const key of later.emptyKeys.get(file) ?? []) {
      const earlier = owners.get(key);
      if (earlier && later.merge) dropped.set(key, { key, earlier, later });
    }
    for (const path of later.files.get(file) ?? []) {
      const key = path.replace(/\..*/, '');
      if (enroll.includes(later.name) || !owners.has(key)) owners.set(key, later);
      // An empty key is harmless unless it is the last value.
      if (enroll.includes(later.name)) dropped.delete(key);
    }
  }
  return [...dropped.values()].slice(0, MAX_WARNINGS);
}
