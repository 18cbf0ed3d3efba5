import { BoundedCache } from '../../../core/bounded-cache.ts';
import type { Problem } from '../../../core/http/problem.ts';
import { refusesStale } from '../../../core/http/stale.ts';
import type { Arrival } from '../../../core/metadata/admission.ts';
import type { FreshnessResult } from '../../../core/read/freshness.ts';
import { type Clock, Deadlines, type Timed } from '../../../core/wait/deadlines.ts';

const FIRST_FILE = /^\/openstack\/[^/]+\/meta_data\.json$/;
const LATER_FILE = /^\/openstack\/[^/]+\/(?:user_data|(?:vendor_data2?|network_data)\.json)$/;
/** This release repeats a request after a 503 without a limit, but gives up after six dropped connections. */
const RETRIES_503 = /^Cloud-Init\/24\.4\.1\b/;

/** Longer than all of cloud-init's tries for the later files. */
const BOOT_MS = 300_000;
/** cloud-init waits 10 seconds for each of its six tries. */
const HOLD_MS = 8000;
const MAX_BOOTS = 20_000;

interface Held extends Timed {
  readonly release: () => void;
}

/**
 * Keeps the refusals of a stale node from costing a guest its user-data. Once cloud-init has `meta_data.json`,
 * it takes a 503 for "no such file", but repeats a request whose connection breaks. So a refused request is held, and
 * then dropped. That works only on the guest's own connection. A gateway does the same in relay/boot.go.
 */
export class BootsInProgress {
  readonly #clock: Clock;
  readonly #held: Deadlines<Held>;
  readonly #begunAt = new BoundedCache<number>({ maxWeight: MAX_BOOTS });

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#held = new Deadlines(clock, ({ release }) => release());
  }

  /** Returns the result of a request's freshness check. Within a boot, a refusal becomes a dropped connection. */
  guard({ response, caller, arrivedAt }: Arrival, check: FreshnessResult): FreshnessResult {
    const { path, request } = response;
    const { client, via } = caller;
    if (via !== 'connection' || client === null || path === null) return check;
    if (FIRST_FILE.test(path)) return this.#begin(client, check);
    if (check === null || !LATER_FILE.test(path) || refusesStale(request)) return check;
    if (RETRIES_503.test(request.header('user-agent') ?? '')) return check;
    const begunAt = this.#begunAt.get(client);
    return begunAt !== undefined && this.#clock.now() - begunAt < BOOT_MS
      ? this.#hold(check, arrivedAt + HOLD_MS)
      : check;
  }

  #begin(client: string, check: FreshnessResult): FreshnessResult {
    if (check instanceof Promise) return check.then((problem) => this.#begin(client, problem));
    if (check === null) this.#begunAt.set(client, this.#clock.now());
    return check;
  }

  async #hold(check: FreshnessResult, endsAt: number): Promise<Problem | null> {
    const problem = await check;
    if (problem === null) return null;
    await new Promise<void>((release) =>
      this.#held.add({ release, deadlineSlot: null }, endsAt - this.#clock.now()),
    );
    return { reason: 'notServing', message: problem.message };
  }
}
