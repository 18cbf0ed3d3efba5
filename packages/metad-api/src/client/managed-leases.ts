import { randomKey } from '#platform';
import type { CallOptions } from './call.ts';
import { AMOUNT, check, checkOptions, type Rule, TEXT } from './checks.ts';
import { targetOf, writtenPath } from './exchange.ts';
import { isNumber, isString, isTextOrNull, listOf, shapeOf } from './guards.ts';
import {
  type HeldLease,
  hasRemedy,
  holdLease,
  type Lease,
  leaseTime,
  type SendToLease,
} from './held-lease.ts';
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

const OUTAGE_PAUSE_MS = 100;
const WITHDRAWAL_MS = 2000;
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
    const path = writtenPath(check('the name', name, TEXT));
    const target = targetOf('/v1/leases', path, {});
    const headers = waitMs > 0 ? { 'x-metad-queue': 'stay' } : {};
    const givenUpAt = performance.now() + waitMs;
    // All requests have this key, by which the cluster keeps the client's place in the queue.
    let idempotencyKey = randomKey();
    // The first request does not wait. Once its refusal has shown that the endpoints are right, outages are waited out.
    for (let holdMs = 0; ; holdMs = this.#calls.maxHoldMs) {
      const sentAt = leaseTime();
      const wait = Math.round(Math.max(Math.min(givenUpAt - performance.now(), holdMs), 0)) / 1000;
      try {
        const request = { method: 'POST', target, headers, body: { ttl, holder, wait } } as const;
        const { document } = await this.#calls.make(request, { signal, idempotencyKey });
        const { validFor, ...lease } = expectDocument(document, isAcquired, 'a lease');
        const send: SendToLease = (method, sendOptions) => this.#send(method, lease, sendOptions);
        return await holdLease(lease, {
          sentAt,
          validMs: validFor * 1000,
          send,
          signal,
          closed: this.#calls.closed,
        });
      } catch (error) {
        const isLost = hasRemedy(error, 'acquireLease');
        const isTaken = isLost || hasRemedy(error, 'waitForLease');
        const isOutage = holdMs > 0 && ['unavailable', 'unknownOutcome'].includes(Object(error).kind);
        if (!(isTaken || isOutage) || signal?.aborted || performance.now() >= givenUpAt) {
          if (waitMs > 0 && (holdMs > 0 || isTaken || signal?.aborted))
            await this.#withdraw(path, idempotencyKey);
          throw error;
        }
        if (isLost) idempotencyKey = randomKey();
        if (isOutage) await pause(OUTAGE_PAUSE_MS, [this.#calls.closed]);
      }
    }
  }

  /** A proxy may hide from the node that a request was canceled. If this fails, the node's own time limits apply. */
  async #withdraw(path: string, waiter: string): Promise<void> {
    const request = { method: 'DELETE', target: targetOf('/v1/leases', path, { waiter }) } as const;
    await this.#calls.write(request, { timeoutMs: WITHDRAWAL_MS }).catch((error: unknown) => {
      if (!(error instanceof MetadError)) throw error;
    });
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

  #send(
    method: 'PUT' | 'DELETE',
    { name, token }: Pick<Lease, 'name' | 'token'>,
    options: WriteOptions,
  ): Promise<WriteResult> {
    return this.#calls.write({ method, target: targetOf('/v1/leases', name, { token }) }, options);
  }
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
