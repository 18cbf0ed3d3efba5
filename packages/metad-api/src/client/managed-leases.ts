import type { CallOptions } from './call.ts';
import { AMOUNT, check, checkOptions, type Rule, TEXT } from './checks.ts';
import { targetOf, writtenPath } from './exchange.ts';
import { isNumber, isString, isTextOrNull, listOf, shapeOf } from './guards.ts';
import {
  expectDocument,
  type ManageCalls,
  type ManageReadOptions,
  type WriteOptions,
  type WriteResult,
} from './manage-call.ts';
import type { PageBody } from './managed-records.ts';
import { MetadError } from './metad-error.ts';
import { pause } from './node-ring.ts';

/** One acquisition of a lease. */
export interface Lease {
  readonly name: string;
  /** Identifies this acquisition in a write. */
  readonly id: string;
  /** The fencing token, which is higher for each acquisition. */
  readonly token: number;
  readonly holder: string;
  /** The duration in seconds. */
  readonly ttl: number;
}

/** A lease as a reader sees it. A node of release 0.11.0 sends only the fields of `Lease`. */
export interface LeaseStatus extends Lease {
  /** About how many seconds the lease lasts without another renewal. */
  readonly remaining?: number;
  /** The holder names of the clients that wait for the lease, the next one first. */
  readonly waiters?: readonly string[];
  /** The paths of the lease's values, as far as this client may read them. */
  readonly values?: readonly string[];
}

/** A value that is deleted when its lease ends. */
export interface LeasedValue {
  readonly path: string;
  /** The name of the lease, or null if this client may not read that lease. */
  readonly lease: string | null;
}

/** A lease that this client holds, and renews until it is lost or released. */
export interface HeldLease extends Lease {
  /** Aborted when the lease is released or lost, at the latest a tenth of its duration before `deadline`. */
  readonly signal: AbortSignal;
  /** The time of `performance.now()` before which the lease cannot expire. */
  readonly deadline: number;
  /** Frees the lease, and deletes its values. It also succeeds if the lease has already ended. */
  release(options?: CallOptions): Promise<void>;
}

export interface AcquireOptions extends Pick<CallOptions, 'signal'> {
  /** How long the lease lasts without a renewal: from 1 second to 24 hours. */
  readonly ttlMs: number;
  /** The name that readers of the lease see. Default: the author of this client's writes. */
  readonly holder?: string | undefined;
  /** How long to wait while somebody else holds the lease. The call then fails with status 409. Default: no limit. */
  readonly waitMs?: number | undefined;
}

export interface AcquireBody {
  readonly ttl: number;
  readonly holder?: string;
  readonly wait?: number;
}

export interface AcquiredBody extends Lease {
  readonly validFor: number;
}

/** The part of the duration after which a lease is renewed. It is also the time limit of a renewal. */
const RENEWAL_PART = 0.25;
/** The part of the duration that the holder has left to stop its work. */
const NOTICE_PART = 0.1;
/** The part of the duration between two attempts to renew. */
const RETRY_PART = 0.025;
const OUTAGE_PAUSE_MS = 100;
const LEASE_ID: Rule = [
  'an object with a name and a token',
  shapeOf({ name: isString, token: Number.isInteger }),
];
const TTL_MS: Rule = ['1000 to 86400000', (ms) => typeof ms === 'number' && ms >= 1000 && ms <= 86_400_000];

/** `manage.leases`. A lease serves as a lock, as an election, and as a time to live for values. */
export class ManagedLeases {
  readonly #calls: ManageCalls;

  constructor(calls: ManageCalls) {
    this.#calls = calls;
  }

  /** Acquires a lease, whose name is a path. Pass the result to a write as `ifLease` or `lease`. */
  async acquire(name: string, options: AcquireOptions): Promise<HeldLease> {
    const { ttlMs, holder, signal, waitMs = Infinity } = checkOptions(options, { waitMs: AMOUNT });
    const ttl = check('ttlMs', ttlMs, TTL_MS) / 1000;
    const target = targetOf('/v1/leases', writtenPath(check('the name', name, TEXT)), {});
    const givenUpAt = performance.now() + waitMs;
    // The first request does not wait. Once its refusal has shown that the endpoints are right, outages are waited out.
    for (let holdMs = 0; ; holdMs = this.#calls.maxHoldMs) {
      const sentAt = performance.now();
      const wait = Math.round(Math.max(Math.min(givenUpAt - sentAt, holdMs), 0)) / 1000;
      try {
        const request = { method: 'POST', target, body: { ttl, holder, wait } } as const;
        const { document } = await this.#calls.make(request, { signal });
        const { validFor, ...lease } = expectDocument(document, isAcquired, 'a lease');
        const [deadline, receivedAt] = [sentAt + validFor * 1000, performance.now()];
        if (deadline - receivedAt > ttlMs / 2) return this.#hold(lease, deadline);
        // Retries or a pause of this process have used up the time, so somebody else may hold the lease by now.
        await this.#send('PUT', lease, { signal });
        if (performance.now() - receivedAt < ttlMs / 2) return this.#hold(lease, receivedAt + ttlMs);
        throw lost(name, 'the cluster responds too slowly for its duration');
      } catch (error) {
        const isTaken = hasRemedy(error, 'waitForLease') || hasRemedy(error, 'acquireLease');
        const isOutage = holdMs > 0 && ['unavailable', 'unknownOutcome'].includes(Object(error).kind);
        if (!(isTaken || isOutage) || performance.now() >= givenUpAt) throw error;
        if (isOutage) await pause(OUTAGE_PAUSE_MS, [signal ?? [], this.#calls.closed].flat());
      }
    }
  }

  /** Returns the current acquisition of a lease, or null if nobody holds the lease. */
  async get(name: string, options: ManageReadOptions = {}): Promise<LeaseStatus | null> {
    const [first] = (await this.#page(name, { limit: 1 }, options)).leases;
    return first?.name === `/${name.split('/').filter(Boolean).join('/')}` ? first : null;
  }

  /** Yields the leases at and below a path, sorted by name. */
  async *list(path = '/', options: ManageReadOptions = {}): AsyncGenerator<LeaseStatus, void, undefined> {
    let cursor: string | null = null;
    do {
      const page = await this.#page(path, { limit: 1000, cursor }, options);
      yield* page.leases;
      cursor = page.cursor;
    } while (cursor !== null);
  }

  /** Yields the values at and below a path of the data that belong to a lease, sorted by path. */
  async *values(path = '/', options: ManageReadOptions = {}): AsyncGenerator<LeasedValue, void, undefined> {
    let cursor: string | null = null;
    do {
      const { document } = await this.#calls.get('/v1/leased', path, { limit: 1000, cursor }, options);
      const page: PageBody<'values', LeasedValue> = expectDocument(document, isValuePage, 'leased values');
      yield* page.values;
      cursor = page.cursor;
    } while (cursor !== null);
  }

  /**
   * Ends a lease that `get` or `list` has returned, and deletes its values. The holder learns of that only at its next
   * renewal. Fails with `preconditionFailed` if this acquisition has already ended.
   */
  async release(lease: Pick<Lease, 'name' | 'token'>, options: WriteOptions = {}): Promise<WriteResult> {
    return await this.#send('DELETE', check('the lease', lease, LEASE_ID), options);
  }

  async #page(path: string, query: { limit: number; cursor?: string | null }, options: ManageReadOptions) {
    const { document } = await this.#calls.get('/v1/leases', path, query, options);
    return expectDocument(document, isPage, 'leases');
  }

  #hold(lease: Lease, firstDeadline: number): HeldLease {
    const ttlMs = lease.ttl * 1000;
    const ending = new AbortController();
    const { signal } = ending;
    let failure: unknown;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const release = async (options: CallOptions = {}) => {
      ending.abort(lost(lease.name, 'it was released'));
      await this.#send('DELETE', lease, options).catch((error: unknown) => {
        if (!hasRemedy(error, 'acquireLease')) throw error;
      });
    };
    const held = { ...lease, signal, deadline: firstDeadline, release };
    const extend = (deadline: number) => {
      held.deadline = deadline;
      clearTimeout(timer);
      const giveUp = () => ending.abort(lost(lease.name, 'it could not be renewed in time', failure));
      timer = setTimeout(giveUp, deadline - ttlMs * NOTICE_PART - performance.now());
    };
    const renewUntilEnd = async () => {
      for (;;) {
        const dueAt = held.deadline - ttlMs * (1 - RENEWAL_PART);
        await pause(Math.max(dueAt - performance.now(), ttlMs * RETRY_PART), [signal, this.#calls.closed]);
        const sentAt = performance.now();
        try {
          await this.#send('PUT', lease, { signal, timeoutMs: ttlMs * RENEWAL_PART });
          extend(sentAt + ttlMs);
        } catch (error) {
          if (hasRemedy(error, 'acquireLease')) throw error;
          failure = error;
        }
      }
    };
    extend(firstDeadline);
    renewUntilEnd().catch((error: unknown) => {
      clearTimeout(timer);
      ending.abort(error);
    });
    return held;
  }

  #send(
    method: 'PUT' | 'DELETE',
    { name, token }: Pick<Lease, 'name' | 'token'>,
    options: WriteOptions,
  ): Promise<WriteResult> {
    return this.#calls.write({ method, target: targetOf('/v1/leases', name, { token }) }, options);
  }
}

function lost(name: string, reason: string, cause?: unknown): MetadError {
  return new MetadError('unavailable', `the lease ${name} is not held, because ${reason}`, { cause });
}

function hasRemedy(error: unknown, remedy: 'waitForLease' | 'acquireLease'): boolean {
  return error instanceof MetadError && error.details?.remedy === remedy;
}

const isPositive = (value: unknown) => isNumber(value) && value > 0;
const LEASE_FIELDS = { name: isString, id: isString, token: Number.isInteger, ttl: isPositive };
const isAcquired = shapeOf<AcquiredBody>({ ...LEASE_FIELDS, validFor: isPositive });
const isPage = shapeOf<PageBody<'leases', LeaseStatus>>({
  leases: listOf(shapeOf<Lease>(LEASE_FIELDS)),
  cursor: isTextOrNull,
});
const isValuePage = shapeOf<PageBody<'values', LeasedValue>>({
  values: listOf(shapeOf<LeasedValue>({ path: isString, lease: isTextOrNull })),
  cursor: isTextOrNull,
});
