import { networkNameOf } from '@metad/kv-store/internal';
import {
  type Crossing,
  type HostConflict,
  MAX_HOST_ADDRESSES,
  MAX_HOST_CHARACTERS,
  MAX_HOST_ROWS,
  ownedBranchOf,
  profilePathOf,
} from '@metad/kv-store/internal/vm';
import { unreachable } from '@metad/raft-core';
import { advised, badRequest, detailed, type Problem, tooLarge } from '../../core/http/problem.ts';

export function noSuchHost(name: string): Problem {
  return { reason: 'notFound', message: `no host is called ${JSON.stringify(name)}` };
}

export function noSuchProfile(name: string): Problem {
  return { reason: 'notFound', message: `no profile is called ${JSON.stringify(name)}` };
}

function describeReader(reader: string): string {
  return /[/@:]|^[\d.]+$/.test(reader) ? reader : `the host ${JSON.stringify(reader)}`;
}

/**
 * Returns the problem for a write of a host that the state machine has refused. A sender that may not read hosts learns
 * neither the name of an address's owner nor which hosts other networks have.
 */
export function describeConflict(
  { cause, host, address }: HostConflict,
  { isUndoing, mayRead }: { readonly isUndoing: boolean; readonly mayRead: boolean },
): Problem {
  const name = JSON.stringify(host);
  switch (cause) {
    case 'taken': {
      // `host` is the current owner of the address. It is empty if no host has the address.
      const owner =
        host === ''
          ? 'already has a mapping or rules of its own'
          : `belongs to ${mayRead ? `the host ${name}` : 'another host'}`;
      const taken: Problem = { reason: 'conflict', message: `${address} ${owner}` };
      if (mayRead && !isUndoing)
        return advised(
          taken,
          'release it first, or take it over ("takeOver": true, or take_over=true)',
          'takeOver',
        );
      const advice = isUndoing
        ? 'an undo never takes an address from its new owner, so release the address from that owner first'
        : 'release it first';
      return { ...taken, message: `${taken.message}; ${advice}` };
    }
    case 'noHost':
    case 'foreignNetwork':
      if (cause === 'noHost' && (mayRead || address === '')) return noSuchHost(host);
      return { reason: 'notFound', message: `the network ${networkNameOf(address)} has no host ${name}` };
    case 'tooManyAddresses':
      return badRequest(
        `the host ${name} can have at most ${MAX_HOST_ADDRESSES} addresses and ${MAX_HOST_ADDRESSES} networks`,
      );
    case 'tooManyRows':
      return tooLarge(
        `one write can set at most ${MAX_HOST_ROWS} mapping keys and rules, or ${MAX_HOST_CHARACTERS / 1024 / 1024} MiB, summed over all addresses of its hosts; send several writes`,
      );
    case 'needsAdmin':
      return {
        reason: 'forbidden',
        message: `the scope "admin" is required to enable identity tokens for a host, or to change a host that has them enabled${mayRead ? `, such as ${name}` : ''}`,
      };
    case 'movedOn':
      return {
        reason: 'conflict',
        message: `the host ${name} was removed or its addresses changed after this version, so the version cannot be undone; write the host with the values that you want instead`,
      };
    case 'noProfile':
    case 'profileInUse': {
      // For these two causes, `address` is the name of the profile.
      const message =
        cause === 'noProfile'
          ? `${noSuchProfile(address).message}, so it cannot be assigned to the host ${name}; ${isUndoing ? 'create the profile again first' : 'check the name, or create the profile first'}`
          : `the host ${name} has the profile ${JSON.stringify(address)}, so the profile cannot be deleted; remove the profile from all hosts first`;
      return detailed<Problem>({ reason: 'conflict', message }, { path: profilePathOf(address) });
    }
    case 'noProfileToEnroll':
    case 'profileEnrolls': {
      const message =
        cause === 'noProfileToEnroll'
          ? `${noSuchProfile(address).message}, so the network ${host} cannot enroll VMs with it; ${isUndoing ? 'create the profile again first' : 'check the name, or create the profile first'}`
          : `the network ${host} enrolls VMs with the profile ${JSON.stringify(address)}, so the profile cannot be deleted; remove the profile from the network's settings first`;
      return detailed<Problem>({ reason: 'conflict', message }, { path: profilePathOf(address) });
    }
    case 'notEnrolled':
      return {
        reason: 'conflict',
        message: `the host ${name} was registered manually, so it cannot be reattached to a VM; its metadata is already served to any VM that has the host's MAC address`,
      };
    case 'uuidTaken':
      return {
        reason: 'conflict',
        message: `the host ${name} already has the UUID ${address}; remove that host first, or give the VM another UUID`,
      };
    case 'otherTenant':
    case 'tenantLeftData': {
      // For these two causes, `host` is the path of the data, and `address` is their tenant.
      const kind = host.startsWith(profilePathOf('')) ? 'profile' : 'host';
      const tenant = mayRead ? `the tenant ${JSON.stringify(address)}` : 'another tenant';
      const message =
        cause === 'otherTenant'
          ? `the ${kind} ${JSON.stringify(host.split('/')[2])} belongs to ${tenant}, so another tenant would get its data and boot files`
          : `${host} still has the data of a removed ${kind} of ${tenant}, so the new ${kind} would get that data unless you delete it first`;
      return advised({ reason: 'conflict', message }, 'to allow that, send "takeData": true', 'takeData');
    }
    case 'readsTenant':
    case 'entersTenant': {
      const { own, at, tenant }: Crossing = JSON.parse(address);
      const other = `${JSON.stringify(at)} of the tenant ${JSON.stringify(tenant)}`;
      const effect =
        cause === 'readsTenant'
          ? `would read ${other}`
          : `a machine in the network ${other} would read its data`;
      const message = mayRead
        ? `${describeReader(host)} has ${own ? `the tenant ${JSON.stringify(own)}` : 'no tenant'}, but ${effect}`
        : 'this write would show data of one tenant to another tenant';
      const isWide = mayRead && cause === 'readsTenant' && ownedBranchOf(at) === null;
      return advised(
        detailed<Problem>({ reason: 'conflict', message }, isWide ? { path: at } : {}),
        'to allow that, use a batch with "expose": true',
        'exposeTenant',
      );
    }
    case 'notGranted':
      return {
        reason: 'conflict',
        message: `${JSON.stringify(address)} cannot be exposed to ${describeReader(host)}, because it is not a path to other hosts or profiles in its allow rules, its mapping or its profiles; use the path exactly as it is written there`,
      };
    case 'ownProfileKey':
      return {
        reason: 'conflict',
        message: `the host ${name} can't have both profiles and a mapping key "profile", because the data of its profiles is served at /self/profile; rename the mapping key`,
      };
    default:
      return unreachable(cause);
  }
}
