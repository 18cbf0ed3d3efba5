import type { BootBarriers } from '../../features/boot-files/requests/boot-barriers.ts';
import type { BootsInProgress } from '../../features/boot-files/requests/boots-in-progress.ts';
import type { Caller, Callers } from '../../features/callers/callers.ts';
import type { Enroller } from '../../features/enrollment/requests/enroller.ts';
import { type Checked, ok, refuse } from '../http/problem.ts';
import type { Freshness, FreshnessResult } from '../read/freshness.ts';
import { FAVICON } from '../view/mapping.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { GuestConsistency } from './guest-consistency.ts';
import type { Reply } from './pending-response.ts';
import { PLAIN_TEXT } from './request-kinds.ts';

interface AdmissionParts {
  readonly callers: Callers;
  readonly consistency: GuestConsistency;
  readonly enroller: Enroller;
  readonly freshness: Freshness;
  readonly boots: BootsInProgress;
  /** Null unless `share_boot_barriers` is set. */
  readonly bootBarriers: BootBarriers | null;
  readonly clock: Clock;
}

/**
 * Identifies the caller of a request in a state that is fresh enough for it. A node that lags would take the caller for
 * the previous owner of the address. So the caller is identified again after each wait, and its session token is checked
 * only afterwards.
 */
export class Admission {
  readonly #parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
  }

  /** Returns the caller at once, unless the request must wait or is refused. This is in the path of every read. */
  admit(reply: Reply): Caller | Promise<Checked<Caller>> {
    const { callers, consistency, bootBarriers } = this.#parts;
    if (consistency.isBootAtAdmission(reply) && !bootBarriers?.tryShare(reply))
      return this.#admitAfterBarrier(reply);
    const caller = callers.identify(reply.request);
    if (consistency.needsBarrierAtAdmission(reply, caller)) return this.#admitAfterBarrier(reply);
    const check = this.#check(reply, caller);
    return check === null ? caller : this.#admitAfter(check, reply, caller);
  }

  async #admitAfterBarrier(reply: Reply): Promise<Checked<Caller>> {
    const { callers, consistency, boots, bootBarriers, clock } = this.#parts;
    const arrivedAt = clock.now();
    const problem = await consistency.passBarrier(reply);
    const caller = callers.identify(reply.request);
    bootBarriers?.note(reply, caller, arrivedAt);
    const check = problem ?? boots.guard({ reply, caller, arrivedAt }, this.#check(reply, caller));
    return check === null ? ok(caller) : await this.#admitAfter(check, reply, caller);
  }

  #check(reply: Reply, caller: Caller): FreshnessResult {
    const { callers, enroller, freshness } = this.#parts;
    const { request } = reply;
    callers.logProxyProblems(request, caller);
    // Proxies use the favicon for their health checks, so it needs no check of freshness.
    if (request.target === FAVICON) return null;
    return enroller.admit(reply, caller) ?? freshness.admit(request, caller.client);
  }

  async #admitAfter(check: FreshnessResult, reply: Reply, caller: Caller): Promise<Checked<Caller>> {
    reply.addressTo(caller, PLAIN_TEXT);
    const problem = await check;
    return problem === null ? ok(this.#parts.callers.identify(reply.request)) : refuse(problem);
  }
}
