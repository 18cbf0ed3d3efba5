import { canonicalClient } from '../../http/client-name.ts';
import { quote } from '../../render/quote.ts';
import { LOOK_LEAVES, type Steps } from '../../steps.ts';
import type { Gathering, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { MAX_SURVEYED_CLIENTS } from '../peer-queries/peer-query.ts';
import { awaited, PROFILE_LEAVES, type Scan, type Work } from '../scan/scans.ts';
import type { Sides } from './access-state.ts';
import type { Reached } from './reached.ts';
import { findNewRefusal, mayRefuseClient, mayRefuseManner, mayRefuseRange } from './refusals.ts';

/** A node keeps the requests of an address in a range for as long. */
const LATELY_HOURS = 24;
const MAX_REASONS = 5;

/** Counts the guests that asked lately, at any member, and that a write would refuse. A guest is a host, or an address without one. */
export class RefusedGuests {
  readonly #scan: Scan;
  readonly #sides: Sides;
  readonly #gathering: Gathering;
  readonly #since = Date.now() - LATELY_HOURS * 3_600_000;
  readonly #guests = new Set<string>();
  /** Each guest counts for one reason. */
  readonly #reasons = new Map<string, { count: number; readonly example: string }>();
  /** Why requests may be missing. */
  readonly #gaps = new Set<string>();

  constructor(scan: Scan, sides: Sides, gathering: Gathering) {
    this.#scan = scan;
    this.#sides = sides;
    this.#gathering = gathering;
  }

  get count(): number {
    return this.#guests.size;
  }

  get isExact(): boolean {
    return this.#gaps.size === 0;
  }

  /** Asks no member if the write can refuse nobody. */
  *find(reached: Reached): Work<void> {
    const clients = yield* this.#clientsAtRisk(reached);
    for (let at = 0; at < clients.length; at += MAX_SURVEYED_CLIENTS) {
      const asked = clients.slice(at, at + MAX_SURVEYED_CLIENTS);
      const seen = yield* awaited(this.#gathering.ofClients(asked));
      for (const client of asked) yield* this.#judge(client, seen.get(client));
    }
    const ranges = new Set<string>();
    for (const range of reached.ranges) {
      if (mayRefuseRange(this.#sides, range)) ranges.add(range);
      if (this.#scan.meter.isFullWith(4 * PROFILE_LEAVES, 0)) yield;
    }
    if (ranges.size > 0) yield* this.#judgeRanges(ranges);
    if (clients.length + ranges.size > 0) this.#noteLosses(ranges);
  }

  warnings(): string[] {
    const reasons = [...this.#reasons].sort(([, a], [, b]) => b.count - a.count);
    const others = reasons.slice(MAX_REASONS).reduce((sum, [, { count }]) => sum + count, 0);
    const gaps = [...this.#gaps].slice(0, MAX_REASONS).join('; ');
    return [
      ...reasons
        .slice(0, MAX_REASONS)
        .map(([reason, { count, example }]) => `${refused(count)}: ${reason} (for example ${example})`),
      ...(others > 0 ? [`${refused(others)} for other reasons`] : []),
      ...(this.isExact
        ? []
        : [`the number of guests that would be refused (${numberText(this.count)}) may be too low: ${gaps}`]),
    ];
  }

  *#clientsAtRisk({ hosts, addresses }: Reached): Steps<string[]> {
    const { meter } = this.#scan;
    const { before, after } = this.#sides;
    const clients = new Set([...after.changedClients.keys(), ...addresses]);
    for (const host of hosts) {
      for (const client of before.host(host)?.addresses ?? []) clients.add(client);
      if (meter.isFullWith(2 * LOOK_LEAVES, 0)) yield;
    }
    const atRisk: string[] = [];
    for (const client of clients) {
      if (mayRefuseClient(this.#sides, client)) atRisk.push(client);
      if (meter.isFullWith(PROFILE_LEAVES, 0)) yield;
    }
    return atRisk;
  }

  /** The addresses in a range are known only by their requests. */
  *#judgeRanges(ranges: ReadonlySet<string>): Work<void> {
    const { before, after } = this.#sides;
    for (const [client, known] of yield* awaited(this.#gathering.ofUnregistered())) {
      // An invited learner may send any name.
      const isClient = canonicalClient(client) === client;
      if (isClient && [before, after].some((side) => ranges.has(side.sourceOf(client)?.range ?? '')))
        yield* this.#judge(client, known);
      if (this.#scan.meter.isFullWith(4 * PROFILE_LEAVES, 0)) yield;
    }
  }

  *#judge(client: string, known: SeenClient | undefined): Steps<void> {
    if (known === undefined) return;
    const { view, meter } = this.#scan;
    if (meter.isFullWith(2 * LOOK_LEAVES, 0)) yield;
    const { host = null, since = 0 } = view.registry().binding(client) ?? {};
    const guest = host ?? client;
    if (this.#guests.has(guest)) return;
    for (const request of this.#admitted(known, since)) {
      if (meter.isFullWith(4 * PROFILE_LEAVES, 0)) yield;
      const reason = findNewRefusal(this.#sides, request);
      if (reason !== null) return this.#add(guest, reason, request);
      if (request.manner === null && mayRefuseManner(this.#sides, { client, host }))
        this.#gaps.add(`node ${request.node} runs a release that does not record tokens and proxies`);
    }
    const lost = known.forgotten.find(({ time, isOnlyBoot }) => time >= this.#since && !isOnlyBoot);
    if (lost !== undefined) this.#gaps.add(`a guest has asked for more paths than node ${lost.node} keeps`);
  }

  /** The latest request for each path, if it was admitted. A guest that has begun to send tokens has older requests at other nodes. */
  #admitted({ requests }: SeenClient, boundAt: number): SeenRequest[] {
    const isLate = ({ open, time }: SeenRequest) => open > 0 || time >= this.#since;
    const isOwn = ({ open, version, wasRegistered }: SeenRequest) =>
      open > 0 || version >= boundAt || !wasRegistered;
    const latest = new Map<string, SeenRequest>();
    for (const request of requests.filter((one) => isLate(one) && isOwn(one)).sort((a, b) => a.time - b.time))
      if (!latest.get(request.method + request.path)?.open)
        latest.set(request.method + request.path, request);
    return [...latest.values()].filter(({ open, status }) => open > 0 || status < 400 || status === 404);
  }

  #add(guest: string, reason: string, { method, path }: SeenRequest): void {
    this.#guests.add(guest);
    const group = this.#reasons.get(reason) ?? {
      count: 0,
      example: `${guest}, ${quote(`${method} ${path}`)}`,
    };
    group.count += 1;
    this.#reasons.set(reason, group);
  }

  #noteLosses(ranges: ReadonlySet<string>): void {
    for (const { id, silence, loss } of this.#gathering.nodes) {
      if (silence !== null) this.#gaps.add(`node ${id} has not answered`);
      else if (loss === null || loss.time < this.#since) continue;
      else if (loss.cause === 'removal') this.#gaps.add('a node was removed from the cluster');
      else
        this.#gaps.add(
          `node ${id} ${loss.cause === 'restart' ? 'has restarted' : 'has no room for more addresses'}`,
        );
    }
    for (const range of ranges) {
      const full = this.#gathering.findOverflow(range, this.#since);
      if (full !== undefined) this.#gaps.add(`node ${full.id} has no room for more addresses`);
    }
  }
}

function refused(count: number): string {
  return `${numberText(count)} ${count === 1 ? 'guest' : 'guests'} that asked in the last ${LATELY_HOURS} hours would be refused`;
}

/** `toLocaleString` would load the tables of ICU into the HTTP thread. */
function numberText(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ',');
}
