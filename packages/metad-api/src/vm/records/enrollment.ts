import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import {
  type EnrolledCounts,
  type EnrollHost,
  findEnrollmentObstacle,
  lowerAscii,
  MAX_HOST_PROFILES,
} from '@metad/kv-store/internal/vm';
import type { EnrollmentRefusal } from '../../client/vm/not-enrolled.ts';
import {
  accessOfNic,
  findHostOfVm,
  isForeign,
  isOtherVm,
  type KnownVm,
  readHolder,
  tenantOfVm,
} from './tenant-rule.ts';

// Enrollment gives a VM a host when it first requests boot files. This file says why a VM is not enrolled.

/**
 * Returns why the NIC `nic` of a VM gets no host. Returns null if it has its host, or if it can be enrolled. In a network
 * that enrolls nothing, it also returns null unless the VM has a host elsewhere.
 */
export function explainNotEnrolled(
  view: StateView,
  nic: string,
  vm: KnownVm,
  counts?: EnrolledCounts,
): EnrollmentRefusal | null {
  const [registry, network] = [view.registry(), networkNameOf(nic)];
  const holder = readHolder(view, nic);
  if (holder !== null) {
    if (!isOtherVm(holder, vm.uuid, vm.markOf?.(nic))) return null;
    if (holder.uuid === vm.uuid || !registry.host(holder.host)?.enrolled)
      return { cause: 'otherTenant', host: holder.host, nic };
    return { cause: vm.uuid === '' ? 'uuidLost' : 'macReused', host: holder.host };
  }
  const obstacle = findEnrollmentObstacle(registry, { ...vm, network }, counts);
  if (obstacle?.cause === 'nicTaken') {
    if (obstacle.host === '')
      return obstacle.nic === nic ? null : { cause: 'nicHasGrant', nic: obstacle.nic };
    return accessOfNic(view, obstacle.nic, vm) === 'refused'
      ? { cause: 'macReused', host: obstacle.host, nic: obstacle.nic }
      : { cause: 'vmHasHost', host: obstacle.host, nic };
  }
  const ofHost = findHostOfVm(view, nic, vm);
  if (ofHost !== null) return ofHost;
  switch (obstacle?.cause) {
    case undefined:
      return isForeign(view, tenantOfVm(view, nic, vm), nic) ? { cause: 'leftBehind', nic } : null;
    case 'noUuid':
      return { cause: 'noUuid' };
    case 'tooManyProfiles':
      return { cause: 'tooManyProfiles', limit: MAX_HOST_PROFILES };
    case 'full':
      return { cause: 'networkFull', network, limit: obstacle.limit };
    default:
      // The network enrolls nothing. `findHostOfVm` covers all other obstacles.
      return null;
  }
}

/** The command that enrolls a VM in the network of `nic`. */
export function enrollCommand(
  nic: string,
  { uuid, vm, nics, tags, proof }: Omit<EnrollHost, 'type' | 'network' | 'files'>,
): EnrollHost {
  return {
    type: 'enrollHost',
    network: networkNameOf(nic),
    uuid,
    vm,
    nics,
    tags,
    // With a file of its own, the host boots even while its profiles have none.
    files: [['meta-data', btoa('{}\n')]],
    ...(proof && { proof }),
  };
}

/** Whether a lower-case search text is a part of an enrolled VM's first name, of its UUID, or of its default host name. */
export function isVmFoundBy(
  text: string,
  { vm, uuid }: { readonly vm: string; readonly uuid: string },
): boolean {
  return lowerAscii(vm).includes(text) || uuid.includes(text) || hostnameOf(vm).includes(text);
}

/** A DNS name that Linux takes as a host name. Its first and last labels have a letter, so it is not an IP address. */
const FQDN = /^(?=.{3,64}$)(?=[\d-]*[a-z])(?:(?!-)[a-z\d-]+(?<!-)\.)+[a-z][a-z\d-]*(?<!-)$/;

/** The default host name of an enrolled guest, or ''. cloud-init splits a name with dots into a host name and an FQDN. */
export function guestNameOf({ vm, fqdn }: { readonly vm: string; readonly fqdn?: boolean }): string {
  return fqdn && FQDN.test(lowerAscii(vm)) ? lowerAscii(vm) : hostnameOf(vm);
}

/** Latin letters that Unicode does not split into a plain letter and a mark. */
const SPELLINGS: Readonly<Record<string, string>> = {
  ß: 'ss',
  æ: 'ae',
  œ: 'oe',
  ø: 'o',
  ł: 'l',
  đ: 'd',
  ı: 'i',
};

/**
 * Converts a VM's name to a DNS label: `Büro_PC.1` becomes `buro-pc-1`. Returns '' if no letter is left, because resolvers read
 * a number as an IP address.
 */
export function hostnameOf(vm: string): string {
  const label = vm
    .normalize('NFKD')
    .replace(/\p{M}/gu, '')
    .toLowerCase()
    .replace(/\p{L}/gu, (letter) => SPELLINGS[letter] ?? letter)
    .replace(/[^a-z\d]+/g, '-')
    .replace(/^-/, '')
    .slice(0, 63)
    .replace(/-$/, '');
  return /[a-z]/.test(label) ? label : '';
}
