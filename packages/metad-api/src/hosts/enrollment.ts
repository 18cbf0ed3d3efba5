import type { StateView, Version } from '@metad/kv-store';
import {
  type EnrolledCounts,
  findEnrollmentObstacle,
  lowerAscii,
  MAX_HOST_PROFILES,
  networkNameOf,
  type VmFacts,
} from '@metad/kv-store/internal';
import { unreachable } from '@metad/raft-core';

// Enrollment gives a VM a host when it first asks for boot files. This file says which VM an enrolled host serves, and
// why a VM is not enrolled. The reasons are for operators, never for guests: they name other hosts.

/** Begins each reason. */
export const NOT_ENROLLED = 'not enrolled: ';

/** The host that has a NIC. */
export interface Holder {
  readonly host: string;
  /** The version that gave it the NIC. */
  readonly since: Version;
  /** The only VM that an enrolled host serves. Undefined for other hosts. */
  readonly uuid: string | undefined;
}

export function readHolder(view: StateView, nic: string): Holder | null {
  const registry = view.registry();
  const binding = registry.binding(nic);
  if (binding === undefined) return null;
  const { host, since } = binding;
  return { host, since, uuid: registry.host(host)?.enrolled?.uuid };
}

/** Whether a VM with this UUID has the MAC address of an enrolled host, but is not that host's VM. */
export function isOtherVm(
  holder: Pick<Holder, 'uuid'> | null | undefined,
  uuid: string | undefined,
): boolean {
  return holder?.uuid !== undefined && holder.uuid !== uuid;
}

/**
 * Returns why the NIC `nic` of a VM gets no host, with the remedy. Returns null if it has its host, if it can be enrolled,
 * or if its network enrolls nothing. The request log keeps 160 characters of a reason.
 */
export function explainNotEnrolled(
  view: StateView,
  nic: string,
  vm: Omit<VmFacts, 'network'>,
  counts?: EnrolledCounts,
): string | null {
  const reason = findReason(view, nic, { ...vm, network: networkNameOf(nic) }, counts);
  return reason === null ? null : NOT_ENROLLED + reason;
}

function findReason(view: StateView, nic: string, vm: VmFacts, counts?: EnrolledCounts): string | null {
  const reused = (mac: string, host: string) =>
    `${mac} is enrolled for another VM, as ${host}; change it, or if unused, run metadctl host prune or release`;
  const holder = readHolder(view, nic);
  if (holder !== null) {
    if (!isOtherVm(holder, vm.uuid)) return null;
    return vm.uuid === ''
      ? `${holder.host} serves only the VM with its UUID, and the gateway names none; restore the UUID, or upgrade a gateway of 0.6.0`
      : reused('its MAC address', holder.host);
  }
  const obstacle = findEnrollmentObstacle(view.registry(), vm, counts);
  switch (obstacle?.cause) {
    case undefined:
    case 'off':
      return null;
    case 'nicTaken':
      if (obstacle.host === '')
        return obstacle.nic === nic
          ? null
          : `its NIC ${obstacle.nic} has a mapping or rules; remove them, or use metadctl host add`;
      return isOtherVm(readHolder(view, obstacle.nic), vm.uuid)
        ? reused(obstacle.nic, obstacle.host)
        : `the VM has a host; run metadctl host bind ${obstacle.host} ${nic}`;
    case 'uuidTaken':
      return `a host has its UUID; change a clone's, or for a new MAC: metadctl host bind ${obstacle.host} ${nic}`;
    case 'noUuid':
      return 'the gateway names no UUID for the VM; give it one, upgrade a gateway of 0.6.0, or use metadctl host add';
    case 'tooManyProfiles':
      return `its tags choose more than ${MAX_HOST_PROFILES} profiles; remove some`;
    case 'full':
      return `the network has its limit of ${obstacle.limit} enrolled hosts; run metadctl host prune, or metadctl network set ${vm.network} --enroll-limit N`;
    default:
      return unreachable(obstacle);
  }
}

/** Whether a lower-case search text is a part of an enrolled VM's name, of its UUID, or of its default host name. */
export function isVmFoundBy(
  text: string,
  { vm, uuid }: { readonly vm: string; readonly uuid: string },
): boolean {
  return lowerAscii(vm).includes(text) || uuid.includes(text) || hostnameOf(vm).includes(text);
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
 * Makes a VM's name a DNS label: `Büro_PC.1` becomes `buro-pc-1`. Returns '' if no letter is left, because resolvers read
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
