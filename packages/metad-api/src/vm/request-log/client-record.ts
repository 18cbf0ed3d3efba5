import type { Claim } from '../../client/claim.ts';
import type { EnrollmentRefusal } from '../../client/vm/not-enrolled.ts';
import { type CompactSet, itemsOf } from '../../core/compact-set.ts';
import type { OpenRequest } from '../../core/metadata/request-recorder.ts';
import { isSourcePath } from '../../core/view/cloud-init.ts';
import { type GuestStatus, NEVER, type Refusal } from './refusal.ts';

/**
 * The prefix of the record name for a request that identifies no client, such as a proxy's without `X-Forwarded-For`. The
 * prefix keeps such requests from counting for a host that has the sender's address. It is also used for a VM that has
 * the MAC address of another VM's enrolled host.
 */
export const UNIDENTIFIED = '?';

export const REQUEST_KINDS = ['read', 'wait', 'stream'] as const;
export type RequestKind = (typeof REQUEST_KINDS)[number];

/**
 * What a client's entitlement keeps it from reading at a path. Null: nothing, so a 404 means that the data are missing.
 * - `everything`: all paths.
 * - `mapping`: all of its mapping.
 * - `path`: the requested path.
 * - `rule`: the requested path, although the client's mapping or a forbidding rule specifies it. So it is not one of the paths
 *   at which software probes for other clouds.
 * - `boot`: the requested path, which is one of cloud-init's. The client has no boot files.
 * - `seed`: the path is a boot file, and the client has none. But the data may stand in for it.
 */
export type Denial = 'everything' | 'mapping' | 'path' | 'rule' | 'boot' | 'seed' | null;

/** The value of `TokenAndProxy.proxy` for a request that came through the metadata proxy of OpenStack Neutron. */
export const NEUTRON = 'neutron';

/** The properties of a request by which the settings of sessions and networks decide whether it is served. */
export interface TokenAndProxy {
  /** Whether the request has a session token, valid or not. */
  readonly hasToken: boolean;
  /** The peer address of a network's proxy, or `NEUTRON`. Null for a direct request, and for `trusted_proxies`. */
  readonly proxy: string | null;
}

/** The maximum length of `PathEntry.earlierVersions`. A list of this length may have lost older versions. */
export const MAX_EARLIER_VERSIONS = 8;
const NO_VERSIONS: readonly number[] = [];

/** The versions at which the last few responses to one request were sent or applied. See the fields of `PathEntry`. */
export type AnswerVersions = Readonly<Pick<PathEntry, 'sentVersion' | 'sameSince' | 'earlierVersions'>>;

export const NO_ANSWERS: AnswerVersions = { sentVersion: 0, sameSince: 0, earlierVersions: NO_VERSIONS };

/**
 * The versions of the responses that a guest says it has applied. Each such statement, or one of a failure, is a *claim*.
 * `latest` is the last claim, and `time` is when it was made. The object is immutable, so copies of an entry can share
 * it.
 */
export interface Claims extends AnswerVersions {
  readonly latest: Claim;
  readonly time: number;
  /** Null if `latest` says "applied". */
  readonly firstFailure: FirstFailure | null;
}

/** The first claim of a failure since the last claim that said "applied". */
export interface FirstFailure {
  readonly version: number;
  readonly time: number;
  /** The time of that last "applied". Without one, it equals `time`. */
  readonly appliedAt: number;
}

/**
 * The latest request of one client for one path, from one place. It is updated in place, so a repeated request allocates
 * nothing.
 */
export class PathEntry implements TokenAndProxy {
  /** The version of the last response. If that response had none, the version of this node at that time. */
  version = 0;
  /**
   * The client has been sent every change at this path up to this version. 0: unknown. Unlike `version`, it does not
   * advance with a response that shows no data, such as a 401.
   */
  sentVersion = 0;
  /** When the last request got its response, or an open one began. In milliseconds of the node's `Clock`. */
  time = 0;
  /** How often the client has made this request. */
  count = 0;
  hasToken = false;
  proxy: string | null = null;
  /** Null for a client that is not a NIC. The entries of a record share one object for each place. */
  readonly place: NicPlace | null;
  /** The response was the same from this version up to `sentVersion`. */
  sameSince = 0;
  /**
   * The first version of each of the last few different responses before the present one, oldest first. A client that
   * polls an unchanged response adds nothing, so it pushes nothing out.
   */
  earlierVersions = NO_VERSIONS;
  readonly method: string;
  readonly path: string;
  kind: RequestKind = 'read';
  /** The HTTP status; 0 before the first response. */
  status = 0;
  /** The reason for an error status. */
  reason: string | null = null;
  /** The code and the facts of that reason, if a VM was not enrolled. */
  notEnrolled: EnrollmentRefusal | null = null;
  /**
   * The `ClientRecord.revision` at which the reason for a 404 was found; 0 for any other reason. The reason depends
   * only on the client's entitlement, so it is computed once for each revision.
   */
  reasonRevision = 0;
  /** The result of `findDenial`, with the `ClientRecord.revision` and the form of request for which it is valid. */
  denial: Denial = null;
  denialRevision = 0;
  denialHasEnvelope = false;
  /** Whether the client has ever been allowed to read this path. */
  wasServed = false;
  /** Whether the address had a host, a mapping or rules of its own at the time of the last request. */
  wasRegistered = false;
  open: CompactSet<OpenRequest> = null;
  /** The guest's claims for this path. A request without a claim leaves them unchanged. */
  claims: Claims | null = null;
  /** The next older entry. A linked list takes less memory than an array, and most clients repeat their last request. */
  next: PathEntry | null = null;

  constructor(method: string, path: string, place: NicPlace | null = null) {
    this.place = place;
    this.method = method;
    this.path = path;
  }

  /**
   * Notes that the state at `version` was sent. The response is unchanged since `sameSince`, which is null if that is not
   * known.
   */
  noteSent(version: number, sameSince: number | null): void {
    const { sentVersion } = this;
    if (version <= sentVersion) return;
    this.sentVersion = version;
    // A node knows no change from before its start, so `sameSince` says nothing about the time before the first response.
    if (sentVersion > 0 && sameSince !== null && sameSince <= sentVersion) return;
    // Unlike a spread, `concat` allocates no spare capacity.
    if (sentVersion > 0)
      this.earlierVersions = this.earlierVersions.slice(1 - MAX_EARLIER_VERSIONS).concat(this.sameSince);
    this.sameSince = version;
  }
}

/**
 * Says that a client's record has dropped reads because of its quota of paths. Has the newest version and time of those
 * reads.
 */
export interface Forgotten {
  readonly version: number;
  readonly time: number;
  /** Whether all lost reads were those of cloud-init's data sources, which request dozens of paths. */
  readonly isOnlyBoot: boolean;
}

/**
 * The quota against which a client's record counts.
 * - `registered`: the address has a host, a mapping or rules of its own.
 * - `range`: it has none of these, but a range contains it.
 * - `nobody`: no range contains it either, or the request identifies no client. This is an *unknown client*.
 */
export interface ClientCategory {
  readonly type: 'registered' | 'range' | 'nobody';
  /** The name of the range, or the network of an unknown client. Empty for a registered address. */
  readonly group: string;
}

/**
 * Where a NIC is: its gateway, and the name and the UUID of its VM. A copy of a VM has the same NIC at another place. A
 * node can't tell a copy from a VM that has migrated or was renamed, so it keeps the requests of each place apart.
 */
export interface NicPlace {
  readonly gateway: string;
  readonly vm?: string | undefined;
  readonly uuid?: string | undefined;
}

export function isSamePlace(place: NicPlace | null, { gateway, vm, uuid }: Partial<NicPlace>): boolean {
  return place === null
    ? gateway === undefined
    : place.gateway === gateway && place.vm === vm && place.uuid === uuid;
}

/** The latest requests of one client. */
export class ClientRecord implements GuestStatus {
  readonly client: string;
  /** Grows with each record, so it can be the cursor of a page. */
  readonly serial: number;
  category: ClientCategory;
  /**
   * The epoch of the `RequestLog` when `category` was last computed. If the log has another epoch, the category must be
   * computed again. A change of this client or the deletion of the record sets it to -1, which matches no epoch.
   */
  epoch: number;
  /** Counts how often `category` was computed, so it grows after each change of the client's entitlement. */
  revision = 1;
  /** The head of the linked list of entries. */
  newest: PathEntry | null = null;
  size = 0;
  forgotten: Forgotten | null = null;
  /** The version at which a registered host last lost the address. Older entries are those of that host. */
  since = 0;
  /**
   * Whether the reads were copied to `FormerRecords` for an owner that has lost the address. False again once the
   * category is next computed.
   */
  isCopied = false;
  /** When the client was last served, not counting open requests. `lastServed` includes those. */
  servedAt = NEVER;
  refusal: Refusal | null = null;
  /**
   * Its requests for boot files that it does not have, and for values that its rules forbid. They are apart from
   * `refusal`, because served guests make such requests too.
   */
  probe: Refusal | null = null;
  /** As of its last request. Null for a client that is not a NIC. */
  place: NicPlace | null = null;
  /** The fingerprint of the key that the gateway used for that request. */
  gatewayKey: string | null = null;

  constructor(
    client: string,
    { serial, category, epoch }: Pick<ClientRecord, 'serial' | 'category' | 'epoch'>,
  ) {
    this.client = client;
    this.serial = serial;
    this.category = category;
    this.epoch = epoch;
  }

  /** Finds an entry and makes it the newest. */
  touch(method: string, path: string, place: NicPlace | null): PathEntry | null {
    let newer: PathEntry | null = null;
    for (let entry = this.newest; entry !== null; newer = entry, entry = entry.next) {
      if (entry.path !== path || entry.method !== method || entry.place !== place) continue;
      if (newer !== null) {
        newer.next = entry.next;
        entry.next = this.newest;
        this.newest = entry;
      }
      return entry;
    }
    return null;
  }

  add(entry: PathEntry): void {
    entry.next = this.newest;
    this.newest = entry;
    this.size += 1;
  }

  /** Returns the entries, newest first. */
  entries(): PathEntry[] {
    const entries: PathEntry[] = [];
    for (let entry = this.newest; entry !== null; entry = entry.next) entries.push(entry);
    return entries.sort((a, b) => b.time - a.time);
  }

  /**
   * Drops the oldest entry that has no open request, and is older than `before`. Returns whether it dropped one. A
   * superseded entry goes first, and is no loss: otherwise each migration would leave a gap in later rollouts.
   * `coming` is the entry that needs the space.
   */
  maybeDropOldest({
    before = Number.POSITIVE_INFINITY,
    coming,
  }: {
    before?: number;
    coming?: PathEntry;
  }): boolean {
    const entries = this.entries();
    const closed = entries.filter(({ open, time }) => open === null && time < before);
    if (coming !== undefined) entries.push(coming);
    const superseded = closed.findLast((entry) => this.#isSuperseded(entry, entries));
    const oldest = superseded ?? closed.at(-1);
    if (oldest === undefined) return false;
    this.touch(oldest.method, oldest.path, oldest.place);
    this.newest = oldest.next;
    this.size -= 1;
    if (superseded === undefined) this.forget(oldest);
    oldest.next = null;
    return true;
  }

  /** Whether an entry is from another place, and one of `entries` has the same request from the present place. */
  #isSuperseded({ method, path, place }: PathEntry, entries: readonly PathEntry[]): boolean {
    return (
      place !== this.place &&
      entries.some((other) => other.place === this.place && other.path === path && other.method === method)
    );
  }

  /**
   * Returns when the client was last served, or `NEVER`. A client with an open request is being served now, unless a
   * refusal shows that the request will get no data.
   */
  lastServed(now: number): number {
    const { refusal } = this;
    const isCutOff = refusal !== null && (refusal.open > 0 || refusal.cause === 'noAccess');
    if (this.servedAt === NEVER || isCutOff) return this.servedAt;
    for (let entry = this.newest; entry !== null; entry = entry.next) if (entry.open !== null) return now;
    return this.servedAt;
  }

  /** Whether the guest's last claim for some path is a failure. */
  get hasFailed(): boolean {
    for (let entry = this.newest; entry !== null; entry = entry.next)
      if (entry.claims !== null && 'failed' in entry.claims.latest) return true;
    return false;
  }

  /** Notes that a request is not kept. */
  forget({ method, path, version, time }: Pick<PathEntry, 'method' | 'path' | 'version' | 'time'>): void {
    if (method === 'GET') this.#noteForgotten({ version, time, isOnlyBoot: isSourcePath(path) });
  }

  #noteForgotten({ version, time, isOnlyBoot }: Forgotten): void {
    const before = this.forgotten ?? { version, time, isOnlyBoot };
    this.forgotten = {
      version: Math.max(version, before.version),
      time: Math.max(time, before.time),
      isOnlyBoot: before.isOnlyBoot && isOnlyBoot,
    };
  }

  /**
   * Returns a copy with up to `maxPaths` reads of the address's present owner. In the copy, open requests are treated as
   * ended `now`. The reads of cloud-init's data sources are the first to be left out.
   */
  copyOfReads(maxPaths: number, now: number): ClientRecord {
    const copy = new ClientRecord(this.client, this);
    copy.since = this.since;
    copy.forgotten = this.forgotten !== null && this.forgotten.version >= this.since ? this.forgotten : null;
    const reads = this.entries()
      .filter(({ method, version, open }) => method === 'GET' && (version >= this.since || open !== null))
      .filter((entry, _, all) => all.length <= maxPaths || !this.#isSuperseded(entry, all))
      .sort((a, b) => Number(isSourcePath(a.path)) - Number(isSourcePath(b.path)));
    for (const entry of reads.slice(maxPaths)) copy.forget(entry);
    for (const entry of reads.slice(0, maxPaths)) {
      const closed = Object.assign(new PathEntry(entry.method, entry.path), entry, { open: null });
      if (entry.open !== null) closed.time = now;
      for (const { sentVersion } of itemsOf(entry.open)) closed.noteSent(sentVersion, null);
      copy.add(closed);
    }
    return copy;
  }

  /**
   * Notes that `lost` is dropped: an older record of the same host, from another address that it once had. Its reads
   * are treated as forgotten, except for the paths that this record or one of the `others` has too.
   */
  inherit(lost: ClientRecord, others: readonly ClientRecord[]): void {
    const paths = new Set([this, ...others].flatMap((one) => one.entries().map(({ path }) => path)));
    for (const entry of lost.entries()) if (!paths.has(entry.path)) this.forget(entry);
    if (lost.forgotten !== null) this.#noteForgotten(lost.forgotten);
  }

  /** Whether the client has no open request, and has made none at `time` or later. */
  isSilentSince(time: number): boolean {
    return this.entries().every((entry) => entry.open === null && entry.time < time);
  }
}
