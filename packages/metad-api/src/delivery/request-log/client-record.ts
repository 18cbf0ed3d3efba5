import type { Claim } from '../../client/claim.ts';
import { type Few, itemsOf } from '../../few.ts';
import { isSourcePath } from '../../view/cloud-init.ts';
import { NEVER, type Refusal, type Standing } from './refusal.ts';

/** Begins the name of a sender whose request names no client. So its requests never count for the host with its address. */
export const UNIDENTIFIED = '?';

export const REQUEST_KINDS = ['read', 'wait', 'stream'] as const;
export type RequestKind = (typeof REQUEST_KINDS)[number];

export type Denial = 'everything' | 'path' | null;

/** A long poll or a stream that is open. */
export interface OpenRequest {
  /** The client has been sent every change up to this version, as far as its path shows them. 0: unknown. */
  readonly sentVersion: number;
  /** Whether none of the delivered changes since then shows at its path. */
  readonly isCurrent: boolean;
}

/** The `proxy` of a request that came through Neutron's. */
export const NEUTRON = 'neutron';

/** How a guest asks. The settings of sessions and networks decide by this whether it is served. */
export interface Manner {
  /** Whether the request has a session token, valid or not. */
  readonly hasToken: boolean;
  /** The peer address of a network's proxy, or `NEUTRON`. Null for a direct request, and for `trusted_proxies`. */
  readonly proxy: string | null;
}

/** With this many earlier versions, an entry may have lost older ones. */
export const MAX_EARLIER_VERSIONS = 8;
const NO_VERSIONS: readonly number[] = [];

/** The versions of the last answers to one request. See the fields of `PathEntry`. */
export type Answers = Readonly<Pick<PathEntry, 'sentVersion' | 'sameSince' | 'earlierVersions'>>;

export const NO_ANSWERS: Answers = { sentVersion: 0, sameSince: 0, earlierVersions: NO_VERSIONS };

/** The answers that a guest says it has applied, and its last claim with the time of that. Copies of an entry share it. */
export interface Claims extends Answers {
  readonly latest: Claim;
  readonly time: number;
}

/** The latest request of one client for one path. It is updated in place, so a repeated request allocates nothing. */
export class PathEntry implements Manner {
  // A repeat uses only the first seven fields, which lie side by side.
  /** Whether it is in the log, and its last request was a successful plain read. Then `repeat` can note the next one. */
  mayRepeat = false;
  /** Of the last response, or of this node if that had none. */
  version = 0;
  /** See `OpenRequest`. */
  sentVersion = 0;
  /** In milliseconds of the clock. */
  time = 0;
  count = 0;
  hasToken = false;
  proxy: string | null = null;
  /** The answer was the same from this version up to `sentVersion`. */
  sameSince = 0;
  /** The first version of each of the last answers before that one, oldest first. */
  earlierVersions = NO_VERSIONS;
  readonly method: string;
  readonly path: string;
  kind: RequestKind = 'read';
  /** 0 before the first response. */
  status = 0;
  reason: string | null = null;
  /** `ClientRecord.placings` when the reason of a 404 was found; 0 for any other reason. */
  explainedAt = 0;
  /** See `findDenial`. It holds while `ClientRecord.placings` is `judgedAt`. */
  denial: Denial = null;
  judgedAt = 0;
  /** Whether the client has ever been allowed to read this path. */
  wasServed = false;
  /** Whether the address had a host, a mapping or rules of its own at that time. */
  wasRegistered = false;
  open: Few<OpenRequest> = null;
  /** A request without a claim leaves these as they are. */
  claims: Claims | null = null;
  /** The next older entry. A list takes less memory than an array, and most clients repeat their last request. */
  next: PathEntry | null = null;

  constructor(method: string, path: string) {
    this.method = method;
    this.path = path;
  }

  repeat(version: number, time: number, sameSince: number | null): void {
    this.version = version;
    this.noteSent(version, sameSince);
    this.time = time;
    this.count += 1;
  }

  /** See `CacheNotes.sameSince`. */
  noteSent(version: number, sameSince: number | null): void {
    const { sentVersion } = this;
    if (version <= sentVersion) return;
    this.sentVersion = version;
    if (sameSince !== null && sameSince <= sentVersion) return;
    // Unlike a spread, this leaves no spare room in the list.
    if (sentVersion > 0)
      this.earlierVersions = this.earlierVersions.slice(1 - MAX_EARLIER_VERSIONS).concat(this.sameSince);
    this.sameSince = version;
  }
}

/** The last read that a client's record has lost. */
export interface Forgotten {
  readonly version: number;
  readonly time: number;
  /** Whether all lost reads were those of cloud-init's data sources, which ask for dozens of paths. */
  readonly isOnlyBoot: boolean;
}

/** Where a client's record counts against the limits. */
export interface Place {
  readonly type: 'registered' | 'range' | 'nobody';
  /** The range, or the network of nobody. Empty for a registered address. */
  readonly group: string;
}

/** The latest requests of one client. */
export class ClientRecord implements Standing {
  readonly client: string;
  /** Grows with each record, so it can be the cursor of a page. */
  readonly serial: number;
  place: Place;
  /** `RequestLog`'s epoch when the place was found; -1 after a change of this client. */
  epoch: number;
  /** Counts how often the place was found, so it grows after each change of the client's profile. */
  placings = 1;
  newest: PathEntry | null = null;
  size = 0;
  forgotten: Forgotten | null = null;
  /** The version at which a registered host last lost the address. Older entries are those of that host. */
  since = 0;
  /** Whether its reads were copied to a `FormerRecord`, and it has not found its place since. */
  isCopied = false;
  /** Repeats and open requests may be later: see `lastServed`. */
  servedAt = NEVER;
  refusal: Refusal | null = null;

  constructor(client: string, { serial, place, epoch }: Pick<ClientRecord, 'serial' | 'place' | 'epoch'>) {
    this.client = client;
    this.serial = serial;
    this.place = place;
    this.epoch = epoch;
  }

  /** Finds an entry and makes it the newest. */
  touch(method: string, path: string): PathEntry | null {
    let newer: PathEntry | null = null;
    for (let entry = this.newest; entry !== null; newer = entry, entry = entry.next) {
      if (entry.path !== path || entry.method !== method) continue;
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

  /** Newest first. */
  entries(): PathEntry[] {
    const entries: PathEntry[] = [];
    for (let entry = this.newest; entry !== null; entry = entry.next) entries.push(entry);
    return entries.sort((a, b) => b.time - a.time);
  }

  /** Drops the oldest entry without an open request, unless it is from `before` or later. */
  maybeDropOldest(before = Number.POSITIVE_INFINITY): boolean {
    const oldest = this.entries().findLast(({ open }) => open === null);
    if (oldest === undefined || oldest.time >= before) return false;
    this.touch(oldest.method, oldest.path);
    this.newest = oldest.next;
    this.size -= 1;
    this.forget(oldest);
    // A bookmark may keep it in memory.
    this.endRepeat(oldest);
    oldest.next = null;
    return true;
  }

  /** Makes the next request for each path take the way through the log. */
  endRepeats(): void {
    for (let entry = this.newest; entry !== null; entry = entry.next) this.endRepeat(entry);
  }

  endRepeat(entry: PathEntry): void {
    if (entry.mayRepeat && entry.time > this.servedAt) this.servedAt = entry.time;
    entry.mayRepeat = false;
  }

  /** A client with an open request is being served, unless a refusal shows that the request will get no data. */
  lastServed(now: number): number {
    const { refusal } = this;
    const isCutOff = refusal !== null && (refusal.open > 0 || refusal.cause === 'noAccess');
    let last = this.servedAt;
    for (let entry = this.newest; entry !== null && last !== NEVER; entry = entry.next) {
      if (entry.open !== null && !isCutOff) return now;
      if (entry.mayRepeat && entry.time > last) last = entry.time;
    }
    return last;
  }

  /** Whether its last claim for some path is a failure. */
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

  /** The reads of the present owner, none of them open. Those of cloud-init are the first to be left out. */
  copyOfReads(maxPaths: number): ClientRecord {
    const copy = new ClientRecord(this.client, this);
    copy.since = this.since;
    copy.forgotten = this.forgotten !== null && this.forgotten.version >= this.since ? this.forgotten : null;
    const reads = this.entries()
      .filter(({ method, version, open }) => method === 'GET' && (version >= this.since || open !== null))
      .sort((a, b) => Number(isSourcePath(a.path)) - Number(isSourcePath(b.path)));
    for (const entry of reads.slice(maxPaths)) copy.forget(entry);
    for (const entry of reads.slice(0, maxPaths)) {
      const closed = Object.assign(new PathEntry(entry.method, entry.path), entry, { open: null });
      for (const { sentVersion } of itemsOf(entry.open)) closed.noteSent(sentVersion, null);
      copy.add(closed);
    }
    return copy;
  }

  /** Notes the loss of an older record of the same machine, as far as neither this one nor the `others` have its paths. */
  inherit(lost: ClientRecord, others: readonly ClientRecord[]): void {
    const paths = new Set([this, ...others].flatMap((one) => one.entries().map(({ path }) => path)));
    for (const entry of lost.entries()) if (!paths.has(entry.path)) this.forget(entry);
    if (lost.forgotten !== null) this.#noteForgotten(lost.forgotten);
  }

  isSilentSince(time: number): boolean {
    return this.entries().every((entry) => entry.open === null && entry.time < time);
  }
}
