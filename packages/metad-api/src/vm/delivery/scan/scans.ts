import type { StateCursor, StateSource, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { Tenants } from '@metad/kv-store/internal/vm';
import type { Requester } from '../../../core/http/api-request.ts';
import { Budget } from '../../../core/http/budget.ts';
import { type Checked, CLIENT_GONE, refuse, STOPPING, unavailable } from '../../../core/http/problem.ts';
import { FairQueue } from '../../../core/read/fair-queue.ts';
import { nextTurn } from '../../../core/scheduler.ts';
import { StepMeter } from '../../../core/steps.ts';
import type { TenantSource } from '../../../core/view/access.ts';
import { type Entitlement, EntitlementReader } from '../../../core/view/entitlements.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { entitlementIn } from '../../exposures/tenant-fence.ts';
import { HOST_GRANTS } from '../../grants/host-grants.ts';

// A scan goes through many or all clients for one request of an operator: to find who can read a path, whom a write
// would affect or who has got a version, or to list hosts. It is a generator that runs in one read transaction, and
// does one step in each task of the scheduler. Work is measured in leaves: the time that it takes to read one value of
// the data (see `StepMeter`).

/** Like `Steps`, and may also yield a promise to wait for. */
export type Work<T> = Generator<undefined | Promise<void>, T, undefined>;

/** Waits for a promise inside a scan: `yield* awaited(promise)`. */
export function* awaited<T>(promise: Promise<T>): Work<T> {
  const results: T[] = [];
  yield promise.then((result) => void results.push(result));
  return results[0] as T;
}

/** The work of loading an entitlement, in the unit of `StepMeter`. */
export const ENTITLEMENT_LOAD_COST = 32;

/** The context of one scan: its read transaction and the meter of its work. */
export class Scan {
  readonly view: StateView;
  readonly version: Version;
  readonly meter = new StepMeter();
  /** Not the node's cache, from which a scan would evict the entitlements of guests. */
  readonly #entitlements = new EntitlementReader(HOST_GRANTS);

  constructor(view: StateView) {
    this.view = view;
    this.version = view.version();
  }

  /** Null if the cluster has no tenants. */
  tenants(): Tenants | null {
    return this.view.hasTenants() ? this.view.registry().tenants() : null;
  }

  /** `state` has the tenants of the data. */
  entitlementOf(client: string, state: TenantSource = this.view): Entitlement {
    return entitlementIn(state, this.#entitlements.read(this.view, client));
  }
}

/** The maximum number of concurrent scans. Each holds a read transaction. Further scans wait. */
const MAX_AT_ONCE = 4;
const MAX_QUEUED = 1024;
/**
 * A scan fails this long after its arrival. An open read transaction keeps the write-ahead log from being truncated.
 */
const MAX_DURATION_MS = 60_000;

const TIMED_OUT = unavailable('scanning the hosts took too long; try again later');

/** Runs the scans of a node. They don't use the queue of large responses, so guests never wait behind an operator. */
export class Scans {
  readonly #state: StateSource;
  readonly #feed: ChangeFeed;
  readonly #queue = new FairQueue(new Budget({ things: 'requests that scan all hosts', limit: MAX_QUEUED }));
  #running = 0;

  constructor(state: StateSource, feed: ChangeFeed) {
    this.#state = state;
    this.#feed = feed;
  }

  /** Runs a scan in steps, once fewer than `MAX_AT_ONCE` are running. Gives up if the operator's request has gone. */
  async run<T>(requester: Requester, begin: (scan: Scan) => Work<Checked<T>>): Promise<Checked<T>> {
    const deadline = performance.now() + MAX_DURATION_MS;
    if (this.#running < MAX_AT_ONCE) this.#running += 1;
    else {
      const admitted = await this.#queue.join(requester);
      if (admitted.type === 'problem') return admitted;
    }
    let isGone = false;
    const stopListening = requester.onGone(() => {
      isGone = true;
    });
    let cursor: StateCursor | undefined;
    let work: Work<Checked<T>> | undefined;
    try {
      while (!isGone && performance.now() < deadline) {
        if (!this.#feed.isLive) return refuse(STOPPING);
        cursor ??= this.#state.openCursor();
        const step = cursor.read((view) => {
          work ??= begin(new Scan(view));
          return work.next();
        });
        if (step.done) return step.value;
        await (step.value ?? nextTurn());
      }
      return refuse(isGone ? CLIENT_GONE : TIMED_OUT);
    } finally {
      if (!this.#queue.next()) this.#running -= 1;
      stopListening();
      cursor?.close();
    }
  }
}
