import type Database from 'better-sqlite3';
import {
  LEASE_CLOCK_LAG_MS,
  LEASE_STEP_MS,
  LEASE_STEPS,
  type LeaseCommand,
  type LeaseId,
  MAX_LEASE_MS,
} from '../../commands/lease.ts';
import { ROOT, rangeBelow } from '../../commands/path.ts';
import type { Setting } from '../../commands/state-content.ts';

export const LEASE_SETTINGS = 'lease/';

/** The names of the settings that store the leases. Names and paths begin with a slash, and numbers sort as text. */
export const LEASE_KEYS = {
  /** The lease clock, in milliseconds. */
  clock: `${LEASE_SETTINGS}clock`,
  /** A `StoredLease` as JSON. */
  lease: (name: string) => `${LEASE_SETTINGS}held${name}`,
  /** The index of the leases by their end. Its value is the name. */
  end: (endsAt: number, name: string) => `${LEASE_SETTINGS}end/${sortable(endsAt)}${name}`,
  /** A `LeaseWaiter` as JSON. The space sorts before every character of a name. */
  queued: (name: string, place: number, id: string) =>
    `${LEASE_SETTINGS}queue${name} ${sortable(place)}${id}`,
  /** The index of the queue by waiter. Its value is the place. */
  place: (name: string, id: string) => `${LEASE_SETTINGS}place${name} ${id}`,
  /** The last place that was given to a waiter. */
  lastPlace: `${LEASE_SETTINGS}lastPlace`,
  /** How many leases have expired. */
  expired: `${LEASE_SETTINGS}expired`,
  /** The token of the lease to which a value belongs. */
  owner: (path: string) => `${LEASE_SETTINGS}owner${path}`,
  /** The index of the values by their lease. Its value is the path. */
  value: (token: number, path: string) => `${LEASE_SETTINGS}value/${token}${path}`,
  /** Marks a value of a lease that a version has replaced or removed. Its value is the path. */
  replaced: (version: number, path: string) => `${LEASE_SETTINGS}replaced/${sortable(version)}${path}`,
} as const;

function sortable(number: number): string {
  return String(number).padStart(16, '0');
}

export interface StoredLease extends LeaseId {
  readonly holder: string;
  readonly ttlMs: number;
  /** The lease is held until the lease clock reaches this time. Its rows may be removed a few entries later. */
  readonly endsAt: number;
  /** The state's time at the last renewal, to show the remaining time. Absent if acquired below `LEASE_QUEUE_LEVEL`. */
  readonly renewedAt?: number;
  /** The id of the waiter that has got the lease. */
  readonly waiter?: string;
  /** The `via` of that waiter, until it accepts the lease. After an expiry, `token` is 0 until then. */
  readonly offeredVia?: string | undefined;
}

/** A client in the queue of a lease. */
export interface LeaseWaiter {
  readonly id: string;
  /** The lowest place is served first. */
  readonly place: number;
  /** Identifies the process that holds the waiter's request. */
  readonly via: string;
  readonly holder: string;
  readonly ttlMs: number;
}

export type LeaseCounts = Readonly<Record<'leases' | 'waiters' | 'values' | 'expired', number>>;

export function isHeld({ token, endsAt }: StoredLease, clock: number): boolean {
  return token > 0 && endsAt > clock;
}

/** The step of the clock is fitted to this many leases. The later ones are assumed to be as short as they can be. */
const FITTED_LEASES = 8;

/** Reads the leases. */
export class LeaseRows {
  readonly #get: Database.Statement<[name: string], string>;
  readonly #between: Database.Statement<[after: string, before: string, limit: number], Setting>;
  readonly #count: Database.Statement<[after: string, before: string], number>;
  readonly #withTokens: Database.Statement<[after: string, before: string, tokens: string], [number, string]>;

  constructor(db: Database.Database) {
    this.#count = db
      .prepare<[string, string], number>('SELECT count(*) FROM settings WHERE name > ? AND name < ?')
      .pluck();
    this.#withTokens = db
      .prepare<[string, string, string], [number, string]>(
        `SELECT value ->> 'token', value ->> 'name' FROM settings
         WHERE name > ? AND name < ? AND value ->> 'token' IN (SELECT value FROM json_each(?))`,
      )
      .raw();
    this.#get = db.prepare<[string], string>('SELECT value FROM settings WHERE name = ?').pluck();
    this.#between = db
      .prepare<[string, string, number], Setting>(
        'SELECT name, value FROM settings WHERE name > ? AND name < ? ORDER BY name LIMIT CAST(? AS INTEGER)',
      )
      .raw();
  }

  get clock(): number {
    return Number(this.#get.get(LEASE_KEYS.clock) ?? 0);
  }

  get counts(): LeaseCounts {
    const count = (kind: string) =>
      this.#count.get(`${LEASE_SETTINGS}${kind}/`, `${LEASE_SETTINGS}${kind}0`) ?? 0;
    const expired = Number(this.#get.get(LEASE_KEYS.expired) ?? 0);
    return { leases: count('held'), waiters: count('queue'), values: count('owner'), expired };
  }

  /** How far the clock may advance in its next step: at most to the nearest end. Null if there is no lease. */
  get nextStepMs(): number | null {
    const leases = this.endingBefore(Number.MAX_SAFE_INTEGER, FITTED_LEASES);
    const [first] = leases;
    if (first === undefined) return null;
    const { clock } = this;
    const laterMs = (leases[FITTED_LEASES - 1]?.endsAt ?? Infinity) - clock;
    const shortestMs = Math.min(laterMs, ...leases.map(({ ttlMs }) => ttlMs));
    return Math.min(first.endsAt - clock, Math.max(Math.floor(shortestMs / LEASE_STEPS), LEASE_STEP_MS));
  }

  /** Also returns a lease that has ended and is not removed yet. */
  find(name: string): StoredLease | undefined {
    const text = this.#get.get(LEASE_KEYS.lease(name));
    return text === undefined ? undefined : JSON.parse(text);
  }

  /** Returns the lease if this acquisition still holds it. */
  held({ name, token }: LeaseId, clock = this.clock): StoredLease | undefined {
    const lease = this.find(name);
    return lease?.token === token && isHeld(lease, clock) ? lease : undefined;
  }

  /** The first `limit` leases at or below a path, in byte order. `after` is null, or the last name of the previous page. */
  page(path: string, after: string | null, limit: number): StoredLease[] {
    return this.#page(LEASE_KEYS.lease, path, after, limit).map(([, text]) => JSON.parse(text));
  }

  /** Like `page`, for the values that belong to a lease. */
  ownedPage(path: string, after: string | null, limit: number): [path: string, token: number][] {
    const rows = this.#page(LEASE_KEYS.owner, path, after, limit);
    return rows.map(([key, token]) => [key.slice(LEASE_KEYS.owner('').length), Number(token)]);
  }

  #page(keyOf: (path: string) => string, path: string, after: string | null, limit: number): Setting[] {
    const { from, to } = rangeBelow(path);
    const below = this.between(keyOf(after === null || after === path ? from : after), keyOf(to), limit);
    const own = after === null ? this.#get.get(keyOf(path)) : undefined;
    return own === undefined ? below : [[keyOf(path), own], ...below.slice(0, limit - 1)];
  }

  /** The names of leases by their tokens. It scans all leases. */
  namesOf(tokens: readonly number[]): Map<number, string> {
    if (tokens.length === 0) return new Map();
    return new Map(
      this.#withTokens.all(LEASE_KEYS.lease('/'), LEASE_KEYS.lease('0'), JSON.stringify(tokens)),
    );
  }

  /** Returns the lease if it was handed to this waiter, and has not ended. */
  givenTo(name: string, waiter: string): StoredLease | undefined {
    const lease = this.find(name);
    return lease?.waiter === waiter && lease.endsAt > this.clock ? lease : undefined;
  }

  queued(name: string, id: string): LeaseWaiter | undefined {
    const place = this.#get.get(LEASE_KEYS.place(name, id));
    const text = place && this.#get.get(LEASE_KEYS.queued(name, Number(place), id));
    return text ? JSON.parse(text) : undefined;
  }

  /** The first `limit` waiters of a lease, in the order in which they will get it. */
  queueOf(name: string, limit = -1): LeaseWaiter[] {
    const [first, last] = [
      LEASE_KEYS.queued(name, 0, ''),
      LEASE_KEYS.queued(name, Number.MAX_SAFE_INTEGER, ''),
    ];
    return this.between(first, last, limit).map(([, text]) => JSON.parse(text));
  }

  endingBefore(time: number, limit: number): StoredLease[] {
    const rows = this.between(LEASE_KEYS.end(0, ''), LEASE_KEYS.end(time, ''), limit);
    return rows.flatMap(([, name]) => this.find(name) ?? []);
  }

  /** The token of the lease to which the value at a path belongs. */
  ownerOf(path: string): number | undefined {
    const token = this.#get.get(LEASE_KEYS.owner(path));
    return token === undefined ? undefined : Number(token);
  }

  ownedAmong(paths: readonly string[]): string[] {
    return this.ownedBelow(ROOT, 1).length > 0
      ? paths.filter((path) => this.ownerOf(path) !== undefined)
      : [];
  }

  /** The paths of the first `limit` values below a path that belong to any lease. */
  ownedBelow(path: string, limit = -1): string[] {
    const { from, to } = rangeBelow(path);
    const rows = this.between(LEASE_KEYS.owner(from), LEASE_KEYS.owner(to), limit);
    return rows.map(([key]) => key.slice(LEASE_KEYS.owner('').length));
  }

  valuesOf(token: number): string[] {
    return this.between(LEASE_KEYS.value(token, '/'), LEASE_KEYS.value(token, '0')).map(([, path]) => path);
  }

  /** The paths of the values that a client's command would delete by ending a lease. */
  valuesDeletedBy(command: LeaseCommand): string[] {
    const lease = this.releasedBy(command);
    return lease === undefined ? [] : this.valuesOf(lease.token);
  }

  releasedBy(command: LeaseCommand): StoredLease | undefined {
    if (command.type === 'releaseLease') return this.held(command);
    if (command.type !== 'withdrawFromLease') return undefined;
    const lease = this.givenTo(command.name, command.waiter);
    return command.via === '' || command.via === lease?.offeredVia ? lease : undefined;
  }

  /** The paths whose values belonged to a lease when this version replaced or removed them. */
  replacedBy(version: number): string[] {
    const rows = this.between(LEASE_KEYS.replaced(version, ''), LEASE_KEYS.replaced(version + 1, ''));
    return rows.map(([, path]) => path);
  }

  /** Both bounds are exclusive. */
  between(after: string, before: string, limit = -1): Setting[] {
    return this.#between.all(after, before, limit);
  }
}

/**
 * Returns the leases' settings for a restored cluster, with a clock at which all leases have ended. A holder in the
 * backup may have been replaced since, so it must not pass a fence again. The first leader deletes the values.
 * The queues are dropped.
 */
export function restoredLeaseSettings(before: readonly Setting[]): Setting[] {
  const isQueue = (name: string) =>
    ['queue/', 'place/'].some((kind) => name.startsWith(LEASE_SETTINGS + kind));
  const settings = new Map(before.filter(([name]) => name.startsWith(LEASE_SETTINGS) && !isQueue(name)));
  const clock = Number(settings.get(LEASE_KEYS.clock) ?? 0) + MAX_LEASE_MS + LEASE_CLOCK_LAG_MS;
  return settings.size === 0 ? [] : [...settings.set(LEASE_KEYS.clock, String(clock))];
}
