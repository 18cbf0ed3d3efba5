import { networkNameOf } from '@metad/kv-store/internal';
import { byKind, MAX_HOST_ADDRESSES } from '@metad/kv-store/internal/vm';
import { BOOT_FILES } from '@metad/kv-store/internal/vm/host-model';
import type { BootFile, ManagedHost } from '@metad/metad-api/client';
import { HOST_MEMBERS, mapMembers } from '@metad/metad-api/internal/vm/host-members';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { GrantFlags } from '../../../operator-shared/src/grant-edit.ts';
import { type AddressGrant, exists, type Host } from '../../../operator-shared/src/hosts/host.ts';
import type { Settings } from '../../../operator-shared/src/hosts/host-changes.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { collect, parseNetwork, parseProfiles } from '../framework/argument-parsers.ts';
import { type CommandError, conflict, usageError } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { collectMeta, type MetaValues } from '../framework/meta-values.ts';
import { withHyphens } from '../framework/option-spelling.ts';
import type { WriteFlags } from '../framework/write.ts';
import { readOwner } from './find-host.ts';
import { addGrantOptions } from './grant-flags.ts';

/** The options that `host add` and `host edit` share. Each of `HOST_MEMBERS` has one, too. */
export interface HostFlags extends WriteFlags, GrantFlags {
  readonly cloud_init?: readonly string[];
  readonly profile?: readonly string[];
  readonly meta?: MetaValues;
  readonly instance_id?: string;
  readonly tenant?: string;
  readonly merge?: boolean | undefined;
  readonly no_merge?: true | undefined;
  readonly network?: readonly string[];
  /** The JWT audiences for which the host may get identity tokens. */
  readonly audience?: readonly string[];
  /** Further JWT claims of the host's identity tokens, each as `NAME=VALUE`. */
  readonly claim?: readonly string[];
  readonly remove_identity?: true;
  readonly remove_file?: readonly BootFile[];
  readonly take_over?: true;
  readonly take_data?: true;
}

export const TAKE_OVER = [
  '--take_over',
  'Assign the address to this host even if the address belongs to another host, or has its own /self mapping or access rules',
] as const;

export const TAKE_DATA = [
  '--take_data',
  "Allow a host or a profile to pass to another tenant, with its data and cloud-init files, or to keep the data of another tenant's removed host or profile with the same name",
] as const;

export const CLOUD_INIT_OPTION = [
  '--cloud_init <file|folder>',
  'Store a cloud-init file, such as user-data. ' +
    'If you pass a folder, its files replace all stored cloud-init files. ' +
    'Use - to read user-data from standard input (repeatable)',
  collect(String),
] as const;

export const REMOVE_FILE_OPTION = [
  '--remove_file <name>',
  'Remove a stored cloud-init file, such as user-data (repeatable)',
  collect(parseBootFile),
] as const;

function parseBootFile(text: string): BootFile {
  const file = BOOT_FILES.find((one) => one === text);
  if (file === undefined) throw new InvalidArgumentError(`Expected one of ${BOOT_FILES.join(', ')}.`);
  return file;
}

export function sessionOption(flag: string, help: string): Option {
  return new Option(`${flag} <mode>`, help).choices(['off', 'reported', 'required', 'default']);
}

export function noMergeOption(): Option {
  return new Option(
    '--no_merge',
    'Turn off --merge, so that this user-data and vendor-data replace the same files from profiles that are applied earlier. ' +
      'New hosts and profiles start with merging off',
  ).implies({
    merge: false,
  });
}

/** Refuses `--merge` together with `--no-merge`. */
export function expectMerge({ merge, no_merge }: Pick<HostFlags, 'merge' | 'no_merge'>): void {
  // Commander's `conflicts` would also refuse the value that `--no-merge` implies.
  if (merge && no_merge) throw usageError('give either --merge or --no-merge');
}

export function addHostOptions(command: Command): Command {
  addGrantOptions(command)
    .option(...CLOUD_INIT_OPTION)
    .option(
      '--profile <list>',
      'Profiles (shared cloud-init files and data) for the host, separated by commas, such as base,web. ' +
        'Later profiles override earlier profiles. Pass "" for no profiles',
      parseProfiles,
    )
    .option(
      '--meta <key=value>',
      "Set a key in the host's cloud-init meta-data. KEY= with no value removes the key (repeatable)",
      collectMeta,
    );
  for (const [, { type, flag, argument, help }] of HOST_MEMBERS)
    command.addOption(
      type === 'session'
        ? sessionOption(flag, help)
        : new Option(type === 'switch' ? flag : `${flag} <${argument}>`, help),
    );
  return command
    .addOption(noMergeOption())
    .option(
      '--network <network>',
      "Allow a DHCP server's hook script to assign the host an address in this network later, with metadctl host bind (repeatable)",
      collect(parseNetwork),
    )
    .option(
      '--audience <audience>',
      "Allow the host to request identity tokens (JWTs) for this audience. Replaces the host's current audiences (repeatable)",
      collect(String),
    )
    .option(
      '--claim <name=value>',
      "Custom claim to include in the host's identity tokens (JWTs). Replaces the host's current custom claims (repeatable)",
      collect(parseTokenClaim),
    )
    .option(...TAKE_OVER)
    .option(...TAKE_DATA);
}

function parseTokenClaim(text: string): string {
  if (text.indexOf('=') < 1) throw new InvalidArgumentError('Expected NAME=VALUE.');
  return text;
}

/**
 * Returns the host's new settings for identity tokens: null removes them, and undefined keeps them. The audiences are
 * sorted as in the cluster, so that an equal list is not a change.
 */
function identityOf(
  { audience, claim, remove_identity }: HostFlags,
  record: ManagedHost | null,
): Settings['identity'] {
  if (remove_identity) return null;
  if (audience === undefined && claim === undefined) return undefined;
  const audiences = audience ?? record?.identity?.audiences;
  if (audiences === undefined) throw usageError('--claim: the host needs an --audience, too');
  const claims =
    claim === undefined
      ? (record?.identity?.claims ?? {})
      : Object.fromEntries(claim.map((text) => text.split(/=(.*)/s, 2)));
  return { audiences: [...new Set(audiences)].sort(), claims };
}

/**
 * Turns the flags into the settings of a host. `addressGrants` are its addresses after the change, and the host's
 * `networks` always have those of its IP addresses.
 */
export function settingsOf(
  flags: HostFlags,
  addressGrants: readonly AddressGrant[],
  { record }: Host,
): Settings {
  const { network } = flags;
  const members = mapMembers(({ type, flag }, name) => {
    const given = Reflect.get(flags, flag.slice(2));
    if (given === false && !record?.[name]) return undefined;
    return type === 'session' && given === 'default' ? null : given;
  });
  const networksOfAddresses = byKind(addressGrants.map(({ address }) => address)).addresses.map(
    networkNameOf,
  );
  const networks = network && [...new Set([...network, ...networksOfAddresses])].sort();
  return { ...members, networks, profiles: flags.profile, identity: identityOf(flags, record) };
}

/** Throws a CommandError if a flag needs a host record, but the address belongs to no host. */
export function expectUsable(flags: HostFlags, { name, addressGrants }: Host): void {
  const ofMembers = HOST_MEMBERS.map(([, member]) => member.flag.slice(2));
  const unusable = [
    ...ofMembers,
    'network',
    'profile',
    'meta',
    'audience',
    'claim',
    'remove_identity',
    'remove_file',
    'take_over',
    'take_data',
    'cloud_init',
  ].find((one) => Reflect.get(flags, one) !== undefined);
  if (name !== null || unusable === undefined) return;
  const address = addressGrants[0]?.address;
  throw usageError(
    `${withHyphens(`--${unusable}`)}: ${address} belongs to no host; create one with metadctl host add NAME ${address} --take-over`,
  );
}

/** Reads the owners of addresses that a host is to get. Throws a CommandError if one is taken, unless it is taken over. */
export async function readOwners(
  addresses: readonly string[],
  { take_over: takesOver }: HostFlags,
  session: ManageSession,
): Promise<Map<string, Host>> {
  if (addresses.length > MAX_HOST_ADDRESSES)
    throw usageError(`a host can have at most ${MAX_HOST_ADDRESSES} addresses`);
  const owners = new Map<string, Host>();
  for (const address of addresses) {
    const owner = await readOwner(address, session);
    if (exists(owner) && !takesOver) throw addressTakenError(address, owner);
    owners.set(address, owner);
  }
  return owners;
}

function addressTakenError(address: string, { name }: Host): CommandError {
  const fault =
    name === null
      ? `${address} already has a mapping or rules`
      : `${address} already belongs to ${printable(name)}`;
  return conflict(
    `${fault}; change it with metadctl host edit ${address}, take it with --take-over, or remove it with metadctl host remove ${address}`,
  );
}
