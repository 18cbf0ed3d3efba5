import { isBootRequest } from '../../features/boot-files/requests/unregistered-guests.ts';
import type { Caller } from '../../features/callers/callers.ts';
import { prefersEvents } from '../http/negotiate.ts';
import { notReached, type Problem, unavailable } from '../http/problem.ts';
import { isLinearizable, isWait } from '../http/query-options.ts';
import { type Freshness, refusesStale, STALE } from '../read/freshness.ts';
import type { SharedBarriers } from '../read/shared-barriers.ts';
import { FAVICON } from '../view/mapping.ts';
import type { Owners } from '../view/owners.ts';
import type { CatchUp } from '../wait/catch-up.ts';
import type { ChangeFeed } from '../wait/change-feed.ts';
import { readNamedVersions } from './named-versions.ts';
import type { Reply } from './pending-response.ts';

interface ConsistencyParts {
  readonly feed: ChangeFeed;
  readonly freshness: Freshness;
  readonly barriers: SharedBarriers;
  readonly catchUp: CatchUp;
  readonly owners: Owners;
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
  isBoot(reply: Reply): boolean {
    const { request, path, query } = reply;
    if (path === null || !isBootRequest(request, path)) return false;
    return lacksBarrier(reply) && (query === null || !isLinearizable(query));
  }

  /** Like `isBoot`, but leaves out long polls, which pass their barrier only when they end. */
  isBootAtAdmission(reply: Reply): boolean {
    return this.isBoot(reply) && !isLongPoll(reply);
  }

  /**
   * Whether a request that is no boot must pass a barrier before it is admitted. Most unknown clients pass it only
   * after a 404, because looking up the caller would slow down every cached read.
   */
  needsBarrierAtAdmission(reply: Reply, caller: Caller): boolean {
    if (caller.refusal !== undefined && caller.refusal.reason !== 'notFound') return false;
    if (caller.client === null) return lacksBarrier(reply) && !isLongPoll(reply);
    if (caller.refusal !== undefined) return lacksBarrier(reply);
    const { method } = reply.request;
    // A session token is bound to the owner of the address, so one from before a handover would be refused.
    if (method === 'PUT') return lacksBarrier(reply);
    return method === 'POST' && this.isUnknown(reply, caller.client);
  }

  /** Whether the client's address has no owner on this node, and no barrier has confirmed that. */
  isUnknown(reply: Reply, client: string | null): boolean {
    return lacksBarrier(reply) && (client === null || this.#parts.owners.get(client) === null);
  }

  /** Passes a barrier, or gives way. Returns a problem if the request refuses a stale answer. */
  async passBarrier(reply: Reply): Promise<Problem | null> {
    reply.barrier = (await this.#parts.barriers.pass()) ? 'passed' : 'failed';
    if (reply.barrier === 'passed' || !refusesStale(reply.request)) return null;
    return this.#parts.freshness.findProblem() ?? STALE;
  }

  /**
   * Waits until this node is as fresh as the request demands, and has each version that it names. Returns a problem, or
   * null on success. A version that the cluster itself lacks is no problem, unless it is a `min_version`: its client
   * comes from another cluster, and must get the current state.
   */
  async ensure(reply: Reply, atMostMs?: number): Promise<Problem | null> {
    const { feed, freshness, barriers, catchUp } = this.#parts;
    const { request, query } = reply;
    const { newest } = readNamedVersions(request, query);
    const reach = async (): Promise<Problem | null> => {
      const problem = await freshness.ensure(request, query, 'local');
      if (problem !== null) return problem;
      reply.followOwner();
      if (reply.isLinearizable) reply.barrier = 'passed';
      else if ((await catchUp.reaches(newest, request, atMostMs)) === 'stopped') return STOPPING;
      return null;
    };
    if (newest <= feed.version) return await reach();
    // The barrier runs beside the wait, so that their time limits don't add up.
    const proof = barriers.pass().then((hasPassed) => {
      if (hasPassed) reply.barrier = 'passed';
    });
    const reached = reach();
    // A barrier that throws, as on a damaged state, fails the request.
    const problem = await Promise.race([reached, proof.then(() => reached)]);
    if (newest > feed.version) await proof;
    if (problem !== null || newest <= feed.version || reply.barrier === 'passed') return problem;
    return notReached(newest);
  }
}

const STOPPING = unavailable('this node is stopping');

/** Proxies use the favicon for their health checks, so it never waits. */
function lacksBarrier({ barrier, query, path }: Reply): boolean {
  return barrier === null && path !== FAVICON && query?.get('consistency') !== 'local';
}

/** A long poll must begin at once. During a barrier it could miss a change, or pass to the next owner of its address. */
function isLongPoll({ request, query }: Reply): boolean {
  return query !== null && isWait(query) && !prefersEvents(request.header('accept'));
}
