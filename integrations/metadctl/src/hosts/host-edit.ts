import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Grant, grantForNewAddress, grantOf } from '../../../operator-shared/src/grant.ts';
import { editGrant } from '../../../operator-shared/src/grant-edit.ts';
import {
  type AddressGrant,
  grantsDiffer,
  networksAfterMove,
} from '../../../operator-shared/src/hosts/host.ts';
import { planChange } from '../../../operator-shared/src/hosts/host-changes.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { parseAddress } from '../framework/argument-parsers.ts';
import { type BootFiles, readFlaggedBootFiles } from '../framework/boot-files.ts';
import { conflict, usageError } from '../framework/command-error.ts';
import { type ManageSession, withClient } from '../framework/manage-command.ts';
import { type PlannedWrite, writeCommand, writeRetrying } from '../framework/write.ts';
import { changedValuesAdder } from './changed-values.ts';
import { planBoot, withoutSeedKey } from './cloud-init.ts';
import { type SelectedHost, selectExistingHost } from './find-host.ts';
import { expectRemovable, REMOVE_RULE } from './grant-flags.ts';
import {
  addHostOptions,
  expectMerge,
  expectUsable,
  type HostFlags,
  REMOVE_FILE_OPTION,
  readOwners,
  settingsOf,
} from './host-flags.ts';
import { readProfiles } from './profiles.ts';
import {
  adviseOnSize,
  expectShareable,
  type HostFilter,
  planTogether,
  selectSeveral,
} from './several-hosts.ts';
import { addressesToReach, warningsOfUnreached } from './unreached-networks.ts';

interface EditFlags extends HostFlags, HostFilter {
  readonly address?: string;
  readonly like?: string;
}

interface Edit {
  readonly flags: EditFlags;
  readonly files: BootFiles | null;
  /** It takes further reads, so it is null unless the user sees the plan before the write. */
  readonly addValues: ReturnType<typeof changedValuesAdder> | null;
}

const EDIT_NOTES = `
Up to 1,000 hosts change in one write, after a confirmation prompt.

  metadctl host edit web-1 web-2 --path role=/roles/web
  metadctl host edit --prefix web- --cloud-init web.yaml`;

export function editCommand(): Command {
  const edit = writeCommand(
    'edit',
    'Change the settings, access rules or cloud-init files of one or more hosts.',
  )
    .argument(
      '[host...]',
      'Names, addresses or IDs of the hosts. ' +
        'If you specify a host by address, changes to the /self mapping and access rules apply only to that address',
    )
    .option('--prefix <text>', 'Edit all hosts whose name starts with this text', parseFilter)
    .option('--of_tenant <name>', 'Edit all hosts that belong to this tenant', parseFilter);
  return addHostOptions(edit)
    .option(...REMOVE_RULE)
    .option(
      '--reset_rules',
      'Let the host read exactly the paths in its /self mapping, by removing its other allow rules. Forbid rules stay',
    )
    .option(...REMOVE_FILE_OPTION)
    .addOption(
      new Option('--remove_identity', 'Stop issuing identity tokens (JWTs) to the host').conflicts([
        'audience',
        'claim',
      ]),
    )
    .option(
      '--address <address>',
      "Replace the host's IP address with this IP address, or the host's MAC address with this MAC address",
      parseAddress,
    )
    .option(
      '--like <address>',
      "Copy the /self mapping and access rules from this address of the host to the host's other addresses",
      parseAddress,
    )
    .addHelpText('after', EDIT_NOTES)
    .action((texts: readonly string[], flags: EditFlags, command: Command) => {
      const files = readFlaggedBootFiles(flags.cloud_init);
      const hasFilter = (flags.prefix ?? flags.of_tenant) !== undefined;
      if (hasFilter === texts.length > 0)
        throw usageError('either name the hosts, or select them with --prefix or --of-tenant');
      const only = texts.length === 1 ? texts[0] : undefined;
      if (only === undefined) expectShareable(flags, files);
      return withClient(command, async (session) => {
        await readProfiles(flags.profile, session);
        const isReviewed = flags.dry_run || (only === undefined && !flags.yes);
        const addValues = isReviewed ? changedValuesAdder(flags, session) : null;
        const planOne = (host: SelectedHost) => planEdit(host, { flags, files, addValues }, session);
        const plan = async () => {
          const one = only === undefined ? null : await selectExistingHost(only, session);
          const hosts = one === null ? await selectSeveral(texts, flags, session) : [one];
          const grants = hosts.flatMap(({ host }) => [
            ...host.addressGrants,
            ...(host.record ? [grantOf(host.record)] : []),
          ]);
          expectRemovable(grants, flags);
          return one === null ? planTogether(hosts, planOne, files) : planOne(one);
        };
        const writing = writeRetrying(plan, flags, session);
        return only === undefined ? writing.catch(adviseOnSize) : writing;
      });
    });
}

/** Refuses an empty filter, because an unset variable in a script must not select all hosts. */
function parseFilter(text: string, earlier: string | undefined): string {
  if (earlier !== undefined) throw new InvalidArgumentError('Give this option only once.');
  if (text !== '') return text;
  throw new InvalidArgumentError('Expected a non-empty value.');
}

async function planEdit(
  selected: SelectedHost,
  { flags, files, addValues }: Edit,
  session: ManageSession,
): Promise<PlannedWrite> {
  const { host: before } = selected;
  expectUsable(flags, before);
  expectMerge(flags);
  const copiedGrant = grantToCopy(selected, flags.like);
  const edit = (grant: Grant) => editGrant(withoutSeedKey(copiedGrant ?? grant, before, files), flags);
  const replaced = replacedBy(selected, flags.address);
  const address = newAddress(replaced, flags.address);
  const addressGrants: AddressGrant[] = before.addressGrants.map((one) =>
    selected.addressGrants.includes(one)
      ? { address: (replaced.addressGrants.includes(one) ? address : null) ?? one.address, ...edit(one) }
      : { address: one.address, ...withoutSeedKey(one, before, files) },
  );
  if (replaced.addressGrants.length === 0 && address !== null)
    addressGrants.push({ address, ...edit(grantForNewAddress(before, networkNameOf(address))) });
  const network = flags.network ?? (address === null ? undefined : networksAfterMove(before, address));
  const edits = { files, instanceId: flags.instance_id, meta: flags.meta, removes: flags.remove_file };
  const boot = await planBoot(before, edits, session);
  const plan = planChange({
    before,
    addressGrants,
    edit: selected.isByAddress ? undefined : edit,
    owners: await readOwners(address === null ? [] : [address], flags, session),
    takeData: flags.take_data,
    settings: settingsOf({ ...flags, ...(network && { network }) }, addressGrants, before),
    boot,
  });
  const toReach = addressesToReach(
    address === null ? [] : [address],
    addressGrants.map((one) => one.address),
  );
  const warnings = [...(plan.warnings ?? []), ...(await warningsOfUnreached(toReach, session))];
  const name = printable(before.name ?? '');
  if (grantsDiffer(addressGrants))
    warnings.push(
      `the addresses of ${name} have different mappings or rules; see metadctl host show ${name}`,
    );
  const warned = { ...plan, warnings };
  if (!addValues || !before.record) return warned;
  // If the addresses differ, the first selected one stands for the host.
  const grant = selected.addressGrants[0] ?? grantOf(before.record);
  return await addValues(warned, before.record, [grant.rules, edit(grant).rules], boot?.files);
}

/** Returns the grant of the address in `--like`, or undefined without that flag. */
function grantToCopy({ host }: SelectedHost, address: string | undefined): Grant | undefined {
  const copiedGrant = host.addressGrants.find((one) => one.address === address);
  if (address === undefined || copiedGrant !== undefined) return copiedGrant;
  throw usageError(`--like: ${address} is not an address of this host`);
}

/** Narrows a whole host to its addresses of the new one's kind, so that a new IP address never releases a MAC address. */
function replacedBy(selected: SelectedHost, address: string | undefined): SelectedHost {
  if (address === undefined || selected.isByAddress) return selected;
  const addressGrants = selected.addressGrants.filter(
    (one) => isMacClient(one.address) === isMacClient(address),
  );
  return { ...selected, addressGrants };
}

/** Checks `--address`, and returns the new address. Null if the address stays. */
function newAddress({ host, addressGrants }: SelectedHost, address: string | undefined): string | null {
  if (address === undefined) return null;
  if (addressGrants.length > 1)
    throw usageError(
      `--address: ${printable(host.name ?? '')} has several addresses; pass the address to replace instead of the host name`,
    );
  if (address === addressGrants[0]?.address) return null;
  if (!host.addressGrants.some((one) => one.address === address)) return address;
  throw conflict(`--address: the host has ${address} already`);
}
