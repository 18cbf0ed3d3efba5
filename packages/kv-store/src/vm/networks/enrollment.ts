import { networkNameOf } from '../../commands/client.ts';
import { ENROLLS_WITHOUT_RULES_LEVEL, TENANT_BOUNDARY_LEVEL } from '../../commands/feature-level.ts';
import { ALLOW } from '../../commands/grant.ts';
import { dataPathOf, defaultGrant } from '../commands/host-model.ts';
import { MAX_HOST_PROFILES } from '../commands/profile.ts';
import type { EnrollHost, HostRecord, PutHost } from '../commands/registry.ts';
import { indexName, lowerAscii, type RegistryView } from '../registry/registry-view.ts';
import { findRegisteredForOtherTenant } from './tenant-boundary.ts';

// Enrollment creates the host of a VM that requests boot files. The state machine makes the decision, so that the limit
// of a network is exact, and a VM that sends requests to several nodes at once gets one host. Nodes call the same check
// to explain a refusal.

/** These values must not change, because all releases must produce the same rows from the same log. */
export const DEFAULT_ENROLL_LIMIT = 1000;
const NAME_DIGITS = 12;
const ENROLLED_NAME = RegExp(`^vm-[\\da-f]{${NAME_DIGITS}}$`);

/** The settings of a network that the state machine interprets. */
interface EnrollSettings {
  /** The profiles of every enrolled host. Without any, the network enrolls nothing. */
  readonly enroll?: readonly string[];
  /** The additional profiles that a VM gets if it has a tag of that name. */
  readonly enrollChoices?: readonly string[];
  readonly enrollLimit?: number;
  readonly enrollFqdn?: boolean;
  readonly tenant?: string;
}

export type VmFacts = Pick<EnrollHost, 'network' | 'uuid' | 'nics' | 'tags' | 'proof'>;

export type EnrollmentObstacle =
  | { readonly cause: 'off' | 'noUuid' | 'tooManyProfiles' }
  /** `host` already owns this NIC of the VM. `host` is empty if the NIC has a mapping or rules, but no host. */
  | { readonly cause: 'nicTaken'; readonly nic: string; readonly host: string }
  | { readonly cause: 'uuidTaken' | 'vmHasHost'; readonly host: string }
  /** `host` belongs to another tenant, and has a MAC address of the VM as `nic`. */
  | { readonly cause: 'otherTenant'; readonly nic: string; readonly host: string }
  | { readonly cause: 'full'; readonly limit: number };

/** Returns the profiles that are listed in the stored record of a network. */
export function profilesOfNetwork(text: string | null): string[] {
  if (!text?.includes('"enroll')) return [];
  const { enroll = [], enrollChoices = [] }: EnrollSettings = JSON.parse(text);
  return [...enroll, ...enrollChoices];
}

function settingsOf(registry: RegistryView, network: string): EnrollSettings {
  return JSON.parse(registry.row('network', network)?.value ?? '{}');
}

/**
 * Returns the profiles in the order of the network's settings, never in the order of the VM's tags. Case is ignored,
 * because Proxmox converts tags to lowercase.
 */
function profilesFor({ enroll = [], enrollChoices = [] }: EnrollSettings, tags: readonly string[]): string[] {
  const wanted = new Set(tags.map(lowerAscii));
  return [...new Set([...enroll, ...enrollChoices.filter((name) => wanted.has(lowerAscii(name)))])];
}

/**
 * The number of enrolled hosts by network. Calls on the same state can share this cache, because counting reads a row
 * for each host.
 */
export type EnrolledCounts = Map<string, number>;

/** Only the state machine passes `featureLevel`. Before it proposes an enrollment, a node applies all checks at any level. */
export function findEnrollmentObstacle(
  registry: RegistryView,
  vm: VmFacts,
  counts: EnrolledCounts = new Map(),
  featureLevel = Infinity,
): EnrollmentObstacle | null {
  const settings = settingsOf(registry, vm.network);
  if (!settings.enroll?.length) return { cause: 'off' };
  for (const nic of vm.nics) {
    const host = registry.binding(nic)?.host ?? (registry.row('unnamed', nic) && '');
    if (host !== undefined) return { cause: 'nicTaken', nic, host };
  }
  const foreign =
    featureLevel >= TENANT_BOUNDARY_LEVEL && findRegisteredForOtherTenant(registry, vm.network, vm.nics);
  if (foreign) return { cause: 'otherTenant', ...foreign };
  if (vm.uuid === '') return { cause: 'noUuid' };
  // This also applies across tenants. A different fingerprint does not imply a different VM, because a migration changes it.
  const [host] = hostsWithUuid(registry, vm.uuid);
  if (host !== undefined) return { cause: 'uuidTaken', host };
  const [proven] = vm.proof ? registry.hostsBy('vm', vm.proof, { limit: 1 }) : [];
  if (proven !== undefined) return { cause: 'vmHasHost', host: proven };
  if (profilesFor(settings, vm.tags).length > MAX_HOST_PROFILES) return { cause: 'tooManyProfiles' };
  const limit = settings.enrollLimit ?? DEFAULT_ENROLL_LIMIT;
  const count = counts.getOrInsertComputed(
    vm.network,
    () => registry.span('enrolled', { prefix: indexName(vm.network, ''), limit }).count,
  );
  return count < limit ? null : { cause: 'full', limit };
}

/**
 * Returns hosts that are enrolled for this UUID, or that have it as their instance id. The list may be incomplete, but
 * if several hosts match, it contains at least two of them.
 */
export function hostsWithUuid(registry: RegistryView, uuid: string): string[] {
  return [
    ...registry.hostsBy('vm', uuid, { limit: 2 }),
    // cloud-init ignores the case of a UUID.
    ...[uuid, uuid.toUpperCase()].flatMap((id) => registry.hostsBy('instance', id, { limit: 2 })),
  ];
}

/** The name of an enrolled host. It comes from the host's random id, so nobody can choose or foresee it. */
export function enrolledNameOf(id: string): string {
  return `vm-${id.slice(-NAME_DIGITS)}`;
}

/** Whether `enrolledNameOf` can generate this name. A host that an administrator created may have such a name too. */
export function mayBeEnrolledName(name: string): boolean {
  return ENROLLED_NAME.test(name);
}

export function enrolledParts(
  registry: RegistryView,
  name: string,
  { network, uuid, vm, proof, nics, tags, files }: EnrollHost,
  featureLevel: number,
): Pick<PutHost, 'addresses' | 'mapping' | 'rules' | 'files' | 'instanceId' | 'profiles' | 'tenant'> &
  Pick<HostRecord, 'enrolled'> {
  const settings = settingsOf(registry, network);
  return {
    enrolled: { network, uuid, vm, ...(proof && { proof }), ...(settings.enrollFqdn && { fqdn: true }) },
    addresses: nics.filter((nic) => networkNameOf(nic) === network),
    ...defaultGrant(name),
    ...(featureLevel < ENROLLS_WITHOUT_RULES_LEVEL && { rules: [{ path: dataPathOf(name), mode: ALLOW }] }),
    files,
    instanceId: uuid,
    profiles: profilesFor(settings, tags),
    tenant: settings.tenant,
  };
}
