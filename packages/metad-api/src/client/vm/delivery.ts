import { AMOUNT, check, checkOptions, FLAG, TEXTS, VERSION } from '../checks.ts';
import type { Claim } from '../claim.ts';
import { targetOf } from '../exchange.ts';
import { isBoolean, isRecord, isRecords, isStrings, isTextOrNull, listOf, shapeOf } from '../guards.ts';
import { expectDocument, type ManageCalls, type ManageReadOptions } from '../manage-call.ts';
import type { Page, PageOptions } from '../managed-records.ts';
import { MetadError } from '../metad-error.ts';
import { unsupported } from '../releases.ts';
import type { NotEnrolled } from './not-enrolled.ts';

// Delivery is about what guests can read and what they have got. Each node keeps a log of the latest requests to its
// metadata ports, and the node that is queried collects the logs of all members. This file has the client's side of
// readers, requests and rollouts.

/** An address or a range that can see something at or below a path. */
export interface Reader {
  readonly host: string | null;
  /** Null for a range, and for a host that will see this when it gets an address. */
  readonly address: string | null;
  readonly range: string | null;
  /** The path of one value that the reader sees. Null if it sees only boot files. */
  readonly value: string | null;
  /**
   * Up to 16 keys of the reader's mapping that show such values below `/self`. Without a key, it reads the values by
   * their own paths.
   */
  readonly keys: readonly string[];
  /**
   * The path of the rule that allows `value`. Null if the reader has no rules, and so may read the targets of its
   * mapping, or if only its profile allows the value.
   */
  readonly rule: string | null;
  /**
   * The names of the reader's boot files that are at or below the path. A boot file is treated as
   * `/nodes/HOST/cloud-init/NAME`, or as `/profiles/PROFILE/cloud-init/NAME` if it comes from a profile.
   */
  readonly bootFiles: readonly string[];
}

/** The response of `/v1/readers`. */
export interface ReaderPage {
  readonly readers: readonly Reader[];
  /** Null on the last page. */
  readonly cursor: string | null;
}

/**
 * The number of hosts, addresses and ranges that a write affects. They can read a value that it changes, or they get
 * another mapping, other rules, other boot files or other settings.
 */
export interface Reach {
  readonly hosts: number;
  /** The addresses that have no host. */
  readonly addresses: number;
  readonly ranges: number;
  /** False: the write has more changes than a preview lists, and the numbers are estimates. */
  readonly exact: boolean;
  /** The number of guests that sent a request in the last 24 hours, and that the write would refuse. */
  readonly refused: number;
  /** False: requests may be missing, so `refused` may be too low. A warning of the preview says why. */
  readonly refusedExact: boolean;
}

/**
 * An unresponsive member of the cluster: it has not responded to the node that was queried, so its requests are missing
 * from the result. This has nothing to do with the host state `silent`.
 */
export interface UnresponsiveNode {
  readonly node: number;
  readonly reason: string;
  /** ISO 8601: since when the member has had no link with the node that was queried, if that is known. */
  readonly awaySince?: string;
}

/** The latest request of one address for one path, at one node. A NIC has one for each of its VMs and gateways. */
export interface GuestRequest {
  /** ISO 8601: the last response, or the start of an open request. */
  readonly time: string;
  readonly node: number;
  readonly address: string;
  /** False: the request identifies no client, and `address` is the address of the proxy that sent it. */
  readonly identified: boolean;
  /** The host that has the address now, if it already had it at the time of the request. */
  readonly host: string | null;
  /** Only for a MAC address: the gateway of this request. */
  readonly gateway?: string;
  /** The name that the gateway has given for its VM. Any text, and not always a valid name of a host. */
  readonly vm?: string;
  /** The UUID of that VM. As the instance id of its host, it lets cloud-init reboot without the cluster. */
  readonly uuid?: string;
  readonly method: string;
  /** Any text that the guest chose. A long one is cut, and ends with `…`. */
  readonly path: string;
  readonly kind: 'read' | 'wait' | 'stream';
  /** Null before the first response. */
  readonly status: number | null;
  readonly version: number;
  /** Whether a long poll or a stream is open. */
  readonly waiting: boolean;
  /** How often the address has made this request at this node. */
  readonly count: number;
  /** Why the request was refused. The guest was not told. */
  readonly reason: string | null;
  /** The `reason` as a code with facts, if a VM was not enrolled. */
  readonly notEnrolled?: NotEnrolled;
  /** The guest's last statement that it has applied a response for this path, or has failed to. */
  readonly claim?: Claim;
}

export interface GuestRequests {
  /** The newest first. */
  readonly requests: readonly GuestRequest[];
  readonly truncated: boolean;
  readonly silent: readonly UnresponsiveNode[];
  /**
   * Requests before these times may be missing: the node has restarted, a member was removed with its log, or the
   * node's log was at its limit.
   */
  readonly gaps: readonly {
    readonly node: number;
    readonly cause: 'restart' | 'removal' | 'limit';
    readonly time: string;
  }[];
}

/** Pass at most one of `host`, `address` and `unknown`. */
export interface RequestOptions extends ManageReadOptions {
  /** Lists only the requests from the host with this name. */
  readonly host?: string | undefined;
  /** Lists only the requests from this address. */
  readonly address?: string | undefined;
  /**
   * If true, lists the last request from each unregistered address, which is an address that has no host record,
   * mapping or access rules, and is not in a configured address range. A guest inside a range is listed too if its last
   * response told it to wait until it is registered (the network setting `holdUnregistered`).
   */
  readonly unknown?: boolean | undefined;
  /** Maximum number of requests to list: at most 500, default 100. */
  readonly limit?: number | undefined;
}

/**
 * The state of a host in the rollout of a version.
 * - `delivered`: the host was sent the changed values that it requests.
 * - `behind`: it requests a changed value, and was not sent it. A later value does not count.
 * - `idle`: it has never requested a changed value.
 * - `unknown`: a restart, a limit or an unresponsive node hides what it requests.
 * - `absent`: it does not have the change, but is an absent member of a group. The rollout does not wait for it.
 */
export type RolloutState = 'delivered' | 'behind' | 'idle' | 'unknown' | 'absent';

/**
 * The states with `applied: true`. A host that is only `delivered` then holds the rollout back.
 *
 * - `applied`: it says that it has applied the changed values that it requests.
 * - `failed`: it says that it could not apply one, or the version has taken away its access.
 */
export type AppliedState = RolloutState | 'applied' | 'failed';

/** A host, an address without one, or a range whose addresses are unknown. */
export interface RolloutHost<State extends AppliedState = RolloutState> {
  readonly state: State;
  readonly host: string | null;
  readonly address: string | null;
  readonly range: string | null;
  /** This field and the next four describe the request that decides the state. */
  readonly node: number | null;
  readonly path: string | null;
  /** The last version that was sent for this path. */
  readonly version: number | null;
  readonly time: string | null;
  readonly waiting: boolean;
  /** Why the state is unknown, or why the host's last request was refused. */
  readonly reason: string | null;
  /** The later version that has replaced a change that the host does not have. */
  readonly supersededBy: number | null;
  /** Only with `applied: true`: the guest's last claim for this path. The claim of a failed host specifies the step. */
  readonly claim?: Claim | null;
  /**
   * Only with `applied: true`: the earlier version since which a failed host has been failing. An undo won't fix such a
   * host. Null for any other host.
   */
  readonly failingSince?: number | null;
  /** Only with `applied: true`: whether a failed host has lost its access. `reason` says how. */
  readonly lockedOut?: boolean;
}

/** How far the changes of one version have reached the hosts that they concern. */
export interface Rollout<State extends AppliedState = RolloutState> {
  readonly version: number;
  /**
   * Whether no host is `behind` or `unknown`. With `applied: true`, no host may be `failed` or only `delivered` either.
   */
  readonly complete: boolean;
  /**
   * False if the history has not kept the changes of this version, or of a later one. In the first case, the version is
   * assumed to affect every host.
   */
  readonly exact: boolean;
  /** The version whose changes are not known, if `exact` is false. */
  readonly unkept: number | null;
  /** A later version that has replaced a change before a host got it. Then waiting can't help. */
  readonly supersededBy: number | null;
  /**
   * The number of hosts in each state. `applied` and `failed` are present only with `applied: true`, and `absent` only if
   * a host is absent.
   */
  readonly counts: Readonly<
    Record<Exclude<RolloutState, 'absent'>, number> & { applied?: number; failed?: number; absent?: number }
  >;
  /** Only with `applied: true`: how many of the failed hosts were failing before this version. */
  readonly failingBefore?: number;
  readonly hosts: readonly RolloutHost<State>[];
  readonly truncated: boolean;
  readonly silent: readonly UnresponsiveNode[];
}

export interface RolloutOptions extends ManageReadOptions {
  /**
   * Checks that the readers of this path have it at the version or a later one, whatever the version itself has changed.
   * This needs no history, so it also works for an old version, and after a write that changed nothing.
   */
  readonly path?: string | undefined;
  /**
   * Waits up to this many seconds until the rollout is complete or superseded, or a host has failed. Check `complete` in
   * the result. A node waits for at most `max_wait_timeout`.
   */
  readonly waitSeconds?: number | undefined;
  /**
   * Lists only the hosts in these rollout states. The default is `behind` (the host has not been sent the change),
   * `unknown` (the nodes' request logs are too incomplete to tell) and `absent`.
   */
  readonly states?: readonly RolloutState[] | undefined;
  /**
   * Ignores guest requests that finished more than this many seconds ago, so that stopped machines do not block the
   * rollout. By default, requests of any age are considered.
   */
  readonly activeSeconds?: number | undefined;
  /**
   * The longest time that you expect between two requests from a running guest. When a node restarts, it forgets which
   * guests in an address range have sent it requests, so the rollout reports the range as `unknown`. With this option,
   * that state lasts only this many seconds, because every running guest has sent a new request by then.
   */
  readonly pauseSeconds?: number | undefined;
  /** Maximum number of hosts to list: at most 1000, default 100. */
  readonly limit?: number | undefined;
}

export interface AppliedOptions extends Omit<RolloutOptions, 'states'> {
  /**
   * If true, the rollout is complete only when the guests report that they have applied the version. If false, it is
   * enough that the nodes have sent them the version.
   */
  readonly applied: boolean;
  /**
   * Lists only the hosts in these rollout states. By default, lists the hosts that keep the rollout from completing.
   * Hosts in the state `failed` are listed first.
   */
  readonly states?: readonly AppliedState[] | undefined;
}

const MAX_PAGE_READERS = 1000;
/** The time that a node gets for its last check of a rollout, after the wait. */
const CHECK_MS = 30_000;

/**
 * Answers the questions about delivery, as `manage.audience`: who can see a path, who has sent requests, and who has a
 * version. The name has nothing to do with the audience of an identity token.
 *
 * @example
 * const { version } = await manage.data.merge('/roles/web', { release: '42' });
 * const { complete, hosts } = await manage.audience.rollout(version);
 */
export class Audience {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /**
   * Returns one page of the clients that are allowed to read a path. The order is: addresses that belong to a host
   * record, hosts that have no address yet, addresses without a host record, and address ranges.
   */
  async readersPage(path: string, options: PageOptions = {}): Promise<Page<Reader>> {
    const { pageSize: limit = MAX_PAGE_READERS, cursor } = checkOptions(options);
    const { document, version } = await this.#calls.get('/v1/readers', path, { limit, cursor }, options);
    const page = expectDocument(document, isReaderPage, 'a page of readers');
    return { items: page.readers, cursor: page.cursor, version };
  }

  /**
   * Yields every client that is allowed to read a path. The client fetches the list page by page, so changes that
   * happen during the iteration may or may not be included.
   */
  async *readers(path: string, options: PageOptions = {}): AsyncGenerator<Reader, void, undefined> {
    let { cursor } = checkOptions(options);
    do {
      const page = await this.readersPage(path, { ...options, cursor });
      yield* page.items;
      cursor = page.cursor;
    } while (cursor !== null);
  }

  /**
   * Lists the latest metadata requests that guests have sent, collected from the reachable nodes. Needs no quorum.
   * Fails with `notFound` if the `host` option specifies a host that does not exist.
   */
  async requests(given: RequestOptions = {}): Promise<GuestRequests> {
    const { host, address, unknown, limit, ...options } = checkOptions(given, { unknown: FLAG });
    const query = { host, address, unknown: unknown ? 'true' : undefined, limit };
    const { document, version } = await this.#calls.get('/v1/requests', '/', query, options);
    if (document === null && host !== undefined)
      throw new MetadError('notFound', `there is no host ${JSON.stringify(host)}`, { status: 404, version });
    return expectDocument(document, isRequests, 'a list of requests');
  }

  /**
   * Reports which of the hosts that a version affects have been sent its changes. With `applied: true`, also reports
   * which hosts have applied the changes. Fails with `gone` if the version is no longer in the history,
   * unless you pass `path`.
   */
  rollout(version: number, options?: RolloutOptions & { readonly applied?: false }): Promise<Rollout>;
  rollout(version: number, options: AppliedOptions): Promise<Rollout<AppliedState>>;
  async rollout(version: number, given: Partial<AppliedOptions> = {}): Promise<Rollout<AppliedState>> {
    const options = checkOptions(given, { waitSeconds: AMOUNT, states: TEXTS, applied: FLAG });
    const { applied, path, waitSeconds } = options;
    const query = {
      state: options.states?.join(),
      active: options.activeSeconds,
      pause: options.pauseSeconds,
      limit: options.limit,
      applied: applied ? 'true' : undefined,
      consistency: options.consistency,
      ...(waitSeconds && { wait: 'true', timeout: waitSeconds }),
    };
    const number = String(check('the version', version, VERSION));
    const target =
      path === undefined
        ? targetOf('/v1/rollout', number, query)
        : targetOf('/v1/delivery', path, { ...query, version });
    const waitMs = (waitSeconds ?? 0) * 1000;
    const limits = waitMs > 0 && {
      attemptTimeoutMs: waitMs + CHECK_MS,
      timeoutMs: options.timeoutMs ?? waitMs + 2 * CHECK_MS,
    };
    const { document } = await this.#calls.read(target, { ...options, ...limits });
    const rollout = expectDocument(document, isRollout, 'a rollout');
    // A node that ignored the parameter would pass hosts that were only sent the version.
    if (applied && rollout.counts.applied === undefined) throw unsupported('the option applied');
    return rollout;
  }
}

const isReader = shapeOf<Reader>({ keys: isStrings, bootFiles: isStrings });
const isReaderPage = shapeOf<ReaderPage>({ readers: listOf(isReader), cursor: isTextOrNull });
const isRequests = shapeOf<GuestRequests>({ requests: isRecords, silent: isRecords, gaps: isRecords });
const isRollout = shapeOf<Rollout<AppliedState>>({
  complete: isBoolean,
  counts: isRecord,
  hosts: isRecords,
  silent: isRecords,
});
