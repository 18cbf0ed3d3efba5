import type { Answer } from '../http/answer.ts';
import type { ApiRequest } from '../http/api-request.ts';
import { type Checked, ok, type Problem, refuse } from '../http/problem.ts';
import type { FreshnessResult } from '../read/freshness.ts';
import type { AddressCallers, Caller } from '../view/caller.ts';
import { FAVICON } from '../view/mapping.ts';
import type { Clock } from '../wait/deadlines.ts';
import type { GuestConsistency } from './guest-consistency.ts';
import type { PendingResponse } from './pending-response.ts';
import type { StaleGuard } from './stale-guard.ts';

/** The special treatment of requests for boot files. Implemented by `vm/boot-files`. */
export interface BootPolicy {
  /** Returns true if the request may use an earlier read barrier instead of passing its own. */
  tryShareBarrier(response: PendingResponse): boolean;
  noteBarrier(arrival: Arrival): void;
  /** May delay or replace the result of the freshness check that follows a barrier. */
  guard(arrival: Arrival, check: FreshnessResult): FreshnessResult;
  /** Returns a response that tells a guest to wait for its registration, or null. */
  holdUnregistered(response: PendingResponse, caller: Caller): Checked<Answer> | null;
  /** Returns a response that replaces the data at `/`, or null. */
  listVersions(request: ApiRequest): Answer | null;
}

export interface Arrival {
  readonly response: PendingResponse;
  readonly caller: Caller;
  readonly arrivedAt: number;
}

/** The optional parts come from features. */
export interface AdmissionParts {
  readonly callers: AddressCallers;
  readonly consistency: GuestConsistency;
  readonly staleGuard: StaleGuard;
  readonly clock: Clock;
  readonly boots?: BootPolicy;
  /** Called for each request, before its freshness check. */
  readonly onIdentified?: (request: ApiRequest, caller: Caller) => void;
  /** May register an unknown caller first. A result other than null replaces the freshness check. */
  readonly enroller?: { admit(response: PendingResponse, caller: Caller): FreshnessResult };
}

/**
 * Identifies the caller of a request, using a state that is fresh enough for the request. A lagging node could mistake
 * the caller for the previous owner of the address. The caller is therefore identified again after each wait, and its
 * session token is checked only afterwards.
 */
export class Admission {
  readonly #parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
  }

  /** Returns the caller at once, unless the request must wait or is refused. This code runs for every read. */
  admit(response: PendingResponse): Caller | Promise<Checked<Caller>> {
    const { callers, consistency, boots } = this.#parts;
    if (consistency.isBootAtAdmission(response) && !boots?.tryShareBarrier(response))
      return this.#admitAfterBarrier(response);
    const caller = callers.identify(response.request);
    if (consistency.needsBarrierAtAdmission(response, caller)) return this.#admitAfterBarrier(response);
    const check = this.#check(response, caller);
    return check === null ? caller : this.#admitAfter(check, response, caller);
  }

  /** Repeats the freshness check at the end of a long poll. */
  checkAgain({ request, caller }: PendingResponse): FreshnessResult {
    return caller && this.#parts.staleGuard.admit(request, caller);
  }

  /** Resolves to the problem of `wait`, or to a refusal if this node has become stale during that wait. */
  async checkAfter(wait: FreshnessResult, response: PendingResponse): Promise<Problem | null> {
    const problem = await wait;
    const { request, caller, barrier } = response;
    if (problem !== null || barrier === 'passed' || caller === null) return problem;
    return await this.#parts.staleGuard.check(request, caller);
  }

  async #admitAfterBarrier(response: PendingResponse): Promise<Checked<Caller>> {
    const { callers, consistency, boots, clock } = this.#parts;
    const arrivedAt = clock.now();
    const problem = await consistency.passBarrier(response);
    const caller = callers.identify(response.request);
    const arrival = { response, caller, arrivedAt };
    boots?.noteBarrier(arrival);
    let check = problem ?? this.#check(response, caller);
    if (problem === null && boots !== undefined) check = boots.guard(arrival, check);
    return check === null ? ok(caller) : await this.#admitAfter(check, response, caller);
  }

  #check(response: PendingResponse, caller: Caller): FreshnessResult {
    const { onIdentified, enroller, staleGuard } = this.#parts;
    const { request } = response;
    onIdentified?.(request, caller);
    // Proxies use the favicon for their health checks, so it needs no check of freshness.
    if (request.target === FAVICON) return null;
    return enroller?.admit(response, caller) ?? staleGuard.admit(request, caller);
  }

  async #admitAfter(
    check: FreshnessResult,
    response: PendingResponse,
    caller: Caller,
  ): Promise<Checked<Caller>> {
    response.addressTo(caller);
    const problem = await check;
    return problem === null ? ok(this.#parts.callers.identify(response.request)) : refuse(problem);
  }
}
