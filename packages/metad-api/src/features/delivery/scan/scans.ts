import type { StateSource, Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { Requester } from '../../../core/http/api-request.ts';
import { type Checked, CLIENT_GONE, refuse, unavailable } from '../../../core/http/problem.ts';
import { nextTurn, StepMeter } from '../../../core/steps.ts';
import { type Entitlement, Entitlements } from '../../../core/view/entitlements.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import { BOOT_VIEWS } from '../../boot-files/boot-files.ts';

// A scan goes through many or all clients for one request of an operator: to find who can read a path, whom a write
// would affect or who has got a version, or to list hosts. It is a generator that runs in one read transaction, and
// does one step in each turn of the event loop. Work is measured in leaves: the time that it takes to read one value of
// the data (see `StepMeter`).

/** Like `Steps`, and may also yield a promise to wait for. */
export type Work<T> = Generator<undefined | Promise<void>, T, undefined>;

/** Waits for a promise inside a scan: `yield* awaited(promise)`. */
export function* awaited<T>(promise: Promise<T>): Work<T> {
  const results: T[] = [];
  yield promise.then((result) => void results.push(result));
  return results[0] as T;
}

/**
 * The size of a scan's cache of entitlements. An entitlement is a client's compiled mapping and rules, with its boot files. This
 * size is enough for hosts with equal mappings and rules to share one entitlement.
 */
const MAX_ENTITLEMENTS = 256;
/** The work of loading an entitlement, in the unit of `StepMeter`. */
export const ENTITLEMENT_LOAD_COST = 32;

/** The context of one scan: its read transaction, the meter of its work, and its cache of entitlements. */
export class Scan {
  readonly view: StateView;
  readonly version: Version;
  readonly meter = new StepMeter();
  /** Not the node's cache, from which a scan would evict the entitlements of guests. */
  readonly #entitlements = new Entitlements({ maxCachedClients: MAX_ENTITLEMENTS }, BOOT_VIEWS);

  constructor(view: StateView) {
    this.view = view;
    this.version = view.version();
  }

  entitlementOf(client: string): Entitlement {
    const { view, version } = this;
    return this.#entitlements.load(view, client, { version, changesKnownTo: version });
  }
}

/**
 * The maximum number of concurrent scans. Each holds a read transaction, and adds a step to each turn of the event
 * loop.
 */
const MAX_AT_ONCE = 4;
/** A scan fails after this time, because an open read transaction keeps the write-ahead log from being truncated. */
const MAX_DURATION_MS = 60_000;

const BUSY = unavailable(
  `this node is already scanning all hosts for ${MAX_AT_ONCE} other requests, which is the limit; try again`,
);
const TIMED_OUT = unavailable('scanning the hosts took too long; try again later');

/** Runs the scans of a node. They don't use the queue of large responses, so guests never wait behind an operator. */
export class Scans {
  readonly #state: StateSource;
  readonly #feed: ChangeFeed;
  #running = 0;

  constructor(state: StateSource, feed: ChangeFeed) {
    this.#state = state;
    this.#feed = feed;
  }

  /** Runs a scan, one step in each turn of the event loop. Gives up if the operator's request has gone. */
  async run<T>(
    asker: Pick<Requester, 'onGone'>,
    begin: (scan: Scan) => Work<Checked<T>>,
  ): Promise<Checked<T>> {
    if (this.#running === MAX_AT_ONCE) return refuse(BUSY);
    const cursor = this.#state.openCursor();
    const deadline = performance.now() + MAX_DURATION_MS;
    let isGone = false;
    const stopListening = asker.onGone(() => {
      isGone = true;
    });
    this.#running += 1;
    try {
      const work = cursor.read((view) => begin(new Scan(view)));
      while (!isGone && performance.now() < deadline) {
        const step = cursor.read(() => work.next());
        if (step.done) return step.value;
        await (step.value ?? nextTurn());
        if (!this.#feed.isLive) return refuse(unavailable('this node is stopping'));
      }
      return refuse(isGone ? CLIENT_GONE : TIMED_OUT);
    } finally {
      this.#running -= 1;
      stopListening();
      cursor.close();
    }
  }
}
