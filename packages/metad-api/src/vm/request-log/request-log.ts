import type { Change, Version } from '@metad/kv-store';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { unlessDamaged } from '../../core/unless-damaged.ts';
import type { Client } from '../../core/view/client.ts';
import { followsRanges } from '../../core/view/entitlements.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import type { Clock } from '../../core/wait/deadlines.ts';
import { findRange } from '../ranges/find-range.ts';
import { type ClientCategory, ClientRecord, PathEntry, UNIDENTIFIED } from './client-record.ts';
import { FormerRecords, machinesBefore } from './former-records.ts';
import { Quota, REQUEST_LIMITS, type RequestLimits } from './quota.ts';
import { NEVER } from './refusal.ts';

/**
 * An event by which a node has lost requests: those up to this version and this time may be missing from its log.
 * `removal`: a member has left the cluster with its log. `limit`: the quota of registered addresses was used up.
 */
export interface Loss {
  readonly cause: 'restart' | 'removal' | 'limit';
  readonly version: number;
  readonly time: number;
}

/** An address that is not registered is forgotten this long after its last request. */
export const KEPT_MS = 24 * 3_600_000;

/** The group under which overflows of unknown clients are noted. Other groups are the names of ranges. */
const UNKNOWN_CLIENTS = '';
/** Stands for all ranges, once too many have overflowed. */
export const ANY_GROUP = '*';
const MAX_OVERFLOWS = 100;
/** The maximum number of interned texts: see `RequestLog.intern`. */
const MAX_SHARED_TEXTS = 4096;

const REGISTERED: ClientCategory = { type: 'registered', group: '' };

/**
 * The latest request of each client for each path, on the metadata ports of this node. It is in memory only. `Recorder`
 * writes it, and the members query it for the list of requests, the states of hosts, rollouts and previews of writes.
 *
 * - A *record* (`ClientRecord`) belongs to one address, and has an *entry* (`PathEntry`) for each method and path. A NIC
 *   has such entries for each of its places (`NicPlace`).
 * - An address is *registered* if it has a host, a mapping or rules of its own. Otherwise it is in a range, or it is an
 *   unknown client. Each of these *categories* has its own `Quota`.
 * - An entry specifies no host. It belongs to the host that has the address, unless the host got the address at a later
 *   version than that of the entry.
 *
 * No client ever evicts another one. So whatever is missing is known to be missing, which lets a rollout say "unknown"
 * instead of a wrong "complete". There are three such marks: a `Loss` for the whole node, an *overflow* for a range
 * whose addresses did not fit, and `ClientRecord.forgotten` for one client.
 */
export class RequestLog {
  loss: Loss | null = null;
  /** Called when an address no longer has a host, a mapping or rules. */
  onUnregistered: ((record: ClientRecord) => void) | null = null;
  /** The reads that hosts made from addresses that they have since lost. */
  readonly former: FormerRecords;
  readonly #feed: ChangeFeed;
  readonly #clock: Clock;
  readonly #limits: RequestLimits;
  readonly #quota: Quota;
  readonly #records = new Map<string, ClientRecord>();
  /** By group: when an address of that range, or an unknown client, was last turned away by the quota. */
  readonly #overflows = new Map<string, number>();
  /** The texts that `intern` has returned. */
  readonly #texts = new Map<string, string>();
  /** The position of `#tidy` in the records. */
  #sweep = this.#records.values();
  /** The number of entries that all records have beyond their `ownPaths`. */
  #sharedPaths = 0;
  #serial = 0;
  /**
   * Grows with each change that can move any client to another category. A record of another epoch is classified again.
   */
  #epoch = 0;

  constructor(parts: {
    readonly feed: ChangeFeed;
    readonly clock: Clock;
    readonly limits?: RequestLimits | undefined;
  }) {
    this.#feed = parts.feed;
    this.#clock = parts.clock;
    this.#limits = parts.limits ?? REQUEST_LIMITS;
    this.#quota = new Quota(this.#limits);
    this.former = new FormerRecords(this.#limits.maxFormer);
    let after: number = parts.feed.publishedVersion;
    parts.feed.listenFirst((changes) => {
      for (const change of changes) {
        // A reset does not list its changes, so any address may have got another owner.
        if (change.type === 'reset' && this.#records.size > 0)
          this.former.noteUntracked({ after, version: change.version });
        this.#follow(change);
        after = change.version;
      }
    });
  }

  now(): number {
    // V8 stores small integers in the field itself, but allocates an object for each fraction.
    return Math.floor(this.#clock.now());
  }

  /**
   * The version of the state, or 0 while some of its changes are not published yet. See `ChangeFeed.settledVersion`.
   */
  get settledVersion(): number {
    return this.#feed.settledVersion ?? 0;
  }

  /** A claim of one of these versions is dropped, because it is about a history that was lost. */
  get skipped(): ChangeFeed['skipped'] {
    return this.#feed.skipped;
  }

  noteLoss(cause: Loss['cause']): void {
    this.loss = { cause, version: this.#feed.version, time: this.now() };
  }

  /** Returns the groups whose addresses were turned away by the quota, each with the last time that this happened. */
  overflows(): [group: string, time: number][] {
    return [...this.#overflows];
  }

  /** Returns a client's record without reading the state, so its category may be out of date. */
  peek(client: string): ClientRecord | undefined {
    return this.#records.get(client);
  }

  /** Like `recordFor`, without a search if the client's own record points to it. This code runs for every read. */
  recordOf(name: string, client: Client): ClientRecord | null {
    const { logRecord } = client;
    if (logRecord instanceof ClientRecord && logRecord.epoch === this.#epoch) return logRecord;
    const record = this.recordFor(client.name ?? name, client);
    client.logRecord = record;
    return record;
  }

  /** Finds or creates the record for a new request. Returns null if the quota is used up. */
  recordFor(client: string, facts?: Client): ClientRecord | null {
    const known = this.#records.get(client);
    if (known !== undefined && (known.epoch === this.#epoch || this.#maybeReclassify(known, facts)))
      return known;
    this.#tidy();
    const category = this.#categoryOf(client, facts);
    if (!this.#maybeAdmit(client, category)) return null;
    this.#serial += 1;
    const record = new ClientRecord(facts?.name ?? copyOf(client), {
      serial: this.#serial,
      category,
      epoch: this.#epoch,
    });
    this.#records.set(record.client, record);
    return record;
  }

  /**
   * Finds or creates the entry for a new request from the record's present place. A new path takes free quota, or else
   * replaces the oldest entry of the same client. Returns null if it can't, because all its entries have open requests.
   */
  entryFor(record: ClientRecord, method: string, path: string): PathEntry | null {
    const known = record.touch(method, path, record.place);
    if (known !== null) return known;
    const entry = new PathEntry(this.intern(method), this.intern(path), record.place);
    const { ownPaths, maxPaths, sharedPaths } = this.#limits;
    if (record.size >= ownPaths) {
      const mayGrow =
        record.category.type === 'registered' && record.size < maxPaths && this.#sharedPaths < sharedPaths;
      if (mayGrow) this.#sharedPaths += 1;
      else if (!record.maybeDropOldest({ coming: entry })) {
        record.forget({ method, path, version: this.#feed.version, time: this.now() });
        return null;
      }
    }
    record.add(entry);
    return entry;
  }

  /**
   * Returns a shared copy of a text. Most hosts request the same paths and get the same reasons, so this saves memory.
   */
  intern(text: string): string {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    if (this.#texts.size === MAX_SHARED_TEXTS) this.#texts.clear();
    const copy = copyOf(text);
    this.#texts.set(copy, copy);
    return copy;
  }

  /**
   * Returns a client's record with its present category, or null if it has none or that has expired. May open a read
   * transaction.
   */
  find(client: string): ClientRecord | null {
    const record = this.#records.get(client);
    return record !== undefined && this.#maybeRenew(record) ? record : null;
  }

  /** Returns all records in the order of their serial numbers. Call `find` before you rely on a record's category. */
  records(): Iterable<ClientRecord> {
    return this.#records.values();
  }

  /** The time before which the requests of unregistered addresses have expired. */
  get #expiryTime(): number {
    return this.now() - KEPT_MS;
  }

  /** Brings a record's category up to date. If the record has ended or expired, deletes it and returns false. */
  #maybeRenew(record: ClientRecord): boolean {
    if (record.epoch !== this.#epoch && !this.#maybeReclassify(record)) return false;
    if (record.category.type === 'registered' || !record.isSilentSince(this.#expiryTime)) return true;
    this.#delete(record);
    return false;
  }

  /** Marks the records that a published change may have moved to another category. */
  #follow(change: Change): void {
    if (change.type === 'reset' || change.type === 'network') this.#epoch += 1;
    else if ('hosts' in change) {
      const records = change.hosts.flatMap((client) => this.#records.get(client) ?? []);
      for (const record of records) record.epoch = -1;
      if (change.type === 'owner' && records.length > 0)
        unlessDamaged(() => this.#feed.read((view) => this.#followOwners(view, records, change.version)));
    }
  }

  /**
   * Keeps the reads of the machines that have lost these addresses. The earlier owner is looked up in the history here,
   * when the change is published, so that no guest's read pays for it.
   */
  #followOwners(view: StateView, records: readonly ClientRecord[], version: Version): void {
    const withNewOwner = records.filter(
      ({ client }) => (view.registry().binding(client)?.since ?? version) >= version,
    );
    if (withNewOwner.length === 0) return;
    const machines = machinesBefore(view, version);
    if (machines === null) this.former.noteUntracked({ after: version - 1, version });
    for (const record of withNewOwner) {
      const before = machines?.get(record.client);
      if (before === undefined) continue;
      this.#keepFormer(view, before.machine, record);
      // A host that exists only by the mapping key `node` is identified by its address. If the key gets a new target,
      // the same guest is still at that address, so the record stays as it is.
      if (!before.isRegistered) continue;
      record.since = version;
      // The next owner of the address has not been served yet. Without a next owner, the address is an unknown client.
      record.servedAt = NEVER;
      record.refusal = null;
      record.probe = null;
    }
  }

  #keepFormer(view: StateView, machine: string, record: ClientRecord): void {
    record.isCopied = true;
    this.former.tidy(view, this.#expiryTime);
    if (!this.former.maybeAdd(machine, record, this.now(), view.version()))
      this.former.noteUntracked({ after: 0, version: view.version() });
  }

  #categoryOf(client: string, facts?: Client): ClientCategory {
    if (client.startsWith(UNIDENTIFIED)) return { type: 'nobody', group: this.intern(networkNameOf(client)) };
    const entitlement = facts?.knownEntitlement(this.#feed.version, true);
    if (entitlement && !followsRanges(entitlement)) return REGISTERED;
    return this.#feed.read((view) => {
      if (isRegistered(view, client)) return REGISTERED;
      const range = findRange(view.registry(), client)?.name;
      return { type: range ? 'range' : 'nobody', group: this.intern(range ?? networkNameOf(client)) };
    });
  }

  /**
   * Moves a record to its present category, or deletes it and returns false. When an address stops being registered,
   * its record ends, unless it has an open request.
   */
  #maybeReclassify(record: ClientRecord, facts?: Client): boolean {
    const { client, category: before } = record;
    const category = this.#categoryOf(client, facts);
    const isSameCategory = category.type === before.type && category.group === before.group;
    const hasEnded =
      !isSameCategory && before.type === 'registered' && record.isSilentSince(Number.POSITIVE_INFINITY);
    // The change that unregistered the address may not be published yet. Keep the record until it is, because
    // `#followOwners` needs the change to find the host whose reads these were.
    if (hasEnded && this.#feed.settledVersion === null) return true;
    if (!isSameCategory && before.type === 'registered') this.onUnregistered?.(record);
    if (hasEnded && !record.isCopied) this.#feed.read((view) => this.#keepFormer(view, client, record));
    if (hasEnded || (!isSameCategory && !this.#maybeAdmit(client, category))) {
      this.#delete(record);
      return false;
    }
    if (!isSameCategory) this.#quota.giveBack(client, before);
    record.category = category;
    record.epoch = this.#epoch;
    record.revision += 1;
    record.isCopied = false;
    return true;
  }

  /** Takes quota for a client. If there is none, notes the loss or the overflow and returns false. */
  #maybeAdmit(client: string, category: ClientCategory): boolean {
    if (this.#quota.maybeTake(client, category)) return true;
    const group = category.type === 'range' ? category.group : UNKNOWN_CLIENTS;
    const isListed =
      this.#overflows.has(group) || this.#overflows.size < MAX_OVERFLOWS || group === UNKNOWN_CLIENTS;
    if (category.type === 'registered') this.noteLoss('limit');
    else this.#overflows.set(isListed ? group : ANY_GROUP, this.now());
    return false;
  }

  #delete(record: ClientRecord): void {
    record.epoch = -1;
    this.#records.delete(record.client);
    this.#quota.giveBack(record.client, record.category);
    this.#sharedPaths -= Math.max(0, record.size - this.#limits.ownPaths);
  }

  /** Checks two older records for each new address. So expired records are deleted without a timer. */
  #tidy(): void {
    const { ownPaths, sharedPaths } = this.#limits;
    for (let count = 0; count < 2; count += 1) {
      const { done, value: record } = this.#sweep.next();
      if (done) this.#sweep = this.#records.values();
      if (done || !this.#maybeRenew(record)) continue;
      // Otherwise the paths of earlier boots would use up the shared quota forever.
      while (record.size > ownPaths && this.#sharedPaths > sharedPaths / 2) {
        if (!record.maybeDropOldest({ before: this.#expiryTime })) break;
        this.#sharedPaths -= 1;
      }
    }
  }
}

/** Whether the address has a host, a mapping or rules. */
export function isRegistered(view: StateView, client: string): boolean {
  return view.grants().has(client) || view.registry().row('address', client) !== undefined;
}

/**
 * Copies a string. A slice would keep alive the whole string from which it was cut, which may have a query or other
 * headers.
 */
function copyOf(text: string): string {
  return Buffer.from(text).toString();
}
