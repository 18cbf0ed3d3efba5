import type { UnresponsiveNode } from '../../../client/vm/delivery.ts';
import { describeRefusal, isKnownRefusal, type NotEnrolled } from '../../../client/vm/not-enrolled.ts';
import {
  MALFORMED_ANSWER,
  type Members,
  memberIds,
  type PagedQuery,
  queryPages,
} from '../../peer-queries/paging.ts';
import { MAX_CLIENTS_PER_QUERY, type RequestQuery } from '../../peer-queries/peer-query.ts';
import type { Claims, NicPlace, RequestKind, TokenAndProxy } from '../../request-log/client-record.ts';
import type { Untracked } from '../../request-log/former-records.ts';
import { ANY_GROUP } from '../../request-log/request-log.ts';
import { type RequestPage, readRequestPage, type WireClaims } from './request-page.ts';

/** The latest request of one client for one path, at one node. See `PathEntry`. */
export interface SeenRequest {
  readonly node: number;
  readonly client: string;
  readonly method: string;
  readonly path: string;
  readonly kind: RequestKind;
  /** The HTTP status; 0 before the first response. */
  readonly status: number;
  /** The version of the node at the last response, whatever its status. */
  readonly version: number;
  /** The client has been sent every change at this path up to this version. 0: unknown. */
  readonly sentVersion: number;
  readonly reason: string | null;
  readonly notEnrolled?: NotEnrolled | undefined;
  /** Whether the guest was told to wait for its registration. */
  readonly isHeld: boolean;
  /** In ms since 1970, by the clock of the node that sent the peer query. */
  readonly time: number;
  /** The true time may be earlier by this much, which is how long the peer query took. */
  readonly uncertaintyMs: number;
  /** When the node's response to the peer query arrived. */
  readonly queriedAt: number;
  readonly count: number;
  /** The number of open long polls and streams. */
  readonly open: number;
  /** Whether the address had a host, a mapping or rules at the time of the request. */
  readonly wasRegistered: boolean;
  /** The version at which a registered host last lost the address. Older requests are those of that host. */
  readonly since: number;
  readonly tokenAndProxy: TokenAndProxy;
  /** The response was the same from this version up to `sentVersion`. */
  readonly sameSince: number;
  /** The first version of each of the last few different responses before that, oldest first. */
  readonly earlierVersions: readonly number[];
  /**
   * The versions that the guest says it has applied, or has failed to. Null if it has said nothing. The time in it is
   * measured like `time`.
   */
  readonly claims: Claims | null;
  /** Whether a long poll or a stream is open that has made a claim. */
  readonly waitsWithClaim: boolean;
  /** Only for a NIC: where it has made the request. */
  readonly place?: NicPlace | undefined;
}

/** What all nodes know of one client. */
export interface SeenClient {
  readonly requests: SeenRequest[];
  /** One item for each node that has dropped reads of this client: see `Forgotten`. */
  readonly forgotten: { node: number; version: number; time: number; isOnlyBoot: boolean }[];
}

/** What one member has said about its request log as a whole. Times are measured like `SeenRequest.time`. */
export interface QueriedNode {
  readonly id: number;
  /** Why the member has not responded; null if it has. */
  failureReason: string | null;
  /**
   * Since when an unresponsive member has had no link with this node. Null if it has a link, or if the time is not
   * known.
   */
  awaySince: number | null;
  /** If a host lost an address within this span of versions, the member may have dropped its reads from there. */
  untracked: Untracked | null;
  /** The version of the member's state. */
  version: number;
  /** The last event by which the member's log has lost requests: see `Loss`. */
  loss: { readonly cause: string; readonly version: number; readonly time: number } | null;
  /** By range: when the member's quota last turned away an address. See `RequestLog.overflows`. */
  overflows: ReadonlyMap<string, number>;
}

/**
 * Bounds what an invited learner can make this node hold: about 100 MiB of text. A log with ordinary paths has fewer
 * pages.
 */
const MAX_PAGES = 400;

const NOT_ASKED: Omit<QueriedNode, 'id'> = {
  failureReason: null,
  awaySince: null,
  untracked: null,
  version: 0,
  loss: null,
  overflows: new Map(),
};

/**
 * Collects requests from the logs of all members by peer queries, for one request of an operator. A member that fails
 * to respond is not queried again. Afterwards, `nodes` tells which requests may be missing.
 */
export class ClusterRequests {
  readonly nodes: readonly QueriedNode[];
  /** Whether some member had more requests for `latest` than it has sent. */
  hasMore = false;
  readonly #members: Members;

  constructor(members: Members) {
    this.#members = members;
    this.nodes = memberIds(members).map((id) => ({ id, ...NOT_ASKED }));
  }

  /**
   * Returns the requests of these clients, by address. A client without requests is missing from the result. The reads
   * that `machines` made from addresses that they have lost are listed under the machine: see `FormerRecord`.
   */
  async ofClients(
    clients: readonly string[],
    machines: readonly string[] = [],
  ): Promise<Map<string, SeenClient>> {
    const seen = new Map<string, SeenClient>();
    const [count, size] = [Math.ceil(clients.length / MAX_CLIENTS_PER_QUERY), MAX_CLIENTS_PER_QUERY];
    // The first machines share a query with the last clients, and further queries have the rest. So all clients are
    // queried first. If a machine loses an address meanwhile, its reads are still found, under the machine.
    const firstMachinePage = Math.max(0, count - 1);
    for (
      let page = 0;
      page <= firstMachinePage || (page - firstMachinePage) * size < machines.length;
      page += 1
    ) {
      const partOf = (names: readonly string[], at: number) =>
        at < 0 ? [] : names.slice(at * size, (at + 1) * size);
      const parts = { clients: partOf(clients, page), machines: partOf(machines, page - firstMachinePage) };
      await this.#askAll({ kind: 'clients', ...parts, from: 0 }, seen);
    }
    return seen;
  }

  /**
   * Returns the requests of all addresses without a host, a mapping or rules. Each member lists its own addresses:
   * querying them by name would tell a learner what other nodes have seen.
   */
  ofUnregistered(): Promise<Map<string, SeenClient>> {
    return this.#askAll({ kind: 'unregistered', from: 0 }, new Map());
  }

  /**
   * Returns the newest requests of each member. With `ofNobody`: only the last request of each unknown client, and of
   * each guest of a range that was told to wait for its registration.
   */
  latest(options: { readonly limit: number; readonly ofNobody: boolean }): Promise<Map<string, SeenClient>> {
    return this.#askAll({ kind: 'latest', ...options }, new Map());
  }

  /** The members that have not responded, as the manage API lists them. */
  unresponsiveNodes(): UnresponsiveNode[] {
    return this.nodes.flatMap(({ id, failureReason, awaySince }) => {
      const away = awaySince === null ? {} : { awaySince: new Date(awaySince).toISOString() };
      return failureReason === null ? [] : { node: id, reason: failureReason, ...away };
    });
  }

  /**
   * Returns the reasons why the logs may be missing requests, with the unresponsive members first. Ignores the losses from
   * before the version or before the time.
   */
  findLosses(version: number, time: number): string[] {
    const ofLosses = this.nodes.flatMap(({ id, failureReason, loss }) => {
      if (failureReason !== null || loss === null || loss.version < version || loss.time < time) return [];
      if (loss.cause === 'removal') return 'a node was removed or demoted, so its request log is missing';
      return loss.cause === 'restart'
        ? `node ${id} has restarted and lost its request log`
        : `the request log of node ${id} has reached its address limit`;
    });
    const unresponsive = this.nodes.filter(({ failureReason }) => failureReason !== null);
    return [...unresponsive.map(({ id }) => `node ${id} did not respond`), ...ofLosses];
  }

  /** Finds a member whose quota has turned away an address of this range, at the time `since` or later. */
  findOverflow(range: string, since: number): QueriedNode | undefined {
    return this.nodes.find(({ overflows }) =>
      [range, ANY_GROUP].some((group) => (overflows.get(group) ?? -1) >= since),
    );
  }

  /** Puts a query to all members that have not failed yet, and adds their records to `seen`. */
  async #askAll(query: RequestQuery, seen: Map<string, SeenClient>): Promise<Map<string, SeenClient>> {
    const answering = this.nodes.filter(({ failureReason }) => failureReason === null);
    await Promise.all(
      answering.map(async (node) => {
        const failure = await queryPages(this.#members, node.id, this.#pagesOf(query, node, seen));
        node.failureReason = failure?.reason ?? null;
        if (failure?.awayMs !== undefined) node.awaySince = Date.now() - failure.awayMs;
      }),
    );
    return seen;
  }

  #pagesOf(query: RequestQuery, node: QueriedNode, seen: Map<string, SeenClient>): PagedQuery {
    return {
      maxPages: MAX_PAGES,
      now: () => Date.now(),
      queryAt: (from) => ({ ...query, ...(query.kind !== 'latest' && { from }) }),
      takePage: (text, askedAt) => {
        const answer = readRequestPage(text);
        if (answer === null) return MALFORMED_ANSWER;
        addPage(answer, node, { seen, askedAt });
        if (query.kind !== 'latest') return { next: answer.next };
        // The latest requests are a single page.
        this.hasMore ||= answer.next !== null;
        return { next: null };
      },
    };
  }
}

/** Adds the records of one page to `seen`, and updates what is known about the member. Ages become times of this node. */
function addPage(
  answer: RequestPage,
  member: QueriedNode,
  { seen, askedAt }: { readonly seen: Map<string, SeenClient>; readonly askedAt: number },
): void {
  const [now, node, { loss, untracked }] = [Date.now(), member.id, answer];
  member.untracked = untracked;
  const timeOf = (ageMs: number): number => Math.max(0, now - ageMs);
  member.version = answer.version;
  member.loss = loss && { cause: loss.cause, version: loss.version, time: timeOf(loss.ageMs) };
  member.overflows = new Map(answer.overflows.map(({ group, ageMs }) => [group, timeOf(ageMs)]));
  for (const record of answer.records) {
    const { client, machine = client, since = 0, requests, forgotten } = record;
    const known = seen.getOrInsertComputed(machine, () => ({ requests: [], forgotten: [] }));
    if (forgotten !== undefined) known.forgotten.push({ ...forgotten, node, time: timeOf(forgotten.ageMs) });
    for (const [index, request] of requests.entries()) {
      const [method, path, kind, status, version, sentVersion, reason, ageMs, count, open, wasRegistered] =
        request;
      const [hasToken, proxy, sameSince, earlierVersions, wireClaims] = request[11];
      const first = record.firstFailures?.find(([at]) => at === index);
      const claims = wireClaims ? claimsOf(wireClaims, first, timeOf) : null;
      const notEnrolled = record.notEnrolled?.find(([at]) => at === index)?.[1];
      known.requests.push({
        node,
        client,
        method,
        path,
        kind,
        status,
        version,
        sentVersion,
        // The page may have cut the reason before its remedy.
        reason: isKnownRefusal(notEnrolled) ? describeRefusal(notEnrolled) : reason,
        notEnrolled,
        isHeld: record.held?.includes(index) ?? false,
        time: timeOf(ageMs),
        uncertaintyMs: now - askedAt,
        queriedAt: now,
        count,
        open,
        wasRegistered,
        since,
        tokenAndProxy: { hasToken, proxy },
        sameSince,
        earlierVersions,
        claims,
        waitsWithClaim: open > 0 && claims !== null && !record.openWithoutClaim?.includes(index),
        place: record.place,
      });
    }
  }
}

/** Without `first`, failures are treated as having begun with the last claim. */
function claimsOf(
  claims: WireClaims,
  first: readonly number[] | undefined,
  timeOf: (ageMs: number) => number,
): Claims {
  const [version, step, ageMs, sentVersion, sameSince, earlierVersions] = claims;
  const latest = step === null ? { applied: version } : { failed: version, step };
  const [, firstVersion = version, firstAgeMs = ageMs, appliedAgeMs = ageMs] = first ?? [];
  const firstFailure =
    step === null
      ? null
      : { version: firstVersion, time: timeOf(firstAgeMs), appliedAt: timeOf(appliedAgeMs) };
  return { latest, time: timeOf(ageMs), firstFailure, sentVersion, sameSince, earlierVersions };
}
