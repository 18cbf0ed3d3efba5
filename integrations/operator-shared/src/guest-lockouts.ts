import {
  type CallOptions,
  type Fleet,
  MetadError,
  type NetworkGuests,
  type RefusalCause,
  type StateTally,
} from '@metad/metad-api/client';
import type { Fault } from './member-checks.ts';
import { printable } from './text.ts';

// The health warnings about guests: a network in which many are refused, or in which some have failed to apply a
// change. The node counts them, and decides which networks are locked out. This file words the cause and the remedy.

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
      `configure the guests to use session tokens, or stop requiring tokens, for example with metadctl network set ${network} --session reported`,
  },
  tokenInvalid: {
    reason: 'their session tokens have expired or belong to other guests, and they are not renewing them',
    remedy: () => 'configure the guests to request a new token after a 401 response',
  },
  proxy: {
    reason: 'their proxy is no longer among the trusted proxies of the network',
    remedy: (network) =>
      `add the proxy again with metadctl network set ${network} --add-proxies ADDRESS. metadctl requests --unknown shows the proxy's address`,
  },
  neutron: {
    reason: "the requests of Neutron's proxy are no longer accepted",
    remedy: (network) =>
      `check that the network ${network} has the neutron setting turned on, and that all nodes have the right neutron_secret. metadctl requests --unknown says which is wrong`,
  },
  gateway: {
    reason: 'the key of their gateway is revoked, or has expired',
    remedy: () =>
      "create a new configuration file with metadctl gateway add, and install the file on the hypervisor. metadctl requests --unknown shows the gateway's address",
  },
  noAccess: {
    reason: 'their mappings and rules do not allow the paths that they request',
    remedy: () =>
      `find the change that removed their access with metadctl history, and undo it. ${SEE_REQUESTS}`,
  },
  noBootFiles: {
    reason: 'they have no boot files',
    remedy: () => `add boot files with metadctl host edit NAME --cloud-init FOLDER. ${SEE_REQUESTS}`,
  },
  unregistered: {
    reason: 'their addresses no longer have a mapping or rules',
    remedy: () =>
      'find the change that removed their access with metadctl history, and undo it. If the guests are no longer used, stop them',
  },
  unavailable: {
    reason:
      "the nodes that they query are unavailable, stale, or further behind the leader than the network's maxLag setting allows",
    remedy: (network) =>
      `fix the nodes that are stale, or raise the maxLag of the network ${network} if it has one. ${SEE_REQUESTS}`,
  },
  overloaded: {
    reason: "they exceed the nodes' limits on client requests",
    remedy: () => `raise the limits, or add a node that serves reads. ${SEE_REQUESTS}`,
  },
};

/**
 * Returns one fault for each network whose guests are locked out, one for each with failed guests, and one for each
 * misspelled rule. A credential that may not see guests gets none. If the call fails in any other way, that is returned as
 * a fault too. It then becomes a warning, and does not change the exit code.
 */
export async function readGuestFaults(
  fleet: Pick<Fleet, 'guests'>,
  { signal }: Pick<CallOptions, 'signal'>,
): Promise<Fault[]> {
  try {
    const { networks, misspelledRules = [] } = await fleet.guests({ signal, timeoutMs: TIMEOUT_MS });
    const lockouts = networks.filter(({ lockedOut }) => lockedOut).map(describeLockout);
    const failures = networks.filter(({ failed }) => failed > 0).map(describeFailures);
    return [
      ...firstOf(lockouts, 'more networks have locked-out guests'),
      ...firstOf(failures, 'more networks have guests that could not apply a change'),
      ...misspelledRules.map((text) => ({
        fault: `an access rule probably has no effect: ${printable(text)}`,
        remedy:
          'correct the rule with metadctl host edit or metadctl range edit, and their options --remove-rule and --forbid',
      })),
    ];
  } catch (error) {
    if (!(error instanceof MetadError)) throw error;
    if (error.kind === 'forbidden') return [];
    return [
      {
        fault: `the status of the guests could not be read: ${printable(error.message)}`,
        remedy: 'check again, or query another node',
      },
    ];
  }
}

function firstOf(faults: readonly Fault[], overflowText: string): readonly Fault[] {
  const more = faults.length - MAX_NAMED_NETWORKS;
  if (more <= 0) return faults;
  return [
    ...faults.slice(0, MAX_NAMED_NETWORKS),
    { fault: `${overflowText}: ${more}`, remedy: 'see GET /v1/guests, which lists them' },
  ];
}

function describeLockout(guests: NetworkGuests): Fault {
  const { refused, causes } = guests;
  const network = printable(guests.network);
  const share = shareByUnit(guests, (tally) => [tally.refused, tally.served + tally.refused]);
  const fault = `network ${network}: ${share} that sent requests are refused`;
  const [commonest] = causes;
  // A later release may know more causes.
  if (commonest === undefined || !Object.hasOwn(CAUSES, commonest.cause))
    return { fault, remedy: 'run metadctl requests to see the reasons' };
  const { reason, remedy } = CAUSES[commonest.cause];
  const part = commonest.count < refused ? `, ${commonest.count} of them` : '';
  return { fault: `${fault}${part} because ${reason}`, remedy: remedy(network) };
}

function describeFailures(guests: NetworkGuests): Fault {
  const {
    network,
    failed,
    steps: [commonest],
  } = guests;
  const share = shareByUnit(guests, (tally) => [tally.failed, tally.served + tally.refused + tally.silent]);
  const part = commonest !== undefined && commonest.count < failed ? `, ${commonest.count} of them` : '';
  const step = commonest === undefined ? '' : `${part} at the step ${commonest.step}`;
  // An agent that has lost access to its data can report that only as a failure of the step `render`. If such guests
  // are too few for a lockout warning, this is the only hint at the cause.
  const mayBeLockout =
    guests.steps.some((one) => one.step === 'render') &&
    guests.causes.some((one) => one.cause === 'noAccess');
  const suspicion = mayBeLockout ? `; some guests are refused because ${CAUSES.noAccess.reason}` : '';
  return {
    fault: printable(`network ${network}: ${share} could not apply a change${step}${suspicion}`),
    remedy:
      "find them in the console or with GET /v1/roster?state=failed, and read their agents' logs. metadctl requests NAME shows the version that failed",
  };
}

/** Such as "3 of 5 hosts and 1 of 2 addresses without a host". A unit with none is left out. */
function shareByUnit(
  { hosts, addressesWithoutHost }: NetworkGuests,
  pick: (tally: StateTally) => [some: number, all: number],
): string {
  return Object.entries({ hosts, 'addresses without a host': addressesWithoutHost })
    .flatMap(([unit, tally]) => {
      const [some, all] = pick(tally);
      return some === 0 ? [] : `${some} of ${all} ${unit}`;
    })
    .join(' and ');
}
