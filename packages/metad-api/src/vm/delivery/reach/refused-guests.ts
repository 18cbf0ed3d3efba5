import { canonicalClient } from '../../../core/http/client-name.ts';
import { quote } from '../../../core/render/quote.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { MAX_CLIENTS_PER_QUERY } from '../../peer-queries/peer-query.ts';
import type { ClusterRequests, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { awaited, ENTITLEMENT_LOAD_COST, type Scan, type Work } from '../scan/scans.ts';
import type { BeforeAndAfter } from './access-state.ts';
import type { ReachedClients } from './reached-clients.ts';
import { findNewRefusal, mayRefuseClient, mayRefuseRange } from './refusals.ts';

/**
 * Only requests from the last so many hours are considered. A node keeps the requests of an address in a range no longer than
 * that.
 */
const RECENT_HOURS = 24;
const MAX_REASONS = 5;

/**
 * Counts the guests that sent a request to any member in the last `RECENT_HOURS`, and that a previewed write would refuse.
 * A host counts as one guest, whatever its addresses, and so does each address without a host.
 */
export class RefusedGuests {
  readonly #scan: Scan;
  readonly #states: BeforeAndAfter;
  readonly #clusterRequests: ClusterRequests;
  /** Requests before this time, in ms since 1970, are ignored. */
  readonly #cutoffTime = Date.now() - RECENT_HOURS * 3_600_000;
  readonly #guests = new Set<string>();
  /** The number of refused guests by reason. Each guest counts for only one reason. */
  readonly #reasons = new Map<string, { count: number; readonly example: string }>();
  /** Why requests may be missing. */
  readonly #gaps = new Set<string>();

  constructor(scan: Scan, states: BeforeAndAfter, clusterRequests: ClusterRequests) {
    this.#scan = scan;
    this.#states = states;
    this.#clusterRequests = clusterRequests;
  }

  get count(): number {
    return this.#guests.size;
  }

  /** False if requests may be missing from the logs, so that `count` may be too low. */
  get isCountExact(): boolean {
    return this.#gaps.size === 0;
  }

  /** Finds the refused guests among the clients that the write reaches. Queries no member if the write can refuse nobody. */
  *find(reached: ReachedClients): Work<void> {
    const clients = yield* this.#clientsAtRisk(reached);
    for (let at = 0; at < clients.length; at += MAX_CLIENTS_PER_QUERY) {
      const asked = clients.slice(at, at + MAX_CLIENTS_PER_QUERY);
      const seen = yield* awaited(this.#clusterRequests.ofClients(asked));
      for (const client of asked) yield* this.#checkClient(client, seen.get(client));
    }
    const ranges = new Set<string>();
    for (const range of reached.ranges) {
      if (mayRefuseRange(this.#states, range)) ranges.add(range);
      if (this.#scan.meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
    }
    if (ranges.size > 0) yield* this.#checkRanges(ranges);
    if (clients.length + ranges.size > 0) this.#noteLosses(ranges);
  }

  /** Returns the warnings for the preview: the commonest reasons, and why the count may be too low. */
  warnings(): string[] {
    const reasons = [...this.#reasons].sort(([, a], [, b]) => b.count - a.count);
    const others = reasons.slice(MAX_REASONS).reduce((sum, [, { count }]) => sum + count, 0);
    const gaps = [...this.#gaps].slice(0, MAX_REASONS).join('; ');
    return [
      ...reasons
        .slice(0, MAX_REASONS)
        .map(([reason, { count, example }]) => `${refused(count)}: ${reason} (for example ${example})`),
      ...(others > 0 ? [`${refused(others)} for other reasons`] : []),
      ...(this.isCountExact
        ? []
        : [`the number of guests that would be refused (${numberText(this.count)}) may be too low: ${gaps}`]),
    ];
  }

  /** Returns the addresses for which the write may refuse some request. */
  *#clientsAtRisk({ hosts, addresses }: ReachedClients): Steps<string[]> {
    const { meter } = this.#scan;
    const { before, after } = this.#states;
    const clients = new Set([...after.changedClients.keys(), ...addresses]);
    for (const host of hosts) {
      for (const client of before.host(host)?.addresses ?? []) clients.add(client);
      if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    }
    const atRisk: string[] = [];
    for (const client of clients) {
      if (mayRefuseClient(this.#states, client)) atRisk.push(client);
      if (meter.shouldYieldAfter(ENTITLEMENT_LOAD_COST)) yield;
    }
    return atRisk;
  }

  /**
   * Checks the guests of these ranges. The state does not list the addresses in a range, so they are taken from the
   * request logs.
   */
  *#checkRanges(ranges: ReadonlySet<string>): Work<void> {
    const { before, after } = this.#states;
    for (const [client, known] of yield* awaited(this.#clusterRequests.ofUnregistered())) {
      // The client's address may come from an invited learner, so it can be any text.
      const isValidName = canonicalClient(client) === client;
      if (
        isValidName &&
        [before, after].some((state) => ranges.has(state.grantSourceOf(client)?.range ?? ''))
      )
        yield* this.#checkClient(client, known);
      if (this.#scan.meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
    }
  }

  /** Counts a client's guest if the write would refuse one of its recent requests. */
  *#checkClient(client: string, known: SeenClient | undefined): Steps<void> {
    if (known === undefined) return;
    const { view, meter } = this.#scan;
    if (meter.shouldYieldAfter(2 * QUERY_COST)) yield;
    const { host = null, since: boundAt = 0 } = view.registry().binding(client) ?? {};
    const guest = host ?? client;
    if (this.#guests.has(guest)) return;
    for (const request of this.#latestAdmitted(known, boundAt)) {
      if (meter.shouldYieldAfter(4 * ENTITLEMENT_LOAD_COST)) yield;
      const reason = findNewRefusal(this.#states, request);
      if (reason !== null) return this.#add(guest, reason, request);
    }
    // A node keeps only a few paths for each client. Dropped boot paths are not a gap: every boot requests more than that.
    const lost = known.forgotten.find(({ time, isOnlyBoot }) => time >= this.#cutoffTime && !isOnlyBoot);
    if (lost !== undefined)
      this.#gaps.add(`a guest has requested more paths than the request log of node ${lost.node} keeps`);
  }

  /**
   * Returns the latest request for each path, if it was admitted. Older ones are ignored: a guest that has begun to
   * send session tokens may still have requests without a token in the logs of other nodes. Nor do the requests of an
   * earlier owner of the address, from before the version `boundAt`. `open` is the number of long polls and streams that
   * are still open for the path; such a request is always included.
   */
  #latestAdmitted({ requests }: SeenClient, boundAt: number): SeenRequest[] {
    const isRecent = ({ open, time }: SeenRequest) => open > 0 || time >= this.#cutoffTime;
    const isOfPresentOwner = ({ open, version, wasRegistered }: SeenRequest) =>
      open > 0 || version >= boundAt || !wasRegistered;
    const latest = new Map<string, SeenRequest>();
    for (const request of requests
      .filter((one) => isRecent(one) && isOfPresentOwner(one))
      .sort((a, b) => a.time - b.time))
      if (!latest.get(request.method + request.path)?.open)
        latest.set(request.method + request.path, request);
    return [...latest.values()].filter(({ open, status }) => open > 0 || status < 400 || status === 404);
  }

  #add(guest: string, reason: string, { method, path }: SeenRequest): void {
    this.#guests.add(guest);
    const group = this.#reasons.getOrInsertComputed(reason, () => ({
      count: 0,
      example: `${guest}, ${quote(`${method} ${path}`)}`,
    }));
    group.count += 1;
  }

  /** Notes each member whose log may be missing recent requests. */
  #noteLosses(ranges: ReadonlySet<string>): void {
    for (const loss of this.#clusterRequests.findLosses(0, this.#cutoffTime)) this.#gaps.add(loss);
    for (const range of ranges) {
      const overflowedNode = this.#clusterRequests.findOverflow(range, this.#cutoffTime);
      if (overflowedNode !== undefined)
        this.#gaps.add(`the request log of node ${overflowedNode.id} has reached its address limit`);
    }
  }
}

function refused(count: number): string {
  return `${numberText(count)} ${count === 1 ? 'guest' : 'guests'} seen in the last ${RECENT_HOURS} hours would be refused`;
}

/** `toLocaleString` would load the tables of ICU into the HTTP thread. */
function numberText(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ',');
}
