import type { Version } from '@metad/kv-store';
import type { ApiRequest } from '../http/api-request.ts';
import { notReached, type Problem, STOPPING } from '../http/problem.ts';
import { refusesStale, STALE } from '../http/stale.ts';
import { checkInTurn, type Freshness, type FreshnessResult } from '../read/freshness.ts';
import type { SharedBarriers } from '../read/shared-barriers.ts';
import type { Caller } from '../view/caller.ts';
import type { Client } from '../view/client.ts';
import type { Clients } from '../view/clients.ts';
import { FAVICON } from '../view/mapping.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import type { PendingResponse } from './pending-response.ts';

interface ConsistencyParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly barriers: SharedBarriers;
  readonly catchUp: CatchUp;
  readonly clients: Clients;
  readonly isBootRequest?: (request: ApiRequest, path: string) => boolean;
}

/**
 * Prevents a lagging node from misleading its guests: see docs/consistency.md.
 * - A response is never older than a version that the request specifies. This guarantee has no fallback.
 * - The node passes a read barrier before it serves a boot file, and before it reports that a client is unknown. If the
 *   barrier fails, the node falls back to its local state if `StaleGuard` allows that, and marks the response as stale.
 */
export class GuestConsistency {
  readonly #parts: ConsistencyParts;

  constructor(parts: ConsistencyParts) {
    this.#parts = parts;
  }

  /**
   * Whether the request is for a boot file. Each such request needs a barrier, because a node can't tell which request
   * is the first of a boot. `BootBarriers` implements the exceptions. This code runs for every read.
   */
  isBoot(response: PendingResponse): boolean {
    const { request, path } = response;
    if (path === null || !this.#parts.isBootRequest?.(request, path)) return false;
    return lacksBarrier(response) && !response.isLinearizable;
  }

  /**
   * Like `isBoot`, but leaves out long polls, which pass their barrier only when they end. A long poll must begin
   * immediately. While waiting for a barrier, it could miss a change, or be attributed to the next owner of its address.
   */
  isBootAtAdmission(response: PendingResponse): boolean {
    return this.isBoot(response) && !response.options.isLongPoll;
  }

  /**
   * Whether a request that is not for a boot file must pass a barrier before it is admitted. Most unknown clients pass
   * the barrier only after a 404, because looking up the caller would slow down every cached read.
   */
  needsBarrierAtAdmission(response: PendingResponse, caller: Caller): boolean {
    // A lagging node may not know yet that the sender is a proxy of its network.
    if (caller.refusal && caller.refusal.reason !== 'notFound' && caller.namedBy !== 'networks') return false;
    if (caller.client === null) return lacksBarrier(response) && !response.options.isLongPoll;
    if (caller.refusal !== undefined) return lacksBarrier(response);
    const { method } = response.request;
    // A session token is bound to the owner of the address. If a lagging node issued a token for the previous owner,
    // that token would later be refused.
    if (method === 'PUT') return lacksBarrier(response);
    return method === 'POST' && this.isUnknown(response, this.#parts.clients.of(caller.client));
  }

  /** Whether the client's address has no owner on this node, and no barrier has confirmed that. */
  isUnknown(response: PendingResponse, client: Client): boolean {
    return lacksBarrier(response) && client.owner() === null;
  }

  /**
   * Passes a read barrier, or falls back to the local state if the barrier fails. Returns a problem if the barrier
   * fails and the request refuses stale responses.
   */
  async passBarrier(response: PendingResponse): Promise<Problem | null> {
    response.barrier = (await this.#parts.barriers.pass()) ? 'passed' : 'failed';
    if (response.barrier === 'passed' || !refusesStale(response.request)) return null;
    return this.#parts.freshness.findProblem() ?? STALE;
  }

  /**
   * Waits until this node is as fresh as the request demands, and has each version that the request specifies. Returns
   * a problem, or null on success. A version that does not exist in the cluster is accepted, unless it is a
   * `min_version`, or the `X-Metad-Version` of a plain read. Such a client comes from another cluster, and must get the
   * current state.
   */
  ensure(response: PendingResponse, atMostMs?: number): FreshnessResult {
    const { newest } = response.options;
    return newest <= this.#parts.feed.version
      ? this.#meetDemand(response)
      : this.#catchUp(response, newest, atMostMs);
  }

  #meetDemand(response: PendingResponse): FreshnessResult {
    const check = this.#parts.freshness.meet(response.options.demand, response.request);
    if (!response.isLinearizable) return check;
    return checkInTurn(check, () => {
      response.followOwner();
      response.barrier = 'passed';
      return null;
    });
  }

  async #catchUp(response: PendingResponse, newest: Version, atMostMs?: number): Promise<Problem | null> {
    const { feed, barriers, catchUp } = this.#parts;
    const reach = async (): Promise<Problem | null> => {
      const problem = await this.#meetDemand(response);
      if (problem !== null || response.isLinearizable) return problem;
      return (await catchUp.reaches(newest, response.request, atMostMs)) === 'stopped' ? STOPPING : null;
    };
    // The barrier runs concurrently with the wait, so that their time limits don't add up.
    const proof = barriers.pass().then((hasPassed) => {
      if (hasPassed) response.barrier = 'passed';
    });
    const reached = reach();
    // A barrier that throws, as on a damaged state, fails the request.
    const problem = await Promise.race([reached, proof.then(() => reached)]);
    if (newest > feed.version) await proof;
    if (problem !== null || newest <= feed.version || response.barrier === 'passed') return problem;
    return notReached(newest);
  }
}

/** Proxies use the favicon for their health checks, so it never waits. */
function lacksBarrier({ barrier, options, path }: PendingResponse): boolean {
  return barrier === null && path !== FAVICON && options.consistency !== 'local';
}
