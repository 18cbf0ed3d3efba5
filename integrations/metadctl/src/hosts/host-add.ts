import { networkNameOf } from '@metad/kv-store/internal/portable';
import { defaultGrant } from '@metad/kv-store/internal/vm/host-model';
import type { Command } from 'commander';
import { fromStored, type Grant, grantForNewAddress, isEmpty } from '../../../operator-shared/src/grant.ts';
import { editGrant } from '../../../operator-shared/src/grant-edit.ts';
import { warningsOfEmptyBoot } from '../../../operator-shared/src/hosts/held-networks.ts';
import {
  firstGrant,
  grantsDiffer,
  type Host,
  waitingNetworks,
} from '../../../operator-shared/src/hosts/host.ts';
import { planChange } from '../../../operator-shared/src/hosts/host-changes.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { collect, parseAddress, parseHostName } from '../framework/argument-parsers.ts';
import { type BootFiles, readFlaggedBootFiles } from '../framework/boot-files.ts';
import { conflict, usageError } from '../framework/command-error.ts';
import { type ManageSession, withClient } from '../framework/manage-command.ts';
import { type PlannedWrite, writeCommand, writeRetrying } from '../framework/write.ts';
import { planBoot, withoutSeedKey } from './cloud-init.ts';
import { describeLabel, readHost } from './find-host.ts';
import {
  addHostOptions,
  expectMerge,
  expectUsable,
  type HostFlags,
  readOwners,
  settingsOf,
} from './host-flags.ts';
import { readProfiles } from './profiles.ts';
import { addressesToReach, warningsOfUnreached } from './unreached-networks.ts';

interface Addition {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly flags: HostFlags;
  readonly files: BootFiles | null;
}

export function addCommand(): Command {
  const add = writeCommand('add', 'Register a machine as a host, or add addresses to an existing host.')
    .argument(
      '<name>',
      'Name of the host, such as web-3. A new host can read the data at /nodes/NAME, which it also sees at /self/node',
      parseHostName,
    )
    .argument(
      '[addresses...]',
      'IP or MAC addresses of the host. Write ADDRESS@NETWORK for an address outside the default network',
      collect(parseAddress),
    );
  return addHostOptions(add).action(
    (name: string, addresses: readonly string[], flags: HostFlags, command: Command) => {
      if (addresses.length === 0 && flags.network === undefined)
        throw usageError(
          'specify an address for the host, or pass --network if a DHCP hook will bind the address later',
        );
      const files = readFlaggedBootFiles(flags.cloud_init);
      const addition = { name, addresses, flags, files };
      return withClient(command, (session) =>
        writeRetrying(() => planAddition(addition, session), flags, session),
      );
    },
  );
}

async function planAddition(
  { name, addresses, flags, files }: Addition,
  session: ManageSession,
): Promise<PlannedWrite> {
  const before = await readHost(name, session);
  expectUsable(flags, before);
  expectMerge(flags);
  expectSameTenant(flags, before);
  const profiles = await readProfiles(flags.profile, session);
  const hostHasAddress = (address: string) => before.addressGrants.some((one) => one.address === address);
  const newAddresses = addresses.filter((address) => !flags.take_over || !hostHasAddress(address));
  const owners = await readOwners(newAddresses, flags, session);
  // The flags change the grants of all addresses.
  const edit = (grant: Grant) => editGrant(withoutSeedKey(grant, before, files), flags);
  // A host without any grant starts with the default: it may read its own data. Otherwise a new address starts with the
  // grant that the cluster would give it.
  const hasNoGrant = before.addressGrants.length === 0 && isEmpty(firstGrant(before));
  const initialGrant = hasNoGrant ? fromStored(defaultGrant(name)) : undefined;
  const addressGrants = [
    ...before.addressGrants.map((one) => ({ address: one.address, ...edit(one) })),
    ...newAddresses.map((address) => ({
      address,
      ...edit(initialGrant ?? grantForNewAddress(before, networkNameOf(address))),
    })),
  ];
  // A host can be in a network in which it has no address yet, and wait for a DHCP hook there. A write of addresses
  // would remove it from such networks, unless the write lists them.
  const statesNetworks =
    flags.network !== undefined ||
    (newAddresses.length > 0 && waitingNetworks(before, before.addressGrants).length > 0);
  const network = statesNetworks && [...(flags.network ?? []), ...(before.record?.networks ?? [])];
  const plan = planChange({
    before,
    addressGrants,
    edit,
    initialGrant,
    owners,
    takeData: flags.take_data,
    settings: settingsOf({ ...flags, ...(network && { network }) }, addressGrants, before),
    boot: await planBoot(before, { files, instanceId: flags.instance_id, meta: flags.meta }, session),
  });
  const all = addressGrants.map(({ address }) => address);
  const hasSeed = addressGrants.some(({ mapping }) => mapping.has('/cloud-init'));
  const hasFiles = files !== null || hasSeed || profiles.some((one) => one.files.length > 0);
  const bare = before.record === null && !hasFiles ? [{ name, addresses }] : [];
  const warnings = [
    ...(plan.warnings ?? []),
    ...(await warningsOfUnreached(addressesToReach(newAddresses, all), session)),
    ...(await warningsOfEmptyBoot(bare, 'to avoid this, pass --cloud-init when you run host add', session)),
  ];
  const label = before.record === null && (await describeLabel(name, session));
  if (label) warnings.push(`${name} is a new host, although ${label}`);
  if (grantsDiffer(addressGrants))
    warnings.push(
      `the addresses of ${name} have different mappings or rules, so a new address gets only the access that the host's other addresses in the same network have in common; see metadctl host show ${name}`,
    );
  return { ...plan, warnings };
}

/**
 * Refuses to add to a host of another tenant. All tenants share one space of names, so two that choose the same name
 * would get one host, and each other's secrets.
 */
function expectSameTenant({ tenant, take_data }: HostFlags, { record }: Host): void {
  if (take_data || tenant === undefined || record?.tenant === undefined || record.tenant === tenant) return;
  const name = printable(record.name);
  throw conflict(
    `${name} belongs to the tenant ${printable(record.tenant)}; choose another name, or change the tenant of that host with metadctl host edit ${name} --tenant NAME --take-data`,
  );
}
