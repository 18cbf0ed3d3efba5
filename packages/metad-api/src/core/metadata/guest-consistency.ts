import type { ApiRequest } from '../http/api-request.ts';
import { prefersEvents } from '../http/negotiate.ts';
import { notReached, type Problem, unavailable } from '../http/problem.ts';
import { isLinearizable, isWait } from '../http/query-options.ts';
import { type Freshness, refusesStale, STALE } from '../read/freshness.ts';
import type { SharedBarriers } from '../read/shared-barriers.ts';
import type { Caller } from '../view/caller.ts';
import { FAVICON } from '../view/mapping.ts';
import type { Owners } from '../view/owners.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { readNamedVersions } from './named-versions.ts';
import type { PendingResponse } from './pending-response.ts';

interface ConsistencyParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly barriers: SharedBarriers;
  readonly catchUp: CatchUp;
  readonly owners: Owners;
  readonly isBootRequest?: (request: ApiRequest, path: string) => boolean;
}

/**
 * Keeps a node that lags from misleading its guests: see docs/consistency.md.
 *
 * - No answer is older than a version that its request names. This never gives way.
 * - A boot, and the verdict that a client is unknown, pass a read barrier. If that fails, they give way: the guest gets
 *   the state of this node, marked as stale.
 */
export class GuestConsistency {
  readonly #parts: ConsistencyParts;

  constructor(parts: ConsistencyParts) {
    this.#parts = parts;
  }

  /**
   * Whether the request is for a boot file. Each of these needs a barrier, because a node can't tell where a boot
   * begins. `BootBarriers` has the exceptions. This is in the path of every read.
   */
  isBoot(response: PendingResponse): boolean {
    const { request, path, query } = response;
    if (path === null || !this.#parts.isBootRequest?.(request, path)) return false;
    return lacksBarrier(response) && (query === null || !isLinearizable(query));
  }

  /** Like `isBoot`, but leaves out long polls, which pass their barrier only when they end. */
  isBootAtAdmission(response: PendingResponse): boolean {
    return this.isBoot(response) && !isLongPoll(response);
  }

  /**
   * Whether a request that is no boot must pass a barrier before it is admitted. Most unknown clients pass it only
   * after a 404, because looking up the caller would slow down every cached read.
   */
  needsBarrierAtAdmission(response: PendingResponse, caller: Caller): boolean {
    if (caller.refusal !== undefined && caller.refusal.reason !== 'notFound') return false;
    if (caller.client === null) return lacksBarrier(response) && !isLongPoll(response);
    if (caller.refusal !== undefined) return lacksBarrier(response);
    const { method } = response.request;
    // A session token is bound to the owner of the address, so one from before a handover would be refused.
    if (method === 'PUT') return lacksBarrier(response);
    return method === 'POST' && this.isUnknown(response, caller.client);
  }

  /** Whether the client's address has no owner on this node, and no barrier has confirmed that. */
  isUnknown(response: PendingResponse, client: string | null): boolean {
    return lacksBarrier(response) && (client === null || this.#parts.owners.get(client) === null);
  }

  /** Passes a barrier, or gives way. Returns a problem if the request refuses a stale answer. */
  async passBarrier(response: PendingResponse): Promise<Problem | null> {
    response.barrier = (await this.#parts.barriers.pass()) ? 'passed' : 'failed';
    if (response.barrier === 'passed' || !refusesStale(response.request)) return null;
    return this.#parts.freshness.findProblem() ?? STALE;
  }

  /**
   * Waits until this node is as fresh as the request demands, and has each version that it names. Returns a problem, or
   * null on success. A version that the cluster itself lacks is no problem, unless it is a `min_version`: its client
   * comes from another cluster, and must get the current state.
   */
  async ensure(response: PendingResponse, atMostMs?: number): Promise<Problem | null> {
    const { feed, freshness, barriers, catchUp } = this.#parts;
    const { request, query } = response;
    const { newest } = readNamedVersions(request, query);
    const reach = async (): Promise<Problem | null> => {
      const problem = await freshness.ensure(request, query, 'local');
      if (problem !== null) return problem;
      response.followOwner();
      if (response.isLinearizable) response.barrier = 'passed';
      else if ((await catchUp.reaches(newest, request, atMostMs)) === 'stopped') return STOPPING;
      return null;
    };
    if (newest <= feed.version) return await reach();
    // The barrier runs beside the wait, so that their time limits don't add up.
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

const STOPPING = unavailable('this node is stopping');

/** Proxies use the favicon for their health checks, so it never waits. */
function lacksBarrier({ barrier, query, path }: PendingResponse): boolean {
  return barrier === null && path !== FAVICON && query?.get('consistency') !== 'local';
}

/** A long poll must begin at once. During a barrier it could miss a change, or pass to the next owner of its address. */
function isLongPoll({ request, query }: PendingResponse): boolean {
  return query !== null && isWait(query) && !prefersEvents(request.header('accept'));
}
