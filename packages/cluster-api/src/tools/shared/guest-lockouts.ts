import {
  type CallOptions,
  type Fleet,
  MetadError,
  type NetworkGuests,
  type RefusalCause,
} from '@metad/metad-api/client';
import type { Fault } from './member-checks.ts';
import { printable } from './text.ts';

// The health warning for a lock-out: a network in which many guests (running VMs) that were served are now refused. The
// node decides which networks are locked out. This file words the cause and the remedy.

const MAX_NAMED_NETWORKS = 10;
/** Enough for one attempt in a large fleet. */
const TIMEOUT_MS = 15_000;

const SEE_REQUESTS = 'metadctl requests shows each refusal';

const CAUSES: Readonly<
  Record<RefusalCause, { readonly reason: string; readonly remedy: (network: string) => string }>
> = {
  tokenMissing: {
    reason: 'a session token is required, and they send none',
    remedy: (network) =>
      `let them use tokens, or undo the change of the session mode, as with metadctl network set ${network} --session reported`,
  },
  tokenInvalid: {
    reason: 'their session tokens have expired or are not theirs, and they get no new ones',
    remedy: () => 'let them ask for a new token after a 401',
  },
  proxy: {
    reason: 'their proxy is no longer among the proxies of the network',
    remedy: (network) =>
      `add it again with metadctl network set ${network}. metadctl requests --unknown shows its address`,
  },
  neutron: {
    reason: "the requests of Neutron's proxy are no longer accepted",
    remedy: (network) =>
      `check that the network ${network} has neutron, and that all nodes have the right neutron_secret. metadctl requests --unknown says which is wrong`,
  },
  noAccess: {
    reason: 'their mappings and rules no longer allow what they read',
    remedy: () => `find the change with metadctl history, and undo it. ${SEE_REQUESTS}`,
  },
  unregistered: {
    reason: 'their addresses no longer have a mapping or rules',
    remedy: () =>
      'find the change with metadctl history, and undo it. If the machines are retired, stop them',
  },
  unavailable: {
    reason: "the nodes that they ask are unavailable, or further behind than the network's maxLag",
    remedy: (network) =>
      `repair the nodes that are stale, or raise the maxLag of the network ${network}. ${SEE_REQUESTS}`,
  },
  overloaded: {
    reason: 'they exceed the limits for clients',
    remedy: () => `raise the limits, or add a node that serves reads. ${SEE_REQUESTS}`,
  },
};

/**
 * Returns one fault for each network whose guests are locked out. A node up to release 0.4.0 gives none. If the call
 * fails in any other way, that is returned as a fault too. It then becomes a warning, and does not change the exit
 * code.
 */
export async function readGuestFaults(
  fleet: Pick<Fleet, 'guests'>,
  { signal }: Pick<CallOptions, 'signal'>,
): Promise<Fault[]> {
  try {
    const { networks } = await fleet.guests({ signal, timeoutMs: TIMEOUT_MS });
    return faultsOf(networks.filter(({ lockedOut }) => lockedOut));
  } catch (error) {
    if (!(error instanceof MetadError)) throw error;
    // An older node lacks this route. It answers 404 to an admin, and 403 to other credentials.
    if (error.kind === 'notFound' || error.kind === 'forbidden') return [];
    return [
      {
        fault: `they could not be counted: ${printable(error.message)}`,
        remedy: 'check again, or ask another node',
      },
    ];
  }
}

function faultsOf(lockedOut: readonly NetworkGuests[]): Fault[] {
  const faults = lockedOut.slice(0, MAX_NAMED_NETWORKS).map(faultOf);
  const more = lockedOut.length - faults.length;
  if (more > 0)
    faults.push({
      fault: `more networks are locked out: ${more}`,
      remedy: 'see GET /v1/guests, which lists them',
    });
  return faults;
}

function faultOf({ network: name, served, refused, causes: [commonest] }: NetworkGuests): Fault {
  const network = printable(name);
  const fault = `network ${network}: ${refused} of ${served + refused} hosts that were served are now refused`;
  // A later release may know more causes.
  if (commonest === undefined || !Object.hasOwn(CAUSES, commonest.cause))
    return { fault, remedy: 'see why in metadctl requests' };
  const { reason, remedy } = CAUSES[commonest.cause];
  const share = commonest.count < refused ? `, ${commonest.count} of them` : '';
  return { fault: `${fault}${share} because ${reason}`, remedy: remedy(network) };
}
