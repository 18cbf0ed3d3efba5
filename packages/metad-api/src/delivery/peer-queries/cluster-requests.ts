import type { SilentNode } from '../../client/delivery.ts';
import type { Claims, Manner, RequestKind } from '../request-log/client-record.ts';
import type { Untracked } from '../request-log/former-records.ts';
import { ANY_GROUP } from '../request-log/request-log.ts';
import { MALFORMED_ANSWER, type Members, memberIds, type PagedQuery, queryPages } from './paging.ts';
import { MAX_SURVEYED_CLIENTS, type RequestQuery } from './peer-query.ts';
import { readAnswer, type SurveyAnswer, type SurveyedClaims } from './request-query.ts';

/** The latest request of one client for one path, at one node. See `PathEntry`. */
export interface SeenRequest {
  readonly node: number;
  readonly client: string;
  readonly method: string;
  readonly path: string;
  readonly kind: RequestKind;
  readonly status: number;
  readonly version: number;
  readonly sentVersion: number;
  readonly reason: string | null;
  /** In ms since 1970, by the clock of the node that gathers. */
  readonly time: number;
  /** The true time may be earlier by this much, which is how long the survey took. */
  readonly doubtMs: number;
  readonly count: number;
  readonly open: number;
  readonly wasRegistered: boolean;
  /** See `ClientRecord`. */
  readonly since: number;
  /** This and the next two are null if the node runs release 0.4.0. */
  readonly manner: Manner | null;
  readonly sameSince: number | null;
  readonly earlierVersions: readonly number[] | null;
  /** Null without a claim, and from such a node. Their time is like `time`. */
  readonly claims: Claims | null;
}

/** What all nodes know of one client. */
export interface SeenClient {
  readonly requests: SeenRequest[];
  /** See `Forgotten`. */
  readonly forgotten: { node: number; version: number; time: number; isOnlyBoot: boolean }[];
}

/** What one member has said about itself. Times are like those of `SeenRequest`. */
export interface SurveyedNode {
  readonly id: number;
  /** Why it has not answered; null if it has. */
  silence: string | null;
  /** A silent node has had no link with this one since this time. Null if it has one, or if that is not known. */
  awaySince: number | null;
  untracked: Untracked | null;
  version: number;
  loss: { readonly cause: string; readonly version: number; readonly time: number } | null;
  overflows: ReadonlyMap<string, number>;
}

/** Bounds what a lying learner can make this node hold: about 100 MiB of text. A log with ordinary paths has fewer pages. */
const MAX_PAGES = 400;

const NOT_ASKED: Omit<SurveyedNode, 'id'> = {
  silence: null,
  awaySince: null,
  untracked: null,
  version: 0,
  loss: null,
  overflows: new Map(),
};
const NEVER_TRACKED: Untracked = { after: 0, version: Number.MAX_SAFE_INTEGER };

/** Asks all members about their request logs, for one request of an operator. A member that fails is not asked again. */
export class Gathering {
  readonly nodes: readonly SurveyedNode[];
  /** Whether a node had more of the latest requests than it has sent. */
  hasMore = false;
  readonly #members: Members;

  constructor(members: Members) {
    this.#members = members;
    this.nodes = memberIds(members).map((id) => ({ id, ...NOT_ASKED }));
  }

  /**
   * A client without requests is missing from the result. The reads from addresses that `machines` have lost are under the names
   * of those: see `FormerRecord`.
   */
  async ofClients(
    clients: readonly string[],
    machines: readonly string[] = [],
  ): Promise<Map<string, SeenClient>> {
    const seen = new Map<string, SeenClient>();
    const [count, size] = [Math.ceil(clients.length / MAX_SURVEYED_CLIENTS), MAX_SURVEYED_CLIENTS];
    // The machines go with the last clients, and after them.
    const first = Math.max(0, count - 1);
    for (let page = 0; page <= first || (page - first) * size < machines.length; page += 1) {
      const partOf = (names: readonly string[], at: number) =>
        at < 0 ? [] : names.slice(at * size, (at + 1) * size);
      const parts = { clients: partOf(clients, page), machines: partOf(machines, page - first) };
      await this.#askAll({ kind: 'clients', ...parts, from: 0 }, seen);
    }
    return seen;
  }

  /** Each node lists its own addresses. Asking for them by name would tell a learner what other nodes have seen. */
  ofUnregistered(): Promise<Map<string, SeenClient>> {
    return this.#askAll({ kind: 'unregistered', from: 0 }, new Map());
  }

  latest(options: { readonly limit: number; readonly ofNobody: boolean }): Promise<Map<string, SeenClient>> {
    return this.#askAll({ kind: 'latest', ...options }, new Map());
  }

  /** The members that have not answered, as the manage API lists them. */
  unresponsiveNodes(): SilentNode[] {
    return this.nodes.flatMap(({ id, silence, awaySince }) => {
      const away = awaySince === null ? {} : { awaySince: new Date(awaySince).toISOString() };
      return silence === null ? [] : { node: id, reason: silence, ...away };
    });
  }

  /** A node at which an address of this range found no room, at `since` or later. */
  findOverflow(range: string, since: number): SurveyedNode | undefined {
    return this.nodes.find(({ overflows }) =>
      [range, ANY_GROUP].some((group) => (overflows.get(group) ?? -1) >= since),
    );
  }

  /** Puts a query to all members that have not failed yet, and adds their records to `seen`. */
  async #askAll(query: RequestQuery, seen: Map<string, SeenClient>): Promise<Map<string, SeenClient>> {
    const answering = this.nodes.filter(({ silence }) => silence === null);
    await Promise.all(
      answering.map(async (node) => {
        const failure = await queryPages(this.#members, node.id, this.#pagesOf(query, node, seen));
        node.silence = failure?.reason ?? null;
        if (failure?.awayMs !== undefined) node.awaySince = Date.now() - failure.awayMs;
      }),
    );
    return seen;
  }

  #pagesOf(query: RequestQuery, node: SurveyedNode, seen: Map<string, SeenClient>): PagedQuery {
    return {
      maxPages: MAX_PAGES,
      now: () => Date.now(),
      queryAt: (from) => ({ ...query, ...(query.kind !== 'latest' && { from }), detailed: true }),
      takePage: (text, askedAt) => {
        const answer = readAnswer(text);
        if (answer === null) return MALFORMED_ANSWER;
        take(answer, node, { seen, askedAt });
        if (query.kind !== 'latest') return { next: answer.next };
        // The latest requests are a single page.
        this.hasMore ||= answer.next !== null;
        return { next: null };
      },
    };
  }
}

function take(
  answer: SurveyAnswer,
  from: SurveyedNode,
  { seen, askedAt }: { readonly seen: Map<string, SeenClient>; readonly askedAt: number },
): void {
  const [now, node, { loss, untracked = NEVER_TRACKED }] = [Date.now(), from.id, answer];
  from.untracked = untracked;
  const timeOf = (ageMs: number): number => Math.max(0, now - ageMs);
  from.version = answer.version;
  from.loss = loss && { cause: loss.cause, version: loss.version, time: timeOf(loss.ageMs) };
  from.overflows = new Map(answer.overflows.map(({ group, ageMs }) => [group, timeOf(ageMs)]));
  for (const { client, machine = client, since = 0, requests, forgotten } of answer.records) {
    const known = seen.get(machine) ?? { requests: [], forgotten: [] };
    seen.set(machine, known);
    if (forgotten !== undefined) known.forgotten.push({ ...forgotten, node, time: timeOf(forgotten.ageMs) });
    for (const request of requests) {
      const [method, path, kind, status, version, sentVersion, reason, ageMs, count, open, wasRegistered] =
        request;
      const details = request[11];
      known.requests.push({
        node,
        client,
        method,
        path,
        kind,
        status,
        version,
        sentVersion,
        reason,
        time: timeOf(ageMs),
        doubtMs: now - askedAt,
        count,
        open,
        wasRegistered,
        since,
        manner: details ? { hasToken: details[0], proxy: details[1] } : null,
        sameSince: details?.[2] ?? null,
        earlierVersions: details?.[3] ?? null,
        claims: details?.[4] ? claimsOf(details[4], timeOf) : null,
      });
    }
  }
}

function claimsOf(claims: SurveyedClaims, timeOf: (ageMs: number) => number): Claims {
  const [version, step, ageMs, sentVersion, sameSince, earlierVersions] = claims;
  const latest = step === null ? { applied: version } : { failed: version, step };
  return { latest, time: timeOf(ageMs), sentVersion, sameSince, earlierVersions };
}
