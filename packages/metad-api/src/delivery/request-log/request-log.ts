import type { Change, StateView, Version } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { type ClientProfiles, followsRanges } from '../../view/client-profiles.ts';
import { findRange } from '../../view/ranges.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { ClientRecord, PathEntry, type Place, UNIDENTIFIED } from './client-record.ts';
import { FormerRecords, machinesBefore } from './former-records.ts';
import { REQUEST_LIMITS, type RequestLimits, Room } from './quota.ts';
import { NEVER } from './refusal.ts';

/** Requests up to this version and this time may be missing from a log. */
export interface Loss {
  readonly cause: 'restart' | 'removal' | 'limit';
  readonly version: number;
  readonly time: number;
}

/** An address that is not registered is forgotten this long after its last request. */
const KEPT_MS = 24 * 3_600_000;

/** The group of an overflow that concerns no range. */
const STRANGERS = '';
/** Stands for all ranges, once too many have overflowed. */
export const ANY_GROUP = '*';
const MAX_OVERFLOWS = 100;
const MAX_SHARED_TEXTS = 4096;

const REGISTERED: Place = { type: 'registered', group: '' };

/** The latest requests that this node has got on its metadata ports. They are in memory only. */
export class RequestLog {
  /** The last loss, if there was one. */
  loss: Loss | null = null;
  /** Called when an address no longer has a host, a mapping or rules. */
  onUnregistered: ((record: ClientRecord) => void) | null = null;
  readonly former: FormerRecords;
  readonly #feed: ChangeFeed;
  readonly #profiles: ClientProfiles;
  readonly #clock: Clock;
  readonly #limits: RequestLimits;
  readonly #room: Room;
  readonly #records = new Map<string, ClientRecord>();
  /** When an address of a range, or a stranger, last found no room. */
  readonly #overflows = new Map<string, number>();
  readonly #texts = new Map<string, string>();
  #sweep = this.#records.values();
  #sharedPaths = 0;
  #serial = 0;
  /** Grows with each change that can move any client to another place. */
  #epoch = 0;

  constructor(parts: {
    readonly feed: ChangeFeed;
    readonly profiles: ClientProfiles;
    readonly clock: Clock;
    readonly limits?: RequestLimits | undefined;
  }) {
    this.#feed = parts.feed;
    this.#profiles = parts.profiles;
    this.#clock = parts.clock;
    this.#limits = parts.limits ?? REQUEST_LIMITS;
    this.#room = new Room(this.#limits);
    this.former = new FormerRecords(this.#limits.maxFormer);
    let after: number = parts.feed.deliveredVersion;
    parts.feed.listenFirst((changes) => {
      for (const change of changes) {
        if (change.type === 'reset' && this.#records.size > 0)
          this.former.noteUntracked({ after, version: change.version });
        this.#follow(change);
        after = change.version;
      }
    });
  }

  now(): number {
    // Whole numbers are stored without a box of their own.
    return Math.floor(this.#clock.now());
  }

  /** See `ChangeFeed.settledVersion`. 0 if there is none. */
  get settledVersion(): number {
    return this.#feed.settledVersion ?? 0;
  }

  noteLoss(cause: Loss['cause']): void {
    this.loss = { cause, version: this.#feed.version, time: this.now() };
  }

  /** The groups whose addresses have found no room, with the last time. */
  overflows(): [group: string, time: number][] {
    return [...this.#overflows];
  }

  /** The record as it is. It may belong to an earlier place. */
  peek(client: string): ClientRecord | undefined {
    return this.#records.get(client);
  }

  /** The record for a new request; null if there is no room. */
  recordFor(client: string): ClientRecord | null {
    const known = this.#records.get(client);
    if (known !== undefined && (known.epoch === this.#epoch || this.#maybeKeep(known))) return known;
    this.#tidy();
    const place = this.#placeOf(client);
    if (!this.#maybeAdmit(client, place)) return null;
    this.#serial += 1;
    const record = new ClientRecord(copyOf(client), { serial: this.#serial, place, epoch: this.#epoch });
    this.#records.set(record.client, record);
    return record;
  }

  /** The entry for a new request. A new path takes free room, or replaces one of the same client. Null if all are open. */
  entryFor(record: ClientRecord, method: string, path: string): PathEntry | null {
    const known = record.touch(method, path);
    if (known !== null) return known;
    const { ownPaths, maxPaths, sharedPaths } = this.#limits;
    if (record.size >= ownPaths) {
      const mayGrow =
        record.place.type === 'registered' && record.size < maxPaths && this.#sharedPaths < sharedPaths;
      if (mayGrow) this.#sharedPaths += 1;
      else if (!record.maybeDropOldest()) {
        record.forget({ method, path, version: this.#feed.version, time: this.now() });
        return null;
      }
    }
    const entry = new PathEntry(this.share(method), this.share(path));
    record.add(entry);
    return entry;
  }

  /** Returns a text to keep. Most hosts ask for the same paths, and get the same reasons. */
  share(text: string): string {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    if (this.#texts.size === MAX_SHARED_TEXTS) this.#texts.clear();
    const copy = copyOf(text);
    this.#texts.set(copy, copy);
    return copy;
  }

  /** The record in its present place, unless it has expired. May open a read transaction. */
  find(client: string): ClientRecord | null {
    const record = this.#records.get(client);
    return record !== undefined && this.#maybeRenew(record) ? record : null;
  }

  /** In the order of their serials. Pass a record's name to `find` before you rely on its place. */
  records(): Iterable<ClientRecord> {
    return this.#records.values();
  }

  get #oldest(): number {
    return this.now() - KEPT_MS;
  }

  /** Returns false if the record has ended or expired, and deletes it then. */
  #maybeRenew(record: ClientRecord): boolean {
    if (record.epoch !== this.#epoch && !this.#maybeKeep(record)) return false;
    if (record.place.type === 'registered' || !record.isSilentSince(this.#oldest)) return true;
    this.#delete(record);
    return false;
  }

  #follow(change: Change): void {
    if (change.type === 'reset' || change.type === 'network') this.#epoch += 1;
    else if (change.type !== 'data') {
      const records = change.hosts.flatMap((client) => this.#records.get(client) ?? []);
      for (const record of records) {
        record.epoch = -1;
        // Its next request must find its new place.
        record.endRepeats();
      }
      if (change.type === 'owner' && records.length > 0)
        this.#feed.read((view) => this.#followOwners(view, records, change.version));
    }
  }

  /** Keeps the reads of the machines that have lost these addresses. */
  #followOwners(view: StateView, records: readonly ClientRecord[], version: Version): void {
    const moved = records.filter(
      ({ client }) => (view.registry().binding(client)?.since ?? version) >= version,
    );
    if (moved.length === 0) return;
    const machines = machinesBefore(view, version);
    if (machines === null) this.former.noteUntracked({ after: version - 1, version });
    for (const record of moved) {
      const before = machines?.get(record.client);
      if (before === undefined) continue;
      this.#keepFormer(view, before.machine, record);
      // Under the Metad API an address is the same machine, whatever its key `node`.
      if (!before.isRegistered) continue;
      record.since = version;
      // The next machine was never served, and without one the address is a stranger.
      record.servedAt = NEVER;
      record.refusal = null;
    }
  }

  #keepFormer(view: StateView, machine: string, record: ClientRecord): void {
    record.isCopied = true;
    this.former.tidy(view, this.#oldest);
    if (!this.former.maybeAdd(machine, record))
      this.former.noteUntracked({ after: 0, version: view.version() });
  }

  #placeOf(client: string): Place {
    if (client.startsWith(UNIDENTIFIED)) return { type: 'nobody', group: this.share(networkNameOf(client)) };
    const { version, deliveredVersion: changesKnownTo } = this.#feed;
    const profile = this.#profiles.knownForSelf(client, { version, changesKnownTo });
    if (profile !== null && !followsRanges(profile)) return REGISTERED;
    return this.#feed.read((view) => {
      if (isRegistered(view, client)) return REGISTERED;
      const range = findRange(view.registry(), client)?.name;
      return { type: range ? 'range' : 'nobody', group: this.share(range ?? networkNameOf(client)) };
    });
  }

  /** Moves a record to its present place, or deletes it. The requests of a host end with its address, unless one is open. */
  #maybeKeep(record: ClientRecord): boolean {
    const { client, place: before } = record;
    const place = this.#placeOf(client);
    const isSame = place.type === before.type && place.group === before.group;
    const hasEnded =
      !isSame && before.type === 'registered' && record.isSilentSince(Number.POSITIVE_INFINITY);
    // Only the delivered change tells whose reads these were.
    if (hasEnded && this.#feed.settledVersion === null) return true;
    if (!isSame && before.type === 'registered') this.onUnregistered?.(record);
    if (hasEnded && !record.isCopied) this.#feed.read((view) => this.#keepFormer(view, client, record));
    if (hasEnded || (!isSame && !this.#maybeAdmit(client, place))) {
      this.#delete(record);
      return false;
    }
    if (!isSame) this.#room.giveBack(client, before);
    record.place = place;
    record.epoch = this.#epoch;
    record.placings += 1;
    record.isCopied = false;
    return true;
  }

  #maybeAdmit(client: string, place: Place): boolean {
    if (this.#room.maybeTake(client, place)) return true;
    const group = place.type === 'range' ? place.group : STRANGERS;
    const isListed =
      this.#overflows.has(group) || this.#overflows.size < MAX_OVERFLOWS || group === STRANGERS;
    if (place.type === 'registered') this.noteLoss('limit');
    else this.#overflows.set(isListed ? group : ANY_GROUP, this.now());
    return false;
  }

  #delete(record: ClientRecord): void {
    record.endRepeats();
    this.#records.delete(record.client);
    this.#room.giveBack(record.client, record.place);
    this.#sharedPaths -= Math.max(0, record.size - this.#limits.ownPaths);
  }

  /** Each new address pays for a look at two older ones. So expired records go without a timer. */
  #tidy(): void {
    const { ownPaths, sharedPaths } = this.#limits;
    for (let count = 0; count < 2; count += 1) {
      const { done, value: record } = this.#sweep.next();
      if (done) this.#sweep = this.#records.values();
      if (done || !this.#maybeRenew(record)) continue;
      // Otherwise the paths of earlier boots would keep the shared room for good.
      while (record.size > ownPaths && this.#sharedPaths > sharedPaths / 2) {
        if (!record.maybeDropOldest(this.#oldest)) break;
        this.#sharedPaths -= 1;
      }
    }
  }
}

/** Whether the address has a host, a mapping or rules. Below feature level 3 the registry is empty. */
export function isRegistered(view: StateView, client: string): boolean {
  return view.grants().has(client) || view.registry().row('address', client) !== undefined;
}

/** V8 keeps the whole string from which a part was cut, and that may have a query or other headers. */
function copyOf(text: string): string {
  return Buffer.from(text).toString();
}
