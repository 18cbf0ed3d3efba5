import { allNetworksOf } from '@metad/kv-store/internal/vm';
import type { HostVm, ManagedHost } from '@metad/metad-api/client';
import { guestNameOf } from '@metad/metad-api/internal/vm';
import { HOST_MEMBERS, membersOf } from '@metad/metad-api/internal/vm/host-members';
import type { Command } from 'commander';
import { enrolledText } from '../../../operator-shared/src/differences.ts';
import { type Grant, releasedGrantsOf } from '../../../operator-shared/src/grant.ts';
import { conditionLabel, conditionLines } from '../../../operator-shared/src/hosts/conditions.ts';
import {
  type AddressGrant,
  firstGrant,
  grantsDiffer,
  type Host,
} from '../../../operator-shared/src/hosts/host.ts';
import { identityFields } from '../../../operator-shared/src/hosts/host-changes.ts';
import { withProfileKey } from '../../../operator-shared/src/hosts/profile-changes.ts';
import { describeDrive, describeReboot, REBOOT_RISK } from '../../../operator-shared/src/reboots.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { type ManageSession, manageCommand } from '../framework/manage-command.ts';
import { formatTable } from '../framework/output.ts';
import { HOST_ARGUMENT, OR_BY_VM, readCondition, selectExistingHost } from './find-host.ts';
import { formatGrant, shownGrant } from './grant-output.ts';
import { formatLastRequest, type LastRequest, readLastRequest } from './last-request.ts';
import { filesWithOrigins } from './profiles.ts';

export function showCommand(): Command {
  return manageCommand('show', "Show a host's addresses, /self mapping, access rules, IDs and settings.")
    .argument(...HOST_ARGUMENT)
    .sessionAction(async (session, text: string) => {
      const { host: listed, addressGrants } = await selectExistingHost(text, session, OR_BY_VM);
      const record = await withBootDetails(listed, session);
      const condition = record && (await readCondition(record.name, session));
      const host = { ...listed, record: condition ? { ...record, condition } : record };
      const warnings = [...(host.record?.warnings ?? []), ...(host.record?.macWarnings ?? [])];
      const [last, vm] = await Promise.all([readLastRequest(host, session), readVm(host, session)]);
      const risk = vm?.reboot === 'at-risk' ? [`${REBOOT_RISK}; ${vm.remedy}`] : [];
      const documents = documentsOf(host, addressGrants).map((one) => ({
        ...one,
        lastRequest: last.request,
        ...(vm && { vm }),
        ...(warnings.length > 0 && { warnings }),
      }));
      session.show(documents, {
        table: () =>
          [
            formatHost(host, { last, vm }),
            ...[...warnings, ...risk].map((one) => `warning: ${printable(one)}`),
            ...(condition?.remedy ? ['', ...conditionLines(host.name ?? '', condition)] : []),
          ].join('\n'),
        value: () => addressGrants.map(({ address }) => address).join('\n'),
      });
    });
}

/**
 * Adds the node's warnings on a host's boot files, and the files of its profiles. That takes another request: the host
 * was found through a list, which has neither.
 */
async function withBootDetails(
  { record }: Host,
  { client, signal }: ManageSession,
): Promise<ManagedHost | null> {
  if (record === null || (record.files.length === 0 && record.profiles === undefined)) return record;
  const state = await client.hosts.get(record.name, { signal });
  return state.found ? state.value : record;
}

/** Reads the running VM of a host. Undefined if no gateway reports one. */
async function readVm({ record }: Host, { client, signal }: ManageSession): Promise<HostVm | undefined> {
  if (record?.macs === undefined) return undefined;
  const { hosts } = await client.fleet.roster({ name: record.name, signal });
  return hosts[0]?.vm;
}

/** What the nodes have seen of a host's guest. */
interface Seen {
  readonly last: LastRequest;
  readonly vm: HostVm | undefined;
}

/**
 * Returns the JSON output of a host: one document for each of `addressGrants`, or one without an address if there is
 * none.
 */
export function documentsOf(host: Host, addressGrants: readonly AddressGrant[]): object[] {
  const { name, record } = host;
  const recordFields = record && {
    id: record.id,
    instanceId: record.instanceId,
    tenant: null,
    session: null,
    ...membersOf(record),
    identity: record.identity ?? null,
    ...(record.enrolled && { enrolled: record.enrolled }),
    ...(record.condition && { condition: record.condition }),
    addresses: record.addresses,
    ...(record.macs && { macs: record.macs }),
    networks: allNetworksOf(record),
    ...(record.profiles && { profiles: record.profiles }),
    files: record.files,
    ...(record.profileFiles && { profileFiles: record.profileFiles }),
    differs: Object.keys({ ...record.differs, ...record.macsDiffer }),
    ...(record.next && {
      next: Object.fromEntries(
        [...releasedGrantsOf(record)].map(([network, grant]) => [network, shownGrant(grant)]),
      ),
    }),
  };
  if (addressGrants.length === 0)
    return [{ name, address: null, ...shownGrant(firstGrant(host)), ...recordFields }];
  return addressGrants.map((one) => ({ name, address: one.address, ...shownGrant(one), ...recordFields }));
}

function formatHost(host: Host, seen: Seen): string {
  const { addressGrants } = host;
  const name = printable(host.name ?? '-');
  const title = `${name}  ${addressGrants.map(({ address }) => address).join(' ') || '(no address)'}`;
  const linesOf = (grant: Grant) => formatGrant(withProfileKey(grant, host.record?.profiles));
  // A host remembers the grant of an address that it has released. Its next address in that network gets no more access
  // than that.
  const next = [...releasedGrantsOf(host.record)].flatMap(([network, grant]) => [
    '',
    `the host's next address in ${network} gets at most this access:`,
    ...formatGrant(grant),
  ]);
  if (!grantsDiffer(addressGrants))
    return [title, ...linesOf(firstGrant(host)), ...formatRecord(host, seen), ...next].join('\n');
  return [
    title,
    ...formatRecord(host, seen),
    ...addressGrants.flatMap((one) => ['', one.address, ...linesOf(one)]),
    ...next,
    '',
    `The addresses have different mappings or rules. To make them equal, run metadctl host edit ${name} --like ADDRESS.`,
  ].join('\n');
}

function formatRecord({ record }: Host, { last, vm }: Seen): string[] {
  const lastAsked = formatLastRequest(last);
  if (record === null) return [`  last asked:  ${printable(lastAsked)}`];
  const { id, condition, profiles = [] } = record;
  const files = filesWithOrigins(record.files, record.profileFiles);
  const members = Object.entries(membersOf(record)).map(([name, value]) => {
    const member = HOST_MEMBERS.find(([one]) => one === name)?.[1];
    return [
      member?.row ?? member?.heading.toLowerCase() ?? printable(name),
      value === true ? 'yes' : String(value),
    ] as const;
  });
  const networks = allNetworksOf(record);
  const { audiences = [], claims = [] } = identityFields(record.identity);
  const rows = Object.entries({
    id,
    enrolled: record.enrolled ? `for ${enrolledText(record.enrolled)}` : '',
    condition:
      condition && record.enrolled
        ? conditionLabel(condition) + (condition.remedy ? '' : `: ${condition.message}`)
        : '',
    'host name': record.enrolled
      ? `${guestNameOf(record.enrolled) || record.name}, unless meta-data sets one`
      : '',
    ...Object.fromEntries(members),
    audiences: audiences.join(' '),
    claims: claims.join(' '),
    networks: networks.join() === 'default' ? '' : networks.join(' '),
    profiles: profiles.join(','),
    'boot files': files.join(record.profileFiles ? ', ' : ' '),
    vm: vm ? `${vm.name} on ${vm.gateway}` : '',
    uuid: vm?.uuid ?? '',
    product: vm?.product ?? '',
    drive: describeDrive(vm),
    reboot: vm || (files.length > 0 && !(record.enrolled && condition?.vm)) ? describeReboot(vm) : '',
    'last asked': lastAsked,
  }).filter(([, value]) => value !== '');
  return [formatTable(rows.map(([label, value]) => [`  ${label}:`, printable(value)]))];
}
