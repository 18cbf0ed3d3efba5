import {
  type CallOptions,
  GATEWAY_PROBLEMS,
  GATEWAY_STATES,
  type GatewayNic,
  type GatewayProblem,
  type GatewayProblemKind,
  type GatewayStatus,
  type ManagedGateways,
  MetadError,
  type NetworkEnrollment,
} from '@metad/metad-api/client';
import { type Finding, warningOf } from './health.ts';
import type { Fault } from './member-checks.ts';
import { describeDrive } from './reboots.ts';
import { ago, formatSpan, listUpTo, plural, printable, shellWord } from './text.ts';

// The words for the condition of gateways. The node decides their states and problems, and this file adds the remedies.

/** For each kind of problem, this many gateways get a warning of their own. The others share one. */
const MAX_WARNINGS = 3;
const MAX_NAMES = 10;
const TIMEOUT_MS = 15_000;
const SHOWN_DIGITS = 12;

const PROBLEMS: Readonly<
  Record<GatewayProblemKind, { readonly label: string; readonly remedy: (name: string) => string }>
> = {
  silent: {
    label: 'silent',
    remedy: (name) =>
      `run metad-gateway status on its hypervisor. Check that the gateway is running, that it can reach a node, and that its key was not lost in a restore of the cluster. If the gateway is off on purpose, run metadctl gateway mute ${name}`,
  },
  unguarded: {
    label: 'no guard',
    remedy: () =>
      'find the cause with journalctl -u metad-gateway on its hypervisor, and check that no other program owns the nftables table metad-gateway',
  },
  key: {
    label: 'invalid key',
    remedy: (name) =>
      `create a new configuration file with metadctl gateway add ${name}, using the same --network and --managed-bridges as before, and install the file on the gateway's hypervisor. If the hypervisor is no longer used, stop metad-gateway there`,
  },
  connection: {
    label: 'no new connection',
    remedy: (name) =>
      `see the reasons in metadctl gateway show ${name}. Check "ca" in the gateway's configuration file, the nodes' certificates, and the firewall before you restart the gateway or a node`,
  },
  clusters: {
    label: 'several clusters',
    remedy: (name) =>
      `stop the old nodes that are still running from before a restore. metadctl gateway show ${name} lists them`,
  },
  duplicate: {
    label: 'duplicate NIC',
    remedy: () =>
      'stop the copy of the VM, or give it another MAC address. metadctl requests shows what each copy has read',
  },
  shared: {
    label: 'shared file',
    remedy: () => 'give each hypervisor its own configuration file from metadctl gateway add',
  },
  warnings: {
    label: 'warnings',
    remedy: (name) => `see metadctl gateway show ${name}, and metad-gateway status on its hypervisor`,
  },
  restore: {
    label: 'waits after a restore',
    remedy: (name) =>
      `see the differences in metadctl gateway show ${name}, and repeat the assignment changes that were lost in the restore. Add --force if a VLAN has moved to another network. To keep the restored assignment instead, first preview the effect with metadctl gateway assign ${name} --accept --dry-run`,
  },
  assignment: {
    label: 'refused assignment',
    remedy: (name) =>
      `revert the refused part of the assignment with metadctl gateway assign ${name} --withdraw NETWORK or --prefer none, or install a gateway configuration file that allows it`,
  },
  unserved: {
    label: 'unserved VMs',
    remedy: (name) =>
      `see the reasons in metadctl gateway show ${name}. If the network of these VMs is not assigned to the gateway, run metadctl gateway assign ${name} --network NETWORK=BRIDGE or --like GATEWAY, or install a configuration file that lists the network. If the VMs need no metadata, see docs/operations/gateways.md#unserved-vms`,
  },
};

export function stateOf({ state }: Pick<GatewayStatus, 'state'>): string {
  return state === 'new' ? 'never installed' : printable(state);
}

/** A later release may know more problems than this one. */
export function labelOf({ kind }: Pick<GatewayProblem, 'kind'>): string {
  return GATEWAY_PROBLEMS.includes(kind) ? PROBLEMS[kind].label : printable(kind);
}

export function faultOf({ name }: Pick<GatewayStatus, 'name'>, { kind, message }: GatewayProblem): Fault {
  const word = shellWord(printable(name));
  return {
    fault: printable(`the gateway ${name} ${message}`),
    remedy: GATEWAY_PROBLEMS.includes(kind)
      ? PROBLEMS[kind].remedy(word)
      : `see metadctl gateway show ${word}`,
  };
}

/** Whether the credential may not see gateways. */
export function isStatusUnavailable(error: unknown): boolean {
  return error instanceof MetadError && error.kind === 'forbidden';
}

/**
 * Returns the health warnings about gateways, or else one passed finding that counts them by state. Returns nothing if
 * there is no gateway, or if `isStatusUnavailable`. Any other failure of the call is a warning.
 */
export async function readGatewayFindings(
  gateways: Pick<ManagedGateways, 'status'>,
  { signal }: Pick<CallOptions, 'signal'>,
): Promise<Finding[]> {
  try {
    const { gateways: all, enrollment = [] } = await gateways.status({ signal, timeoutMs: TIMEOUT_MS });
    const warnings = [...findFaults(all), ...findEnrollmentFaults(enrollment)].map((fault) =>
      warningOf('gateways', fault),
    );
    return all.length === 0 || warnings.length > 0
      ? warnings
      : [{ test: 'gateways', passed: true, note: countByState(all) }];
  } catch (error) {
    if (isStatusUnavailable(error)) return [];
    if (!(error instanceof MetadError)) throw error;
    const fault = `the status of the gateways could not be read: ${printable(error.message)}`;
    return [warningOf('gateways', { fault, remedy: 'check again, or query another node' })];
  }
}

function findFaults(gateways: readonly GatewayStatus[]): Fault[] {
  const all = gateways.flatMap(({ name, problems }) => problems.map((problem) => ({ name, ...problem })));
  return [...Map.groupBy(all, ({ kind }) => kind)].flatMap(([kind, found]) => {
    const faults = found.slice(0, MAX_WARNINGS).map((one) => faultOf(one, one));
    const others = found.slice(MAX_WARNINGS);
    if (others.length === 0) return faults;
    const fault = `${plural(others.length, 'more gateway')} with the problem "${labelOf({ kind })}": ${listNames(others)}`;
    return [
      ...faults,
      {
        fault,
        remedy:
          'find them in metadctl gateway list, and run metadctl gateway show NAME to see the remedy for each',
      },
    ];
  });
}

function findEnrollmentFaults(networks: readonly NetworkEnrollment[]): Fault[] {
  const faults = networks.flatMap(({ network, hosts, limit, nearLimit, refused, examples }) => {
    const ofLimit = {
      fault: `the network ${network} has ${hosts} of at most ${limit} enrolled (automatically registered) hosts`,
      remedy: `remove unused hosts with metadctl host prune, or raise the limit with metadctl network set ${network} --enroll-limit N`,
    };
    const ofVms = examples.map(({ vm, problem, remedy }) => ({
      fault: printable(
        `the network ${network} refuses ${plural(refused, 'VM')}; ${JSON.stringify(vm)} is ${problem}`,
      ),
      remedy: printable(remedy),
    }));
    return nearLimit ? [ofLimit, ...ofVms] : ofVms;
  });
  const more = faults.splice(MAX_NAMES).length;
  return more === 0
    ? faults
    : [
        ...faults,
        {
          fault: `${plural(more, 'more problem')} with enrollment`,
          remedy: 'fix the listed problems, and check again to see the others',
        },
      ];
}

/** A gateway passes on the requests of a `served` NIC, but the nodes may refuse them. */
export function nicStateOf({ state, reason }: GatewayNic): GatewayNic['state'] | 'refused' {
  return state === 'served' && reason !== '' ? 'refused' : state;
}

/** Why a NIC gets no boot files, or ''. */
export function nicReasonOf(nic: GatewayNic): string {
  return nic.reason || (nic.drive === 'plain' ? `its cloud-init drive ${describeDrive(nic)}` : '');
}

/** Such as `12 up; 1 off: hv7; 2 never installed: hv8, hv9`. */
export function countByState(gateways: readonly GatewayStatus[]): string {
  const groups = Map.groupBy(gateways, ({ state }) => state);
  return GATEWAY_STATES.flatMap((state) => {
    const group = groups.get(state);
    if (group === undefined) return [];
    return `${group.length.toLocaleString('en')} ${stateOf({ state })}${state === 'up' ? '' : `: ${listNames(group)}`}`;
  }).join('; ');
}

export function listNames(gateways: readonly Pick<GatewayStatus, 'name'>[]): string {
  const names = gateways.map(({ name }) => printable(name));
  return listUpTo(MAX_NAMES, names);
}

/** The start of the fingerprint of a key or a CA, as `metad-gateway status` shows it. */
export function shortDigest(fingerprint: string): string {
  return fingerprint.slice(0, SHOWN_DIGITS);
}

/** The columns of a list of gateways, as printable text. `-` stands for an unknown value. */
export function summaryOf(gateway: GatewayStatus) {
  const { lastContactMs, release, guard, authorities, counts } = gateway;
  const served = gateway.state === 'refused' ? 'refused' : 'served';
  const nics = (['served', 'unserved', 'ignored'] as const).flatMap((state) =>
    counts && (counts[state] > 0 || state === 'served')
      ? `${counts[state]} ${state === 'served' ? served : state}`
      : [],
  );
  return {
    heard: lastContactMs === null ? '-' : `${formatSpan(lastContactMs)} ago`,
    release: printable(release ?? '-'),
    guard: guard === null ? '-' : guard ? 'in place' : 'missing',
    ca: authorities === null ? '-' : printable(authorities.map(shortDigest).join(' ')) || "the system's",
    nics: counts === null ? '-' : nics.join(', ') + (gateway.state === 'up' ? '' : ' (last report)'),
  };
}

export function factsOf(gateway: GatewayStatus): [label: string, text: string][] {
  const { removed, markedOff, addresses, key } = gateway;
  const { heard, release, guard, ca, nics } = summaryOf(gateway);
  const facts: [string, string][] = [
    ['State', stateOf(gateway) + (removed ? '; all its keys are revoked' : '')],
    ['Marked as off', markedOff === null ? '-' : ago(markedOff)],
    ['Last contact', heard],
    ['Addresses', printable(addresses.join(' ')) || '-'],
    ['Release', release],
    ['Key', printable(shortDigest(key ?? '-'))],
    ['CA', ca],
    ['Guard', guard],
    ['NICs', nics],
    ['Assignment', describeAssignment(gateway)],
    ['Prefers', printable(gateway.assignment?.prefer.join(' ') || '-')],
  ];
  return facts.filter(([, text]) => text !== '-');
}

function describeAssignment({ assignment }: GatewayStatus): string {
  if (assignment === undefined) return '-';
  const { state, revision, applied } = assignment;
  const last =
    applied > 0 ? `the gateway still uses revision ${applied}` : 'the gateway needs a connection to a voter';
  return `revision ${revision} is ${printable(state)}${state === 'pending' ? `; ${last}` : ''}`;
}
