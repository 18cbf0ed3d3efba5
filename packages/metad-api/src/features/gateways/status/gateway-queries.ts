import { z } from 'zod';
import type { SilentNode } from '../../../client/delivery.ts';
import { isInvited, type Replica } from '../../../core/replica.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { MALFORMED_ANSWER, type PageResult, queryPages } from '../../delivery/peer-queries/paging.ts';
import { parseWithSchema } from '../../delivery/peer-queries/parse-json.ts';
import {
  COUNT,
  type GatewayQuery,
  MAX_CONTESTED_NICS,
  NAME,
} from '../../delivery/peer-queries/peer-query.ts';
import type { GatewayAccess } from '../gateway-access.ts';
import type { Gateways } from '../gateways.ts';
import { type HeardGateways, PROBE_INTERVAL_MS, type Sender, SILENCE_MS } from './gateway-contacts.ts';
import { DIGEST, listOf, MAX_REPORT_BYTES, readReport, textOf } from './gateway-report.ts';

/**
 * Keeps a page within the 256 KiB that an invited learner may send. A character takes up to three bytes, and the last
 * row may add up to 60 KB.
 */
const PAGE_CHARACTERS = 60_000;
/** Enough for the largest report, and for 20,000 senders. */
const MAX_PAGES = 100;
/** An invited learner lists only its own gateways. This is enough for 2,000, and limits the work that it can cause. */
const MAX_INVITED_PAGES = 10;
/** After this time, the remaining reports of a member wait for the next round, so that its contacts stay fresh. */
const FETCH_TIME_MS = 2000;
/**
 * After a trusted node has heard a gateway, hearsay about it is ignored for this long. The time ends one probe before
 * the gateway would count as silent, so a gateway that reaches only an invited learner stays up.
 */
const TRUSTED_CONTACT_MS = SILENCE_MS - PROBE_INTERVAL_MS;

/** The time since an event, in ms. Null: never. */
const AGE = COUNT.nullable();

/** One `Sender` as members exchange it. Times are sent as ages, because the members' clocks differ. */
const ROW = z.object({
  key: NAME,
  address: z.string().regex(/^[\w.:%-]{0,64}$/),
  accepted: AGE,
  refused: AGE,
  hearsay: z.boolean(),
  confirmed: AGE,
  digest: z.string().regex(DIGEST).nullable(),
  nics: listOf(z.object({ client: NAME, present: AGE, asked: AGE }), MAX_CONTESTED_NICS),
});
type Row = z.output<typeof ROW>;

const SENDER_PAGE = z.object({ rows: listOf(ROW, 1000), next: COUNT.nullable() });
/** A part of a report's JSON. It is empty if the member no longer has that report. */
const REPORT_PAGE = z.object({ text: z.string().max(PAGE_CHARACTERS), next: COUNT.nullable() });

export interface QueryParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly gateways: Gateways;
  readonly heardGateways: HeardGateways;
  readonly clock: Clock;
}

/** A report that a member has, and this node may lack. */
interface RemoteReport {
  readonly key: GatewayAccess;
  readonly sender: Sender;
  readonly digest: string;
  readonly confirmedAt: number;
  readonly isHearsay: boolean;
}

/**
 * Asks the other members of the cluster which gateways (the metadata proxies on hypervisors) they have heard, and
 * merges the answers into `HeardGateways`. A gateway may use only some nodes. Members also pass on what they were told, so
 * one broken link hides nothing, and a restarted node gets the last report of a silent gateway back. A report is sent
 * only to a node that lacks it.
 *
 * An invited learner is a non-voting node that is trusted less than the others. Its information is *hearsay*, even
 * after a trusted member has passed it on. Hearsay counts only for a gateway that no trusted node hears.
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
    const contested = this.#parts.heardGateways.contested().slice(0, MAX_CONTESTED_NICS);
    const nics = contested.map(([client]) => client);
    for (const node of this.#others())
      if (!this.#running.has(node))
        this.#running.set(
          node,
          this.#ask(node, nics).finally(() => this.#running.delete(node)),
        );
    await Promise.all(this.#running.values());
  }

  /** Returns one page of this node's answer to another member's query. */
  answer(query: GatewayQuery): string {
    const { heardGateways, gateways, clock } = this.#parts;
    if (query.kind === 'gatewayReport') {
      const { report } =
        heardGateways.senders.get(query.name)?.find((one) => one.report?.digest === query.digest) ?? {};
      const whole = report ? textOf(report) : '';
      const end = query.from + PAGE_CHARACTERS;
      return JSON.stringify({ text: whole.slice(query.from, end), next: end < whole.length ? end : null });
    }
    const senders = [...heardGateways.senders.values()].flat();
    const rows: string[] = [];
    let at = query.from;
    for (let size = 0; size < PAGE_CHARACTERS; at += 1) {
      const sender = senders[at];
      if (sender === undefined) break;
      // An invited learner never evaluates the gateways, so nothing else would drop its old senders.
      if (!heardGateways.isRecent(sender.heardAt) && gateways.recall(sender.key) === null)
        heardGateways.drop(sender);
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

  /** `nics` are those that several gateways report. */
  async #ask(node: number, nics: string[]): Promise<void> {
    const isLearnerInvited = isInvited(this.#parts.replica.status(), node);
    const remotes = new Map<Sender, RemoteReport>();
    const failure = await this.#query(node, { kind: 'gateways', nics, from: 0 }, (text, askedAt) => {
      // After a stop, the state may be closed.
      const page = this.#parts.feed.isLive ? parseWithSchema(SENDER_PAGE, text) : null;
      for (const row of page?.rows ?? []) {
        const remote = this.#merge({ ...row, hearsay: row.hearsay || isLearnerInvited }, askedAt);
        if (remote !== null) remotes.set(remote.sender, remote);
      }
      return page ?? MALFORMED_ANSWER;
    });
    if (failure === null) this.#failures.delete(node);
    else this.#failures.set(node, failure.reason);
    const deadline = performance.now() + FETCH_TIME_MS;
    // Otherwise an invited learner could keep this thread busy with ever new reports.
    let budget = isLearnerInvited ? MAX_REPORT_BYTES : Infinity;
    for (const remote of remotes.values())
      if (budget > 0 && performance.now() < deadline && this.#wants(remote))
        budget -= await this.#fetch(node, remote);
  }

  /**
   * Merges the times of a row into its sender. Returns the member's report if it differs from ours. An age counts from
   * `askedAt`, the earliest possible time, so passing a contact around never makes it look more recent.
   */
  #merge(row: Row, askedAt: number): RemoteReport | null {
    const timeOf = (age: number | null) => (age === null ? -Infinity : askedAt - age);
    const heardAt = Math.max(timeOf(row.accepted), timeOf(row.refused));
    const key = heardAt === -Infinity ? null : this.#parts.gateways.recall(row.key);
    const sender = key && this.#admit(key.name, row, heardAt);
    if (key === null || sender === null) return null;
    if (heardAt > sender.heardAt) sender.key = row.key;
    sender.acceptedAt = Math.max(sender.acceptedAt, timeOf(row.accepted));
    sender.refusedAt = Math.max(sender.refusedAt, timeOf(row.refused));
    const { digest, hearsay: isHearsay } = row;
    const confirmedAt = timeOf(row.confirmed);
    if (digest === null) return null;
    if (digest !== sender.report?.digest) return { key, sender, digest, confirmedAt, isHearsay };
    sender.confirmedAt = Math.max(sender.confirmedAt, confirmedAt);
    if (row.key === sender.key) this.#parts.heardGateways.review(sender, key);
    if (this.#parts.heardGateways.isRecent(confirmedAt)) mergeNics(sender, row.nics, this.#parts.clock.now());
    return null;
  }

  /** Returns the sender that a row describes, or null if the row is to be ignored. */
  #admit(name: string, row: Row, heardAt: number): Sender | null {
    const { gateways, heardGateways, clock } = this.#parts;
    const known = heardGateways.senders.get(name) ?? [];
    // An old contact matters only as the last one of a gateway that should still run.
    const isObsolete =
      !heardGateways.isRecent(heardAt) &&
      (known.some((one) => heardGateways.isRecent(one.acceptedAt)) ||
        gateways.check(row.key).type === 'problem');
    if (isObsolete) return null;
    const outweighsHearsay = (time: number) => clock.now() - time < TRUSTED_CONTACT_MS;
    if (!row.hearsay) {
      const isOutdated = !outweighsHearsay(heardAt) && known.some((one) => one.isHearsay);
      return isOutdated ? null : heardGateways.admitTrusted(name, row.address);
    }
    if (known.some((one) => !one.isHearsay && outweighsHearsay(one.heardAt))) return null;
    const sender = heardGateways.admit(name, row.address);
    if (sender !== null) sender.isHearsay = true;
    return sender;
  }

  /**
   * Whether to fetch a member's report. It must be clearly newer than ours, so that a report straight from the gateway
   * wins.
   */
  #wants({ sender, confirmedAt, isHearsay }: RemoteReport): boolean {
    const isCurrent = this.#parts.heardGateways.at(sender.name, sender.address) === sender;
    return (
      isCurrent && sender.isHearsay === isHearsay && confirmedAt > sender.confirmedAt + PROBE_INTERVAL_MS
    );
  }

  /** Returns the length of the text that the member has sent. */
  async #fetch(node: number, remote: RemoteReport): Promise<number> {
    const { key, sender, digest, confirmedAt } = remote;
    let whole = '';
    await this.#query(node, { kind: 'gatewayReport', name: key.name, digest, from: 0 }, (text) => {
      const page = parseWithSchema(REPORT_PAGE, text);
      whole += page?.text ?? '';
      return page !== null && whole.length <= MAX_REPORT_BYTES ? page : MALFORMED_ANSWER;
    });
    const report = readReport(whole, digest, key);
    if (report.type === 'ok' && this.#wants(remote))
      this.#parts.heardGateways.put(sender, report.value, confirmedAt);
    return whole.length;
  }

  #query(node: number, query: GatewayQuery, takePage: (text: string, askedAt: number) => PageResult) {
    const { replica, clock } = this.#parts;
    const members = { replica, answer: async () => '' };
    const queryAt = (from: number) => ({ ...query, from });
    const maxPages =
      query.kind === 'gateways' && isInvited(replica.status(), node) ? MAX_INVITED_PAGES : MAX_PAGES;
    return queryPages(members, node, { maxPages, now: () => clock.now(), queryAt, takePage });
  }
}

/**
 * Keeps the earlier of two times. Ages count from `now`, the latest possible time: otherwise a time would move further
 * back with each round.
 */
function mergeNics({ presentSince, askedSince }: Sender, nics: Row['nics'], now: number): void {
  const keepEarlier = (times: Map<string, number>, client: string, age: number | null) => {
    if (age !== null) times.set(client, Math.min(times.get(client) ?? Infinity, now - age));
  };
  for (const { client, present, asked } of nics) {
    if (!presentSince.has(client)) continue;
    keepEarlier(presentSince, client, present);
    keepEarlier(askedSince, client, asked);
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
    hearsay: sender.isHearsay,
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
