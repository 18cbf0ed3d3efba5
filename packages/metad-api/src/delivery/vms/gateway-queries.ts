import { z } from 'zod';
import type { SilentNode } from '../../client/delivery.ts';
import type { GatewayKey } from '../../credentials/gateway-keys.ts';
import type { Gateways } from '../../hosts/gateways.ts';
import type { Replica } from '../../replica.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import type { Clock } from '../../wait/deadlines.ts';
import { MALFORMED_ANSWER, type PageResult, queryPages } from '../peer-queries/paging.ts';
import { parseWithSchema } from '../peer-queries/parse-json.ts';
import { COUNT, type GatewayQuery, MAX_CONTESTED_NICS, NAME } from '../peer-queries/peer-query.ts';
import { DIGEST, listOf, MAX_REPORT_BYTES, readReport } from './gateway-report.ts';
import { PROBE_INTERVAL_MS, type Sender, type VmReports } from './vm-reports.ts';

/** An invited learner may send frames of 256 KiB. A character takes up to three bytes, and a row up to 60 KB. */
const PAGE_CHARACTERS = 60_000;
/** Enough for the largest report, and for 20,000 senders. */
const MAX_PAGES = 100;
/** After this time, the remaining reports of a member wait for the next round, so that its contacts stay fresh. */
const FETCH_TIME_MS = 2000;

/** Null: never. */
const AGE = COUNT.nullable();

/** One `Sender`. */
const ROW = z.object({
  key: NAME,
  address: z.string().regex(/^[\w.:%-]{0,64}$/),
  accepted: AGE,
  refused: AGE,
  shared: AGE,
  confirmed: AGE,
  digest: z.string().regex(DIGEST).nullable(),
  nics: listOf(z.object({ client: NAME, present: AGE, asked: AGE }), MAX_CONTESTED_NICS),
});
type Row = z.output<typeof ROW>;

const SENDER_PAGE = z.object({ rows: listOf(ROW, 1000), next: COUNT.nullable() });
/** A part of a report's JSON. It is empty if the member no longer has that report. */
const REPORT_PAGE = z.object({ text: z.string().max(PAGE_CHARACTERS), next: COUNT.nullable() });

interface QueryParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly gateways: Gateways;
  readonly vmReports: VmReports;
  readonly clock: Clock;
}

/** A report that a member has, and this node may lack. */
interface Offer {
  readonly key: GatewayKey;
  readonly address: string;
  readonly digest: string;
  readonly confirmedAt: number;
}

/**
 * Copies what the other members know of gateways into `VmReports`, because a gateway may use only some nodes. Members
 * also pass on what they were told, so one broken link hides nothing, and a restarted node gets the last report of a
 * silent gateway back. A report travels only to a node that lacks it.
 */
export class GatewayQueries {
  readonly #parts: QueryParts;
  /** Each member is asked on its own, so that a slow one delays no other. */
  readonly #running = new Map<number, Promise<void>>();
  readonly #failures = new Map<number, string>();

  constructor(parts: QueryParts) {
    this.#parts = parts;
  }

  /** The members that have not answered their last query. */
  get unresponsive(): SilentNode[] {
    return this.#others().flatMap((node) => {
      const reason = this.#failures.get(node);
      return reason === undefined ? [] : { node, reason };
    });
  }

  async askAll(): Promise<void> {
    for (const node of this.#others())
      if (!this.#running.has(node))
        this.#running.set(
          node,
          this.#ask(node).finally(() => this.#running.delete(node)),
        );
    await Promise.all(this.#running.values());
  }

  answer(query: GatewayQuery): string {
    const { vmReports, gateways, clock } = this.#parts;
    if (query.kind === 'gatewayReport') {
      const { report } =
        vmReports.senders.get(query.name)?.find((one) => one.report?.digest === query.digest) ?? {};
      const [whole, end] = [report ? JSON.stringify(report.body) : '', query.from + PAGE_CHARACTERS];
      return JSON.stringify({ text: whole.slice(query.from, end), next: end < whole.length ? end : null });
    }
    const senders = [...vmReports.senders.values()].flat();
    const rows: string[] = [];
    let at = query.from;
    for (let size = 0; size < PAGE_CHARACTERS; at += 1) {
      const sender = senders[at];
      if (sender === undefined) break;
      // An invited learner never judges the gateways, so nothing else would drop its old senders.
      if (!vmReports.isRecent(sender.heardAt) && gateways.recall(sender.key) === null) vmReports.drop(sender);
      const row = JSON.stringify(rowOf(sender, query.nics, clock.now()));
      rows.push(row);
      size += row.length;
    }
    return `{"rows":[${rows.join()}],"next":${at < senders.length ? at : null}}`;
  }

  #others(): number[] {
    const { id, members = [] } = this.#parts.replica.status();
    return members.filter((node) => node !== id);
  }

  async #ask(node: number): Promise<void> {
    const contested = this.#parts.vmReports.contested().slice(0, MAX_CONTESTED_NICS);
    const nics = contested.map(([client]) => client);
    const offers = new Map<Sender, Offer>();
    const failure = await this.#query(node, { kind: 'gateways', nics, from: 0 }, (text, askedAt) => {
      // After a stop, the state may be closed.
      const page = this.#parts.feed.isLive ? parseWithSchema(SENDER_PAGE, text) : null;
      for (const row of page?.rows ?? []) this.#merge(row, askedAt, offers);
      return page ?? MALFORMED_ANSWER;
    });
    if (failure === null) this.#failures.delete(node);
    else this.#failures.set(node, failure.reason);
    const deadline = performance.now() + FETCH_TIME_MS;
    for (const offer of offers.values())
      if (performance.now() < deadline && this.#lacking(offer) !== null) await this.#fetch(node, offer);
  }

  /** An age counts from `askedAt`, the earliest possible time. So a contact gets no younger by being passed around. */
  #merge(row: Row, askedAt: number, offers: Map<Sender, Offer>): void {
    const { gateways, vmReports } = this.#parts;
    const timeOf = (age: number | null) => (age === null ? -Infinity : askedAt - age);
    const heardAt = Math.max(timeOf(row.accepted), timeOf(row.refused));
    const key = gateways.recall(row.key);
    if (key === null || heardAt === -Infinity) return;
    const isPast = () =>
      gateways.check(row.key).type === 'problem' ||
      vmReports.senders.get(key.name)?.some((one) => vmReports.isRecent(one.acceptedAt));
    const sender = !vmReports.isRecent(heardAt) && isPast() ? null : vmReports.admit(key.name, row.address);
    if (sender === null) return;
    if (heardAt > sender.heardAt) sender.key = row.key;
    sender.acceptedAt = Math.max(sender.acceptedAt, timeOf(row.accepted));
    sender.refusedAt = Math.max(sender.refusedAt, timeOf(row.refused));
    sender.sharedAt = Math.max(sender.sharedAt, timeOf(row.shared));
    const { address, digest } = row;
    const confirmedAt = timeOf(row.confirmed);
    if (digest === null) return;
    if (digest !== sender.report?.digest)
      return void offers.set(sender, { key, address, digest, confirmedAt });
    sender.confirmedAt = Math.max(sender.confirmedAt, confirmedAt);
    for (const { client, present, asked } of vmReports.isRecent(confirmedAt) ? row.nics : []) {
      if (!sender.presentSince.has(client)) continue;
      // The latest possible time: the earliest would move further back with each round.
      const keepFirst = (times: Map<string, number>, age: number | null) =>
        age !== null &&
        times.set(client, Math.min(times.get(client) ?? Infinity, this.#parts.clock.now() - age));
      keepFirst(sender.presentSince, present);
      keepFirst(sender.askedSince, asked);
    }
  }

  /** Returns the sender, if the offer is clearly newer than its report. So the gateway's own word to this node wins. */
  #lacking({ key, address, confirmedAt }: Offer): Sender | null {
    const sender = this.#parts.vmReports.at(key.name, address);
    return sender !== undefined && confirmedAt > sender.confirmedAt + PROBE_INTERVAL_MS ? sender : null;
  }

  async #fetch(node: number, offer: Offer): Promise<void> {
    const { key, digest, confirmedAt } = offer;
    let whole = '';
    await this.#query(node, { kind: 'gatewayReport', name: key.name, digest, from: 0 }, (text) => {
      const page = parseWithSchema(REPORT_PAGE, text);
      whole += page?.text ?? '';
      return page !== null && whole.length <= MAX_REPORT_BYTES ? page : MALFORMED_ANSWER;
    });
    const [report, sender] = [readReport(whole, digest, key), this.#lacking(offer)];
    if (report.type === 'ok' && sender !== null) this.#parts.vmReports.put(sender, report.value, confirmedAt);
  }

  #query(node: number, query: GatewayQuery, takePage: (text: string, askedAt: number) => PageResult) {
    const { replica, clock } = this.#parts;
    const members = { replica, answer: async () => '' };
    const queryAt = (from: number) => ({ ...query, from });
    return queryPages(members, node, { maxPages: MAX_PAGES, now: () => clock.now(), queryAt, takePage });
  }
}

function rowOf(sender: Sender, nics: readonly string[], now: number): Row {
  const ageOf = (time = -Infinity) => (time === -Infinity ? null : Math.ceil(now - time));
  const { key, address, presentSince, askedSince } = sender;
  return {
    key,
    address,
    accepted: ageOf(sender.acceptedAt),
    refused: ageOf(sender.refusedAt),
    shared: ageOf(sender.sharedAt),
    confirmed: ageOf(sender.confirmedAt),
    digest: sender.report?.digest ?? null,
    nics: nics
      .filter((client) => presentSince.has(client))
      .map((client) => ({
        client,
        present: ageOf(presentSince.get(client)),
        asked: ageOf(askedSince.get(client)),
      })),
  };
}
