import { randomBytes } from 'node:crypto';
import { writeOf } from '@metad/kv-store';
import { LEASE_QUEUE_LEVEL, type StateView } from '@metad/kv-store/internal';
import type { Requester } from '../../core/http/api-request.ts';
import { Budget } from '../../core/http/budget.ts';
import { CLIENT_GONE, type Problem } from '../../core/http/problem.ts';
import type { ManageParts } from '../../core/manage/base/common.ts';
import { Deadlines, type Timed } from '../../core/wait/deadlines.ts';
import { HeldRequests, type WaitOutcome } from '../../core/wait/held-requests.ts';

/** Well below the port's limit on connections, so that renewals still get one. */
const MAX_WAITS = 512;
/** How long a client has to continue its wait with another request. It is shorter than `LEASE_OFFER_MS`. */
const RETURN_MS = 1000;

/** One request that waits for a lease. */
export interface Waiter {
  readonly name: string;
  /** Identifies the waiter in the replicated queue. */
  readonly id: string;
  /** Recognizes the next request of the same client. */
  readonly client: string;
  /** Whether the client has asked to stay in the queue between its requests. */
  readonly stays: boolean;
  /** The place that the client has had in the queue, or 0. */
  place: number;
}

type Absence = Timed & { readonly waiter: Waiter };

/** Holds the requests that wait for a lease, and keeps their entries in the replicated queues. See DESIGN.md. */
export class LeaseWaits {
  readonly budget = new Budget({ things: 'requests that wait for a lease', limit: MAX_WAITS });
  /** Marks the waiters of this process in the queues. */
  readonly via = randomBytes(9).toString('base64url');
  readonly #parts: Pick<ManageParts, 'feed' | 'replica'>;
  readonly #held: HeldRequests<Waiter>;
  /** The clients whose last request has just ended without the lease, by `Waiter.client`. */
  readonly #absent = new Map<string, Absence>();
  readonly #returns: Deadlines<Absence>;

  constructor({ feed, clock, replica }: Pick<ManageParts, 'feed' | 'clock' | 'replica'>) {
    this.#parts = { feed, replica };
    this.#held = new HeldRequests(this.budget, { feed, clock });
    this.#returns = new Deadlines(clock, ({ waiter }) => {
      this.#absent.delete(waiter.client);
      if (waiter.stays) void this.#withdraw(waiter);
    });
    feed.listen(() => this.#held.size > 0 && feed.read((view) => this.#wake(view)), ['lease']);
  }

  /** Gives a returning client its place. Returns whether it is still in the queue, so that it need not join again. */
  arrive(waiter: Waiter): boolean {
    waiter.place = this.#takeAbsent(waiter.client)?.place ?? 0;
    return waiter.stays && waiter.place > 0 && this.#parts.feed.read((view) => this.#isQueued(view, waiter));
  }

  /** Is woken when the waiter has got the lease or will probably get it next, or when it is not in the queue. */
  hold(waiter: Waiter, timeoutMs: number, requester: Requester): Promise<WaitOutcome> {
    const { feed } = this.#parts;
    const ended = this.#held.hold(waiter, requester, timeoutMs);
    if (feed.isLive && !feed.read((view) => this.#mustWait(view, waiter))) this.#held.end(waiter);
    return ended;
  }

  /** Whether the waiter is in the queue, or has got the lease. */
  hasPlace({ name, id }: Waiter): boolean {
    return this.#parts.feed.read(
      (view) => (view.leases().givenTo(name, id) ?? view.leases().queued(name, id)) !== undefined,
    );
  }

  /** Call it when a request ends without the lease. Resolves when a client that does not stay has left the queue. */
  async leave(waiter: Waiter, problem: Problem): Promise<void> {
    const { feed } = this.#parts;
    if (!feed.isLive) return;
    feed.read((view) => this.#isQueued(view, waiter));
    // A client that stays also disconnects when it gives up a slow attempt.
    const mayReturn = (waiter.stays || problem !== CLIENT_GONE) && this.#absent.size < MAX_WAITS;
    if (mayReturn) {
      const absence: Absence = { waiter, deadlineSlot: null };
      this.#takeAbsent(waiter.client);
      this.#absent.set(waiter.client, absence);
      this.#returns.add(absence, RETURN_MS);
    }
    if (!(mayReturn && waiter.stays)) await this.#withdraw(waiter);
  }

  /**
   * Call it right before proposing a release. If the next waiter is on this node, it then proposes to accept the lease right
   * behind the release, so that one commit covers both. If the release is refused, the waiter waits again.
   */
  expectRelease(name: string): void {
    const waiters = [...this.#held.waits().filter((waiter) => waiter.name === name)];
    if (waiters.length === 0) return;
    const [first] = this.#parts.feed.read((view) => view.leases().queueOf(name, 1));
    const next = waiters.find(({ id }) => first === undefined || id === first.id);
    if (next !== undefined) this.#held.end(next);
  }

  /** Call it after the feed has stopped. */
  stop(): void {
    this.#held.stop();
    for (const client of this.#absent.keys()) this.#takeAbsent(client);
  }

  #takeAbsent(client: string): Waiter | undefined {
    const absence = this.#absent.get(client);
    if (absence !== undefined) this.#returns.delete(absence);
    this.#absent.delete(client);
    return absence?.waiter;
  }

  /** If this fails, the waiter is removed when it misses its turn. */
  async #withdraw(waiter: Waiter): Promise<void> {
    const { feed, replica } = this.#parts;
    const [{ name, id }, { via }] = [waiter, this];
    const isOwn = (view: StateView) =>
      this.#isQueued(view, waiter) || view.leases().givenTo(name, id)?.offeredVia === via;
    if (!feed.isLive || !feed.read(isOwn)) return;
    await replica.propose(writeOf([{ type: 'withdrawFromLease', name, waiter: id, via }]));
  }

  /** Whether the waiter is in the queue through this process. Also notes its place. */
  #isQueued(view: StateView, waiter: Waiter): boolean {
    const queued = view.leases().queued(waiter.name, waiter.id);
    waiter.place = queued?.place ?? waiter.place;
    return queued?.via === this.via;
  }

  #mustWait(view: StateView, waiter: Waiter): boolean {
    // While nodes of release 0.11.0 are members, there is no queue, and all waiters compete for a free lease.
    if (view.featureLevel() < LEASE_QUEUE_LEVEL) return view.leases().find(waiter.name) !== undefined;
    return this.#isQueued(view, waiter);
  }

  /**
   * The reads don't grow with the queue. A process loses all its waiters at once, so only the oldest one is checked. A
   * waiter that was withdrawn through another node is noticed when it has become the oldest.
   */
  #wake(view: StateView): void {
    for (const [name, waiters] of Map.groupBy(this.#held.waits(), (waiter) => waiter.name)) {
      const given = view.leases().find(name)?.waiter;
      const firstWaiting = waiters.findIndex((waiter) => this.#mustWait(view, waiter));
      for (const [i, waiter] of waiters.entries())
        if (firstWaiting < 0 || i < firstWaiting || waiter.id === given) this.#held.end(waiter);
    }
  }
}
