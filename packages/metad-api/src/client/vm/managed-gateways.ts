import type { CallOptions } from '../call.ts';
import { check, checkOptions, FIELDS } from '../checks.ts';
import { segmentOf, targetOf } from '../exchange.ts';
import { isNumber, isString, listOf, shapeOf } from '../guards.ts';
import {
  expectDocument,
  type ManageCalls,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from '../manage-call.ts';
import { MetadError } from '../metad-error.ts';
import { pause } from '../node-ring.ts';
import type { UnresponsiveNode } from './delivery.ts';
import type { DriveState } from './delivery-vms.ts';
import type {
  AssignedNetwork,
  AssignmentChange,
  AssignmentResult,
  AssignmentStatus,
  SkippedGateway,
} from './gateway-assignments.ts';

/** One key of a gateway. A gateway is listed twice while its key is rotated. */
export interface ManagedGatewayKey {
  readonly name: string;
  /** The networks whose NICs the gateway may serve, besides the assigned ones. */
  readonly networks: readonly string[];
  /** See `NewGateway`. Absent if there is none. */
  readonly managedBridges?: readonly string[];
  /** The SHA-256 of the public key (SPKI), in hex. */
  readonly fingerprint: string;
  /** ISO 8601. */
  readonly created: string;
  /** ISO 8601. Null: never. */
  readonly expires: string | null;
  /** Only in the result of `add`: the bridges and VLANs that the new key drops, or moves to another tenant. */
  readonly warnings?: readonly string[];
}

export interface NewGateway {
  readonly networks: readonly string[];
  /** The bridges and VLANs of `networks`, as in its file. No other network is then assigned there. */
  readonly segments?: readonly AssignedNetwork[];
  /** The bridges on which it may be assigned networks, as in its file. `*` matches any text. */
  readonly managedBridges?: readonly string[];
  /** An Ed25519 public key, as PEM. */
  readonly publicKey: string;
  /** A date (`2027-01-31`) or a time from now (`90d`, `12h`). Default: never. */
  readonly expires?: string | null;
}

/** The response body of `GET /v1/gateways`. */
export interface GatewayListBody {
  readonly gateways: readonly ManagedGatewayKey[];
}

/**
 * - `up`: a node has received its heartbeat within 20 seconds, with a valid key.
 * - `refused`: it sends heartbeats, but only with a key that is revoked or has expired. Its VMs are not served.
 * - `silent`: it was seen before, but not within 20 seconds.
 * - `off`: it sends no heartbeats, and is marked as off on purpose.
 * - `new`: it has a key, but was never seen. It is probably not installed yet.
 * - `unknown`: it sends no heartbeats, but this node can't tell yet. It has just started, or can't query the other members.
 */
export const GATEWAY_STATES = ['up', 'refused', 'silent', 'off', 'new', 'unknown'] as const;
export type GatewayState = (typeof GATEWAY_STATES)[number];

/**
 * - `silent`: its state is `silent`. A gateway that sends no heartbeats has no other problem.
 * - `unguarded`: it has no *guard*, the nftables rules that drop metadata traffic on its bridges. So its VMs may reach
 *   another metadata server while it is stopped.
 * - `key`: it still uses a key that is revoked or has expired.
 * - `connection`: it could not open a new connection to a living member.
 * - `clusters`: current voters of several clusters respond to it.
 * - `duplicate`: one of its NICs is also active on another hypervisor, and that is no migration.
 * - `shared`: several hypervisors use its file from `metadctl gateway add`, so one can hide the silence of another.
 * - `warnings`: it reports a fault of its hypervisor or its file, such as a missing bridge.
 * - `restore`: it keeps its assignment from before a restore, until an admin accepts this cluster's assignment.
 * - `assignment`: its file forbids a part of its assignment.
 * - `unserved`: a running VM on its hypervisor is held, has lost its network, or can't be served.
 */
export const GATEWAY_PROBLEMS = [
  'silent',
  'unguarded',
  'key',
  'connection',
  'clusters',
  'duplicate',
  'shared',
  'warnings',
  'restore',
  'assignment',
  'unserved',
] as const;
export type GatewayProblemKind = (typeof GATEWAY_PROBLEMS)[number];

export interface GatewayProblem {
  readonly kind: GatewayProblemKind;
  /** Continues "the gateway NAME …", as in "has no guard". It lists a few VMs, nodes or NICs, so it is untrusted text. */
  readonly message: string;
}

/** The condition of one gateway. Fields from its report are null if it has sent none. */
export interface GatewayStatus {
  readonly name: string;
  readonly state: GatewayState;
  /** At most one of each kind, in the order of `GATEWAY_PROBLEMS`. Empty if all is well. */
  readonly problems: readonly GatewayProblem[];
  /** True if all its keys are revoked. Such a gateway is listed only while it sends heartbeats. */
  readonly removed: boolean;
  /** When it was marked as off, in ISO 8601. Null if it has no mark. A gateway that still runs is `up` despite its mark. */
  readonly markedOff: string | null;
  /** The time since any node last received its heartbeat. Null if none has since all nodes were restarted. */
  readonly lastContactMs: number | null;
  /** The IP addresses from which it sends heartbeats, or last sent them. Several may mean that hypervisors share its file. */
  readonly addresses: readonly string[];
  /** The fingerprint of the key that it last used: see `ManagedGatewayKey`. Null if `lastContactMs` is. */
  readonly key: string | null;
  /** Its release, such as `0.11.0`. Untrusted text. */
  readonly release: string | null;
  /** Whether its guard is in place. */
  readonly guard: boolean | null;
  /** The SHA-256 of each CA certificate (DER) that it trusts, in lower-case hex. Empty: it trusts the system's. */
  readonly authorities: readonly string[] | null;
  /** The number of its NICs in each state. */
  readonly counts: Readonly<Record<GatewayNic['state'], number>> | null;
  /** Absent if it has never had an assignment. */
  readonly assignment?: AssignmentStatus;
}

/** One NIC on a hypervisor. All texts but `host` come from the gateway, and are untrusted. Each may be empty. */
export interface GatewayNic {
  /** `ignored`: it is in none of the gateway's networks. `unserved`: it should be served, but is not. */
  readonly state: 'served' | 'unserved' | 'ignored';
  readonly mac: string;
  readonly network: string;
  /** The hypervisor's name for its VM. */
  readonly vm: string;
  /** The UUID of its VM. Empty unless it is served. */
  readonly uuid: string;
  /** Its device on the hypervisor. Empty if it is served. */
  readonly tap: string;
  /** Why it is not served, or why the nodes refuse it: for the gateway's key, or as not enrolled. Otherwise empty. */
  readonly reason: string;
  /** The host that has this NIC. Null if there is none, or if the NIC is not served. */
  readonly host: string | null;
  /** The cloud-init drive of its VM. Absent if the gateway sees none. */
  readonly drive?: DriveState;
}

/** The enrollment in one network. */
export interface NetworkEnrollment {
  readonly network: string;
  /** The number of its enrolled hosts. */
  readonly hosts: number;
  readonly limit: number;
  /** Whether nine tenths of the limit are used. */
  readonly nearLimit: boolean;
  /** The number of running VMs that have no host, and can't get one. */
  readonly refused: number;
  /** Up to three of them. Untrusted text. */
  readonly examples: readonly { readonly vm: string; readonly problem: string; readonly remedy: string }[];
}

/** The response body of `GET /v1/gateway-status`. */
export interface GatewayStatusList {
  /** By name. */
  readonly gateways: readonly GatewayStatus[];
  /** The members that have not reported from which gateways they receive heartbeats. */
  readonly unresponsive: readonly UnresponsiveNode[];
  /** Absent if no network enrolls or refuses VMs. */
  readonly enrollment?: readonly NetworkEnrollment[];
  /** The newest revision of assignments that the node knows. Absent before the first. */
  readonly revision?: number;
  /** The id of the cluster that counts the revision. */
  readonly cluster?: string;
}

/** The response body of `GET /v1/gateway-status/{name}`. For a gateway that sends no heartbeats, it has the last report. */
export interface GatewayDetails extends GatewayStatus {
  /** The unserved NICs come first. */
  readonly nics: readonly GatewayNic[];
  /** Its own warnings, each member that it can't connect to, and each voter of another cluster. Untrusted text. */
  readonly warnings: readonly string[];
  /** The networks that the cluster assigns to it. Absent if `assignment` is. */
  readonly assigned?: readonly AssignedNetwork[];
}

/** The gateways on hypervisors, which identify guests by their NICs: `manage.gateways`. */
export class ManagedGateways {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /** Lists the keys of all gateways, sorted by gateway name and then from oldest to newest. */
  async list(options: ManageReadOptions = {}): Promise<readonly ManagedGatewayKey[]> {
    const { document } = await this.#calls.get('/v1/gateways', '/', {}, options);
    return expectDocument(document, isGatewayList, 'a list of gateways').gateways;
  }

  /** Registers a gateway's public key. The gateway's earlier keys stay valid. Adding the same key again changes nothing. */
  async add(name: string, gateway: NewGateway, options: WriteOptions = {}): Promise<ManagedGatewayKey> {
    const request = { method: 'PUT', target: targetOfName(name), body: gateway } as const;
    const { document } = await this.#calls.make(request, options);
    return expectDocument(document, isGateway, 'a gateway');
  }

  /**
   * Revokes all keys of a gateway. With `keep: 'newest'`, revokes only the keys that are older than the newest key.
   * Every node closes the open requests that use a revoked key.
   */
  async remove(
    name: string,
    given: WriteOptions & { readonly keep?: 'newest' | undefined } = {},
  ): Promise<WriteResult> {
    const { keep, ...options } = checkOptions(given);
    return this.#calls.write({ method: 'DELETE', target: targetOfName(name, keep) }, options);
  }

  /**
   * Changes the assignments of one or more gateways in one write. An assignment specifies which networks a gateway
   * serves, and which nodes it prefers. The call is safe to repeat.
   */
  async assign(change: AssignmentChange, options: WriteOptions = {}): Promise<AssignmentResult> {
    const request = { method: 'PATCH', target: '/v1/gateways', body: change } as const;
    const { document } = await this.#calls.make(request, options);
    return expectDocument(document, isAssignmentResult, 'an assignment');
  }

  /**
   * Waits until the gateways have applied the change from an `assign` call, or a later change. Pass the result of that
   * call. The method does not wait for gateways that were marked as off with `setOff`. In the return value, `refused`
   * lists the gateways that cannot apply the change, because they were removed or their configuration file forbids part
   * of it. Fails with `unknownOutcome` if the cluster was restored from a backup in the meantime, or after `timeoutMs`
   * (default: one minute). A timeout does not revert the change.
   */
  async waitUntilApplied(
    result: Pick<AssignmentResult, 'gateways' | 'revision' | 'cluster'>,
    options: CallOptions = {},
  ): Promise<{ readonly off: readonly string[]; readonly refused: readonly SkippedGateway[] }> {
    return pollUntilApplied(this, check('the result', result, FIELDS), checkOptions(options));
  }

  /** Returns the status of all gateways. Needs no quorum. */
  async status(options: CallOptions = {}): Promise<GatewayStatusList> {
    const document = await this.#calls.ask({ method: 'GET', target: STATUS_PATH }, options);
    return expectDocument(document, isStatusList, 'the status of gateways');
  }

  /** Returns the status of one gateway, with its NICs. Needs no quorum. Fails with `notFound` if the name is unknown. */
  async show(name: string, options: CallOptions = {}): Promise<GatewayDetails> {
    const document = await this.#calls.ask({ method: 'GET', target: statusTargetOf(name) }, options);
    return expectDocument(document, isDetails, 'the status of a gateway');
  }

  /**
   * If `off` is true, marks a gateway as intentionally switched off, so that its missing heartbeats are not reported as
   * a problem. If `off` is false, removes the mark. The mark is also removed when the gateway restarts, or sends a
   * heartbeat more than an hour after it was marked. The call does not increase the data version.
   */
  async setOff(name: string, off: boolean, options: WriteOptions = {}): Promise<WriteResult> {
    return this.#calls.write({ method: 'PUT', target: statusTargetOf(name), body: { off } }, options);
  }
}

const STATUS_PATH = '/v1/gateway-status';
const APPLY_TIMEOUT_MS = 60_000;
const APPLY_POLL_MS = { min: 250, max: 5000 };
const LAST_POLL_MS = 2000;
const MAX_NAMED = 10;

async function pollUntilApplied(
  client: ManagedGateways,
  result: Pick<AssignmentResult, 'gateways' | 'revision' | 'cluster'>,
  { timeoutMs = APPLY_TIMEOUT_MS, signal }: CallOptions,
) {
  const deadline = performance.now() + timeoutMs;
  const leftMs = () => deadline - performance.now();
  // For each poll, the node queries all members and looks at all VMs. So a long wait polls less often.
  for (let pauseMs = APPLY_POLL_MS.min; ; pauseMs *= 1.25) {
    const {
      gateways,
      revision = 0,
      cluster,
    } = await client.status({ signal, timeoutMs: Math.max(leftMs(), LAST_POLL_MS) });
    if (cluster && result.cluster && cluster !== result.cluster)
      throw new MetadError(
        'unknownOutcome',
        'the cluster was restored from a backup, and may have lost the gateway assignment; repeat the assignment',
      );
    const present = new Map(gateways.filter(({ removed }) => !removed).map((one) => [one.name, one]));
    const meant = result.gateways.flatMap((name) => present.get(name) ?? []);
    // A node that lags would compare with the assignments from before the change.
    const lags = revision < result.revision;
    const behind = meant.filter((one) => lags || !hasApplied(one, result.revision));
    const awaited = behind.filter(({ state }) => state !== 'off');
    if (awaited.length === 0 && !lags) {
      const refused = result.gateways.flatMap((name) => refusalsOf(name, present.get(name)));
      return { off: behind.map(({ name }) => name), refused };
    }
    if (leftMs() <= 0) throw notApplied(awaited);
    await pause(Math.min(pauseMs, APPLY_POLL_MS.max, Math.ceil(leftMs())), signal ? [signal] : []);
  }
}

function hasApplied({ assignment }: GatewayStatus, revision: number): boolean {
  return assignment?.state === 'pending' ? assignment.applied >= revision : assignment?.state !== 'waiting';
}

function refusalsOf(name: string, status: GatewayStatus | undefined): SkippedGateway[] {
  if (status === undefined) return [{ name, reason: 'was removed' }];
  return status.problems.flatMap(({ kind, message }) =>
    kind === 'assignment' ? { name, reason: message } : [],
  );
}

function notApplied(gateways: readonly GatewayStatus[]): MetadError {
  const named = gateways
    .slice(0, MAX_NAMED)
    .map(
      ({ name, state, assignment }) =>
        `${name} (${assignment?.state === 'waiting' ? 'keeps its assignment from before a restore of the cluster' : state})`,
    );
  const more = gateways.length > MAX_NAMED ? ` and ${gateways.length - MAX_NAMED} more` : '';
  return new MetadError(
    'unknownOutcome',
    `the assignment is stored, but not yet applied by ${named.join(', ') || 'the node that reported the status'}${more}; metadctl gateway show NAME explains the state of a gateway`,
  );
}

function statusTargetOf(name: string): string {
  return targetOf(STATUS_PATH, `/${segmentOf(name)}`, {});
}

function targetOfName(name: string, keep?: 'newest'): string {
  return targetOf('/v1/gateways', `/${segmentOf(name)}`, { keep });
}

const isGateway = shapeOf<ManagedGatewayKey>({ name: isString, networks: Array.isArray });
const isGatewayList = shapeOf<GatewayListBody>({ gateways: listOf(isGateway) });
const isAssignmentResult = shapeOf<AssignmentResult>({ gateways: Array.isArray, revision: isNumber });
const isStatus = shapeOf<GatewayStatus>({ name: isString, problems: Array.isArray });
const isStatusList = shapeOf<GatewayStatusList>({ gateways: listOf(isStatus) });
const isDetails = shapeOf<GatewayDetails>({ name: isString, problems: Array.isArray, nics: Array.isArray });
