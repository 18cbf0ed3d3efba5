// Nodes pass on why a VM is not enrolled as a code with facts. This file words it, for nodes and tools alike. The words are
// for operators, never for guests: they mention other hosts.

/** Why a VM has got no host in its network. docs/operations/enrollment.md#refusals lists the facts of each cause. */
export interface NotEnrolled<Cause extends string = string> {
  /** A code that never changes. Later releases may add codes. */
  readonly cause: Cause;
  /** The host that is in the way. */
  readonly host?: string | undefined;
  /** As `MAC@NETWORK`. */
  readonly nic?: string | undefined;
  readonly network?: string | undefined;
  readonly limit?: number | undefined;
  /** The error of a failed write. */
  readonly message?: string | undefined;
}

/** A mapping can create a host of any name. In a printed command, a placeholder replaces a name that a shell would interpret. */
export function hostArgument(name: string): string {
  return /^\w[\w.-]*$/.test(name) ? name : 'HOST';
}

/** A request can't tell a VM that has changed from a copy of it. The host's condition can. */
const seeHost = (host = '') => `see metadctl host show ${hostArgument(host)}`;
const NO_BLIND_BIND =
  "Check that this VM is the host's own VM before you run metadctl host bind. Otherwise two VMs may share the host";
const REBOOT = 'reboot the VM if its boot does not continue';

/** The problem and the remedy of each cause. */
const WORDS = {
  macReused: ({ nic = "the VM's MAC address", host }) => [
    `${nic} is enrolled for another VM, as the host ${host}`,
    `if the refused VM is new, change its MAC address. If it is the host's own VM, ${seeHost(host)}`,
  ],
  uuidLost: ({ host }) => [
    `the host ${host} is bound to the UUID of one VM, but the gateway reports no UUID for this VM`,
    "restore the VM's UUID",
  ],
  nicHasGrant: ({ nic }) => [
    `the VM's NIC ${nic} already has a mapping or access rules`,
    "remove the NIC's mapping and rules, or register the VM manually using metadctl host add with --profile",
  ],
  vmHasHost: ({ host }) => ['the VM is already registered', `${seeHost(host)}. ${NO_BLIND_BIND}`],
  uuidTaken: ({ host }) => [
    "an existing host has the VM's UUID",
    `if the VM is a clone, give the clone a new UUID. If the VM is not a clone, ${seeHost(host)}. ${NO_BLIND_BIND}`,
  ],
  otherTenant: ({ nic, host }) => [
    `the VM's MAC address is registered as ${nic} for the host ${host}, which belongs to another tenant`,
    "if the VM belongs to that host, connect the VM to a network of the host's tenant, then stop and start the VM. If the VM is unrelated, change its MAC address. For other cases, see docs/operations/enrollment.md#the-tenant-boundary",
  ],
  vmMoved: ({ nic, host }) => [
    `a MAC address of the VM is registered for the host ${host}, which does not have this NIC`,
    `if this is the host's own VM, run metadctl host bind ${hostArgument(host ?? '')} ${nic}. If the VM is unrelated, change its MAC address`,
  ],
  leftBehind: () => [
    'the VM has no host, and was already running in a network of another tenant',
    "move the VM to a network of its own tenant, then stop and start the VM. To hand the VM over to this network's tenant instead, run metadctl host enroll NIC",
  ],
  noUuid: () => [
    'the gateway reports no UUID for the VM',
    'give the VM a UUID, or register the VM manually using metadctl host add with --profile',
  ],
  tooManyProfiles: ({ limit }) => [
    `the VM's tags select more than ${limit} profiles`,
    'remove some tags from the VM',
  ],
  networkFull: ({ limit, network }) => [
    `the network has reached its limit of ${limit} enrolled hosts`,
    `remove unused hosts with metadctl host prune, or raise the limit with metadctl network set ${network} --enroll-limit N`,
  ],
  notAsked: ({ nic }) => [
    'the VM has not requested boot files, or its host record was removed after it requested them',
    `run metadctl host enroll ${nic}`,
  ],
  tooFast: ({ limit }) => [`the VM's gateway is trying to enroll more than ${limit} VMs at once`, REBOOT],
  noQuorum: () => ['this node cannot reach a quorum', `see metadctl status, and ${REBOOT}`],
  needsVoter: () => [
    'an invited learner (a read-only node that has joined with an invitation) cannot enroll a VM',
    'make sure that the gateway also reaches a voter',
  ],
  writeFailed: ({ message }) => [`the write has failed: ${message}`],
} satisfies Record<string, (facts: NotEnrolled) => [problem: string, remedy?: string]>;

/** A refusal whose cause this release knows. */
export type EnrollmentRefusal = NotEnrolled<keyof typeof WORDS>;

export function isKnownRefusal(refusal: NotEnrolled | undefined): refusal is EnrollmentRefusal {
  return refusal !== undefined && Object.hasOwn(WORDS, refusal.cause);
}

/** The problem and its remedy in one line. */
export function describeRefusal(refusal: EnrollmentRefusal): string {
  return `not enrolled: ${WORDS[refusal.cause](refusal).join('; ')}`;
}

interface Advice {
  readonly problem: string;
  readonly remedy: string | undefined;
}

/** Returns null unless a logged request came from a VM that was not enrolled. */
export function enrollmentAdvice(request: {
  readonly notEnrolled?: NotEnrolled;
  readonly reason: string | null;
}): Advice | null {
  const { notEnrolled, reason } = request;
  if (notEnrolled === undefined) return null;
  // The node words a cause that only a later release knows.
  if (!isKnownRefusal(notEnrolled)) return { problem: reason ?? 'not enrolled', remedy: undefined };
  const [problem, remedy] = WORDS[notEnrolled.cause](notEnrolled);
  return { problem: `not enrolled: ${problem}`, remedy };
}
