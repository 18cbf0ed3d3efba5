import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import {
  fileOwnersOf,
  type HostRecord,
  JOINED_FILES,
  profileNameOf,
  type RegistryView,
  winningFiles,
} from '@metad/kv-store/internal/vm';
import { addressOf } from '../../core/http/client-name.ts';
import { MISSING, type ReadResult } from '../../core/render/read-result.ts';
import type { Steps } from '../../core/steps.ts';
import type { Boot, BootViews } from '../../core/view/boot-views.ts';
import { SEED } from '../../core/view/cloud-init.ts';
import { guestNameOf } from '../records/enrollment.ts';
import { documentOf } from '../records/tree-document.ts';
import { readMetaData, VALUE_WEIGHT, weigh } from './files/meta-data.ts';
import { EMPTY_MAP, isYamlMap, type Value, type YamlMap } from './files/value.ts';
import { joinFiles } from './user-data/join.ts';
import { findInSeed } from './views/find.ts';
import type { HostFacts, Seed } from './views/seed.ts';

export const BOOT_VIEWS: BootViews = { readFromSeed };

/**
 * Reads the `Boot` of a host; null if neither the host nor its profiles have boot files. `client` is one of its addresses,
 * and `profiles` are its `servedProfiles`.
 */
export function bootOf(
  registry: Pick<RegistryView, 'files' | 'merges'>,
  {
    name,
    host,
    profiles,
  }: { readonly name: string; readonly host: HostRecord; readonly profiles: HostRecord['profiles'] },
  client: string,
): (Boot & HostFacts) | null {
  const files = winningFiles(
    fileOwnersOf(name, profiles),
    (owner) => registry.files(owner),
    (owner) => registry.merges(owner),
  );
  if (files.length === 0) return null;
  const { instanceId, tenant, enrolled } = host;
  const names = { host: name, ...(enrolled && { vmLabel: guestNameOf(enrolled) }) };
  return { ...names, instanceId, tenant, ...addressesOf(host, client), ...macsOf(host, client), files };
}

/**
 * Returns a reader of the boot files that a host gets. The host and its profiles may each have a `meta-data`; it reads
 * the last of them. It joins several `user-data` or `vendor-data`.
 */
export function fileReader(
  registry: Pick<RegistryView, 'file'>,
  files: Boot['files'],
): (name: string) => Buffer | undefined {
  return (name) => {
    if (JOINED_FILES.includes(name))
      return joinFiles(
        name,
        files.flatMap((one) => (one.name === name && registry.file(one.owner, name)) || []),
      );
    const found = files.findLast((one) => one.name === name);
    return found && registry.file(found.owner, name);
  };
}

/** The field `profileFiles` of a document: for each boot file that comes from profiles, the names of those profiles. */
export function profileFilesOf(files: Boot['files']): { readonly profileFiles?: Map<string, string[]> } {
  const profileFiles = new Map<string, string[]>();
  for (const { name, owner } of files) {
    const profile = profileNameOf(owner);
    if (profile !== null) profileFiles.set(name, [...(profileFiles.get(name) ?? []), profile]);
  }
  return profileFiles.size === 0 ? {} : { profileFiles };
}

/**
 * A guest that is identified by its IP address is shown no NICs. It may have none of the host's MAC addresses, and
 * cloud-init would then configure no network.
 */
function macsOf({ addresses }: HostRecord, client: string): Pick<HostFacts, 'macs'> {
  if (!isMacClient(client)) return {};
  return { macs: [...new Set([client, ...addresses].filter(isMacClient).map(addressOf))].join(' ') };
}

/** Chooses the IPv4 and the IPv6 address that the guest is shown: the client's own, else one in its network, else any. */
function addressesOf({ addresses }: HostRecord, client: string): Pick<HostFacts, 'ipv4' | 'ipv6'> {
  const sameNetwork = addresses.filter((one) => networkNameOf(one) === networkNameOf(client));
  const all = [client, ...sameNetwork, ...addresses].filter((one) => !isMacClient(one)).map(addressOf);
  return {
    ipv4: all.find((one) => !one.includes(':')) ?? '',
    ipv6: all.find((one) => one.includes(':')) ?? '',
  };
}

/** The part of a `Seed` (the input of cloud-init's documents) that stays usable after its read transaction. */
type ParsedSeed = Required<Pick<Seed, 'metaData' | 'cache'>>;

const MAX_RECENT = 128;
/** A `meta-data` is cached only up to this size and 100 values. For a larger file, each request builds the EC2 view again. */
const [MAX_RECENT_BYTES, MAX_RECENT_WEIGHT] = [4096, 100 * VALUE_WEIGHT];

/** Caches the parsed `meta-data` and the EC2 view of the hosts that are booting. cloud-init requests a dozen paths in a row. */
export class RecentSeeds {
  readonly #byBoot = new Map<Boot, ParsedSeed>();

  of(boot: Boot, read: () => readonly Buffer[]): ParsedSeed {
    const known = this.#byBoot.get(boot);
    if (known !== undefined) return known;
    const files = read();
    const [first = EMPTY_MAP, ...later] = files.map(parseMetaData);
    const metaData = later.length === 0 ? first : new Map([first, ...later].flatMap((fields) => [...fields]));
    const parsed = { metaData, cache: {} };
    if (this.#byBoot.size === MAX_RECENT) this.#byBoot.clear();
    const bytes = files.reduce((sum, { length }) => sum + length, 0);
    if (bytes <= MAX_RECENT_BYTES && weigh(parsed.metaData) <= MAX_RECENT_WEIGHT)
      this.#byBoot.set(boot, parsed);
    return parsed;
  }
}

/**
 * Returns the file or the list of files that a host with boot files finds at a path of cloud-init, such as
 * `/latest/meta-data/`; null for none. `ipv4` replaces the host's IPv4 address.
 */
export function findBootFile(
  registry: Pick<RegistryView, 'file'>,
  boot: Boot,
  path: string,
  recent = new RecentSeeds(),
  ipv4 = boot.ipv4,
): string | Buffer | null {
  const file = fileReader(registry, boot.files);
  const { metaData, cache } = recent.of(boot, () =>
    boot.files.flatMap(({ owner, name }) => (name === 'meta-data' && registry.file(owner, name)) || []),
  );
  // Each `Boot` comes from `bootOf`.
  const host = boot as Boot & HostFacts;
  return findInSeed(
    { metaData, file, ...(ipv4 === host.ipv4 ? { cache, host } : { host: { ...host, ipv4 } }) },
    path,
  );
}

function parseMetaData(metaData: Buffer): YamlMap {
  const read = readMetaData(metaData);
  // This can't happen, as writes are checked. Fail anyway: with the defaults, the guest would boot without its SSH
  // keys.
  if (read.type === 'problem') throw new Error(`the stored ${read.problem.message}`);
  return read.value.fields;
}

/**
 * Generates the file at a source path from the data that the client sees at `/self/cloud-init`. If that branch has no
 * instance id, the path shows ordinary data, because cloud-init could not tell one instance from another.
 */
function* readFromSeed(path: string, read: (path: string) => Steps<ReadResult>): Steps<ReadResult> {
  // Read the instance id alone first, because a branch that is not a seed may be too large to read.
  const id = yield* read(`${SEED}/meta-data/instance-id`);
  if (id.type === 'missing') return yield* read(path);
  const seed = yield* read(SEED);
  if (seed.type !== 'tree') return MISSING;
  // The data tree has only texts and branches.
  const branch = documentOf(seed) as ReadonlyMap<string, Value>;
  const metaData = branch.get('meta-data');
  const file = (name: string): Buffer | undefined => {
    const text = branch.get(name);
    return typeof text === 'string' ? Buffer.from(text) : undefined;
  };
  const found = findInSeed({ metaData: isYamlMap(metaData) ? metaData : EMPTY_MAP, file, host: null }, path);
  return found === null ? MISSING : { type: 'leaf', value: found.toString() };
}
