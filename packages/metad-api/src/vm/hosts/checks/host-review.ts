import type { ContentCommand } from '@metad/kv-store';
import { isAtOrBelow, isMacClient, networkNameOf, type StateView } from '@metad/kv-store/internal';
import {
  bootPathOf,
  CLIENT_MODE_SETTING,
  type HostRecord,
  type PutHost,
  type PutProfile,
  profilePathOf,
  replacesData,
  type SessionMode,
} from '@metad/kv-store/internal/vm';
import { badRequest, type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { areSameFiles, WrittenFiles } from '../../boot-files/checks/written-files.ts';
import { findSessionProblem, readNetwork } from '../../networks/networks.ts';
import { UUID } from '../../records/gateway-protocol.ts';
import { keyCommands, NO_POLICY } from '../../sessions/policy.ts';

interface ReviewedWrite {
  readonly operations: readonly ContentCommand[];
  readonly warnings: readonly string[];
}

const MAX_WARNINGS = 5;
/** The MAC addresses that no gateway serves: those with an odd first byte, and zero. */
const NO_NIC = /^(?:.[13579bdf](?::[\da-f]{2}){5}|00(?::00){5})(?:@|$)/;

export function isReviewed({ type }: { readonly type: string }): boolean {
  return type === 'putHost' || type === 'putProfile' || type === 'bindAddress' || type === 'releaseAddress';
}

/**
 * Checks the writes of hosts against the state, before they are proposed. Refuses some mistakes, and warns of others.
 * If a host gets a session mode, adds the commands for the key that signs session tokens.
 *
 * The view may be a little old, so nothing that protects data depends on these checks.
 */
export function reviewHosts(view: StateView, operations: readonly ContentCommand[]): Checked<ReviewedWrite> {
  const registry = view.registry();
  const modes = new Map<string, SessionMode | null>();
  const warnings: string[] = [];
  for (const profile of operations)
    if (profile.type === 'putProfile' && warnings.length < MAX_WARNINGS)
      warnings.push(...warningsOfProfile(view, profile, operations));
  for (const operation of operations) {
    if (
      operation.type !== 'putHost' &&
      operation.type !== 'bindAddress' &&
      operation.type !== 'releaseAddress'
    )
      continue;
    const { name } = operation;
    const host = registry.host(name);
    const presentAddresses = host?.addresses ?? [];
    if (warnings.length < MAX_WARNINGS)
      warnings.push(...warningsOfLostMode(view, operation, presentAddresses));
    if (operation.type === 'releaseAddress') continue;
    const named = operation.type === 'putHost' ? (operation.macs ?? []) : [operation.address];
    const unusable = named.find((one) => NO_NIC.test(one) && !presentAddresses.includes(one));
    if (unusable !== undefined)
      return refuse(
        badRequest(
          `no NIC can have ${unusable}, which is a multicast MAC address or zero; check its first byte`,
        ),
      );
    if (warnings.length < MAX_WARNINGS) warnings.push(...warningsOfEnrollment(view, operation, host, named));
    if (operation.type === 'putHost' && operation.session !== undefined) modes.set(name, operation.session);
    const addresses =
      operation.type === 'putHost' ? (operation.addresses ?? presentAddresses) : [operation.address];
    const problem = findSessionProblem(
      view,
      addresses,
      modes.has(name) ? modes.get(name) : host && registry.session(name),
    );
    if (problem !== null) return refuse(problem);
    if (operation.type === 'putHost' && warnings.length < MAX_WARNINGS)
      warnings.push(...warningsAbout(view, operation, presentAddresses, operations));
  }
  if (modes.size === 0) return ok({ operations, warnings });
  return ok({ operations: [...keyCommands(NO_POLICY), ...operations], warnings });
}

/** Warns of a NIC in another tenant's network, and of an instance id that is mistaken for the UUID of an enrolled VM. */
function* warningsOfEnrollment(
  view: StateView,
  { name, tenant, instanceId = '' }: Pick<PutHost, 'name' | 'tenant' | 'instanceId'>,
  host: HostRecord | undefined,
  addresses: readonly string[],
): Iterable<string> {
  const [quoted, uuid, own] = [JSON.stringify(name), instanceId.toLowerCase(), tenant ?? host?.tenant];
  const isForeign = (nic: string) => (readNetwork(view, networkNameOf(nic))?.tenant ?? own) !== own;
  const foreign = own && addresses.find((one) => !host?.addresses.includes(one) && isForeign(one));
  if (foreign) yield `${foreign} is in the network of another tenant, and now reads the data of ${quoted}`;
  if (host?.enrolled && UUID.test(uuid) && uuid !== host.enrolled.uuid && instanceId !== host.instanceId)
    yield `${quoted} still serves only the VM that it was enrolled for; for a VM with a new UUID, use metadctl host reattach`;
}

/** Warns if a new profile inherits older data, or if the boot files of a profile in use change. */
function warningsOfProfile(
  view: StateView,
  profile: PutProfile,
  operations: readonly ContentCommand[],
): string[] {
  const [registry, path, name] = [view.registry(), profilePathOf(profile.name), JSON.stringify(profile.name)];
  if (registry.profile(profile.name) === undefined) {
    const hasData = view.leavesPage('data', path, { after: null, limit: 1 }).length > 0;
    if (!hasData || replacesData(operations, path)) return [];
    return [
      `${path} already contains data; every host that uses the new profile ${name} will be able to read it`,
    ];
  }
  if (
    (profile.files ?? profile.merge) === undefined ||
    registry.hostsBy('user', profile.name, { limit: 1 }).length === 0
  )
    return [];
  const files = new WrittenFiles([profile]);
  const keepsMerge = files.merges(registry, path) === registry.merges(path);
  if (keepsMerge && areSameFiles(files.before(registry, path), files.after(registry, path))) return [];
  return [
    `the boot files of ${name} apply only at a VM's first boot; to update running VMs, change the profile's data, which metad-agent watches in the guests`,
  ];
}

/**
 * Warns if the write removes an address that requires a session token, while other addresses of the host don't. The
 * address's session mode is removed with it. The isolation warnings can't report that, because the mode is stored as a
 * setting, and the changes of a version don't include settings.
 */
function warningsOfLostMode(
  view: StateView,
  operation: ContentCommand,
  presentAddresses: readonly string[],
): string[] {
  if (
    operation.type !== 'releaseAddress' &&
    (operation.type !== 'putHost' || !(operation.addresses ?? operation.macs))
  )
    return [];
  const requiresToken = (address: string) => view.setting(CLIENT_MODE_SETTING + address) === 'required';
  const isRemoved = (address: string) =>
    operation.type === 'putHost'
      ? (isMacClient(address) ? operation.macs : operation.addresses)?.includes(address) === false
      : address === operation.address;
  const lost = presentAddresses.find((address) => isRemoved(address) && requiresToken(address));
  // A mode that all addresses have becomes that of the host.
  if (lost === undefined || presentAddresses.every(requiresToken)) return [];
  return [
    `the removed address ${lost} required a session token, but an address that the host gets later may not; to keep the requirement, give the host the session mode "required"`,
  ];
}

/**
 * Warns of a duplicate instance id, and of three mistakes with a host that has no boot files and boots from the branch
 * that it maps as `cloud-init`: giving it profiles, whose boot files would replace the branch; giving it an instance id
 * that the branch overrides; and replacing its data so that the branch is lost.
 */
function* warningsAbout(
  view: StateView,
  { name, instanceId, files, profiles }: PutHost,
  addresses: readonly string[],
  operations: readonly ContentCommand[],
): Iterable<string> {
  const registry = view.registry();
  const host = JSON.stringify(name);
  if (
    instanceId !== undefined &&
    registry.hostsBy('instance', instanceId, { limit: 2 }).some((other) => other !== name)
  )
    yield `another host has the instance id of ${host}, so neither is served through Neutron's proxy; give each host its own instance id`;
  const mappedInstanceId =
    addresses.length === 0 || (files ?? registry.files(name)).length > 0
      ? undefined
      : registry.seededInstanceId(addresses);
  if (mappedInstanceId === undefined) return;
  if (profiles?.length)
    yield `${host} boots from the data at /self/cloud-init. That data is ignored while one of the host's profiles has boot files; give the host "cloudInit" files instead`;
  if (registry.bootFiles(name, profiles).some(({ owner }) => owner !== name)) return;
  if ((instanceId ?? mappedInstanceId) !== mappedInstanceId)
    yield `${host} boots from the data at /self/cloud-init, so the guest still gets the instance-id in that data; to use the new id, give the host "cloudInit" files`;
  const branch = bootPathOf(name);
  const removesBranch = (one: ContentCommand) =>
    one.type === 'replace' &&
    one.tree === 'data' &&
    isAtOrBelow(branch, one.path) &&
    !one.leaves.some(([path]) => isAtOrBelow(path, branch));
  if (view.value('data', `${branch}/meta-data/instance-id`) !== undefined && operations.some(removesBranch))
    yield `the new data of ${host} removes the cloud-init subtree from which the guest boots; give the host "cloudInit" files, or undo this version`;
}
