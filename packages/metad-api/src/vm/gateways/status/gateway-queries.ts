import { z } from 'zod';
import type { UnresponsiveNode } from '../../../client/vm/delivery.ts';
import { isInvited, type Replica } from '../../../core/replica.ts';
import type { ChangeFeed } from '../../../core/wait/change-feed.ts';
import type { Clock } from '../../../core/wait/deadlines.ts';
import { MALFORMED_ANSWER, type PageResult, queryPages } from '../../peer-queries/paging.ts';
import { parseWithSchema } from '../../peer-queries/parse-json.ts';
import { COUNT, type GatewayQuery, MAX_CONTESTED_NICS, NAME } from '../../peer-queries/peer-query.ts';
import type { GatewayAccess } from '../../records/gateway-access.ts';
import type { Gateways } from '../../records/gateways.ts';
import {
  type GatewayContacts,
  type GatewayEndpoint,
  PROBE_INTERVAL_MS,
  SILENCE_MS,
} from './gateway-contacts.ts';
import { DIGEST, listOf, MAX_REPORT_BYTES, readReport, textOf } from './gateway-report.ts';

/**
 * Keeps a page within the 256 KiB that an invited learner may send. A character takes up to three bytes, and the last
 * row may add up to 60 KB.
 */
const PAGE_CHARACTERS = 60_000;
/** Enough for the largest report, and for 20,000 endpoints. */
const MAX_PAGES = 100;
/** An invited learner lists only its own gateways. This is enough for 2,000, and limits the work that it can cause. */
const MAX_INVITED_PAGES = 10;
/** After this time, the remaining reports of a member wait for the next round, so that its contacts stay fresh. */
const FETCH_TIME_MS = 2000;
/**
 * After a trusted node has seen a gateway, untrusted reports about it are ignored for this long. The time ends one probe before
 * the gateway would be treated as silent, so a gateway that reaches only an invited learner stays up.
 */
const TRUSTED_CONTACT_MS = SILENCE_MS - PROBE_INTERVAL_MS;

/** The time since an event, in ms. Null: never. */
const AGE = COUNT.nullable();

/** One `GatewayEndpoint` as members exchange it. Times are sent as ages, because the members' clocks differ. */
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

const ENDPOINT_PAGE = z.object({ rows: listOf(ROW, 1000), next: COUNT.nullable() });
/** A part of a report's JSON. It is empty if the member no longer has that report. */
const REPORT_PAGE = z.object({ text: z.string().max(PAGE_CHARACTERS), next: COUNT.nullable() });

export interface QueryParts {
  readonly replica: Replica;
  readonly feed: ChangeFeed;
  readonly gateways: Gateways;
  readonly gatewayContacts: GatewayContacts;
  readonly clock: Clock;
}

/** A report that a member has, and this node may not have. */
interface RemoteReport {
  readonly key: GatewayAccess;
  readonly endpoint: GatewayEndpoint;
  readonly digest: string;
  readonly confirmedAt: number;
  readonly isUntrusted: boolean;
}

/**
 * Queries the other members of the cluster for the gateways that they have seen, and merges the responses into
 * `GatewayContacts`. A gateway may use only some nodes. Members also pass on what they were told, so one broken link
 * hides nothing, and a restarted node gets the last report of a silent gateway back. A report is sent only to a node
 * that does not have it.
 *
 * An invited learner's information is *untrusted*, even after a trusted member has passed it on. Such information is
 * used only for a gateway that contacts no trusted node.
 */
export class GatewayQueries {
  readonly #parts: QueryParts;
  /** Each member is queried on its own, so that a slow one delays no other. */
  readonly #running = new Map<number, Promise<void>>();
  readonly #failures = new Map<number, string>();

  constructor(parts: QueryParts) {
    this.#parts = parts;
  }

  /** The members that have not responded to their last query. */
  get unresponsive(): UnresponsiveNode[] {
    return this.#others().flatMap((node) => {
      const reason = this.#failures.get(node);
      return reason === undefined ? [] : { node, reason };
    });
  }

  async queryAll(): Promise<void> {
    const contested = this.#parts.gatewayContacts.contested().slice(0, MAX_CONTESTED_NICS);
    const nics = contested.map(([client]) => client);
    for (const node of this.#others())
      if (!this.#running.has(node))
        this.#running.set(
          node,
          this.#ask(node, nics).finally(() => this.#running.delete(node)),
        );
    await Promise.all(this.#running.values());
  }

  /** Returns one page of this node's response to another member's query. */
  answer(query: GatewayQuery): string {
    const { gatewayContacts, gateways, clock } = this.#parts;
    if (query.kind === 'gatewayReport') {
      const { report } =
        gatewayContacts.endpoints.get(query.name)?.find((one) => one.report?.digest === query.digest) ?? {};
      const whole = report ? textOf(report) : '';
      const end = query.from + PAGE_CHARACTERS;
      return JSON.stringify({ text: whole.slice(query.from, end), next: end < whole.length ? end : null });
    }
    const endpoints = [...gatewayContacts.endpoints.values()].flat();
    const rows: string[] = [];
    let at = query.from;
    for (let size = 0; size < PAGE_CHARACTERS; at += 1) {
      const endpoint = endpoints[at];
      if (endpoint === undefined) break;
      // An invited learner never evaluates the gateways, so nothing else would drop its old endpoints.
      if (!gatewayContacts.isRecent(endpoint.lastSeenAt) && gateways.recall(endpoint.key) === null)
        gatewayContacts.drop(endpoint);
      const row = JSON.stringify(rowOf(endpoint, query.nics, clock.now()));
      rows.push(row);
      size += row.length;
    }
    return `{"rows":[${rows.join()}],"next":${at < endpoints.length ? at : null}}`;
  }

  #others(): number[] {
    const { id, members = [] } = this.#parts.replica.status();
    return members.filter((node) => node !== id);
  }

  /** `nics` are those that several gateways report. */
  async #ask(node: number, nics: string[]): Promise<void> {
    const isLearnerInvited = isInvited(this.#parts.replica.status(), node);
    const remotes = new Map<GatewayEndpoint, RemoteReport>();
    const failure = await this.#query(node, { kind: 'gateways', nics, from: 0 }, (text, queriedAt) => {
      // After a stop, the state may be closed.
      const page = this.#parts.feed.isLive ? parseWithSchema(ENDPOINT_PAGE, text) : null;
      for (const row of page?.rows ?? []) {
        const remote = this.#merge({ ...row, hearsay: row.hearsay || isLearnerInvited }, queriedAt);
        if (remote !== null) remotes.set(remote.endpoint, remote);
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
   * Merges the times of a row into its endpoint. Returns the member's report if it differs from ours. An age counts from
   * `queriedAt`, the earliest possible time, so passing a contact around never makes it look more recent.
   */
  #merge(row: Row, queriedAt: number): RemoteReport | null {
    const timeOf = (age: number | null) => (age === null ? -Infinity : queriedAt - age);
    const lastSeenAt = Math.max(timeOf(row.accepted), timeOf(row.refused));
    const key = lastSeenAt === -Infinity ? null : this.#parts.gateways.recall(row.key);
    const endpoint = key && this.#admit(key.name, row, lastSeenAt);
    if (key === null || endpoint === null) return null;
    if (lastSeenAt > endpoint.lastSeenAt) endpoint.key = row.key;
    endpoint.noteAccepted(timeOf(row.accepted));
    endpoint.refusedAt = Math.max(endpoint.refusedAt, timeOf(row.refused));
    const { digest, hearsay: isUntrusted } = row;
    const confirmedAt = timeOf(row.confirmed);
    if (digest === null) return null;
    if (digest !== endpoint.report?.digest) return { key, endpoint, digest, confirmedAt, isUntrusted };
    endpoint.confirmedAt = Math.max(endpoint.confirmedAt, confirmedAt);
    if (row.key === endpoint.key) this.#parts.gatewayContacts.review(endpoint, key);
    if (this.#parts.gatewayContacts.isRecent(confirmedAt))
      mergeNics(endpoint, row.nics, this.#parts.clock.now());
    return null;
  }

  /** Returns the endpoint that a row describes, or null if the row is to be ignored. */
  #admit(name: string, row: Row, lastSeenAt: number): GatewayEndpoint | null {
    const { gateways, gatewayContacts, clock } = this.#parts;
    const known = gatewayContacts.endpoints.get(name) ?? [];
    // An old contact matters only as the last one of a gateway that should still run.
    const isObsolete =
      !gatewayContacts.isRecent(lastSeenAt) &&
      (known.some((one) => gatewayContacts.isRecent(one.acceptedAt)) ||
        gateways.check(row.key).type === 'problem');
    if (isObsolete) return null;
    const overridesUntrusted = (time: number) => clock.now() - time < TRUSTED_CONTACT_MS;
    if (!row.hearsay) {
      const isOutdated = !overridesUntrusted(lastSeenAt) && known.some((one) => one.isUntrusted);
      return isOutdated ? null : gatewayContacts.admitTrusted(name, row.address);
    }
    if (known.some((one) => !one.isUntrusted && overridesUntrusted(one.lastSeenAt))) return null;
    const endpoint = gatewayContacts.admit(name, row.address);
    if (endpoint !== null) endpoint.isUntrusted = true;
    return endpoint;
  }

  /**
   * Whether to fetch a member's report. It must be clearly newer than ours, so that a report straight from the gateway
   * wins.
   */
  #wants({ endpoint, confirmedAt, isUntrusted }: RemoteReport): boolean {
    const isCurrent = this.#parts.gatewayContacts.at(endpoint.name, endpoint.address) === endpoint;
    return (
      isCurrent &&
      endpoint.isUntrusted === isUntrusted &&
      confirmedAt > endpoint.confirmedAt + PROBE_INTERVAL_MS
    );
  }

  /** Returns the length of the text that the member has sent. */
  async #fetch(node: number, remote: RemoteReport): Promise<number> {
    const { key, endpoint, digest, confirmedAt } = remote;
    let whole = '';
    await this.#query(node, { kind: 'gatewayReport', name: key.name, digest, from: 0 }, (text) => {
      const page = parseWithSchema(REPORT_PAGE, text);
      whole += page?.text ?? '';
      return page !== null && whole.length <= MAX_REPORT_BYTES ? page : MALFORMED_ANSWER;
    });
    const report = readReport(whole, digest, key);
    if (report.type === 'ok' && this.#wants(remote))
      this.#parts.gatewayContacts.put(endpoint, report.value, confirmedAt);
    return whole.length;
  }

  #query(node: number, query: GatewayQuery, takePage: (text: string, queriedAt: number) => PageResult) {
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
function mergeNics({ presentSince, firstRequestAt }: GatewayEndpoint, nics: Row['nics'], now: number): void {
  const keepEarlier = (times: Map<string, number>, client: string, age: number | null) => {
    if (age !== null) times.set(client, Math.min(times.get(client) ?? Infinity, now - age));
  };
  for (const { client, present, asked } of nics) {
    if (!presentSince.has(client)) continue;
    keepEarlier(presentSince, client, present);
    keepEarlier(firstRequestAt, client, asked);
  }
}

function rowOf(endpoint: GatewayEndpoint, nics: readonly string[], now: number): Row {
  const ageOf = (time = -Infinity) => (time === -Infinity ? null : Math.ceil(now - time));
  const { key, address, presentSince, firstRequestAt } = endpoint;
  return {
    key,
    address,
    accepted: ageOf(endpoint.acceptedAt),
    refused: ageOf(endpoint.refusedAt),
    hearsay: endpoint.isUntrusted,
    confirmed: ageOf(endpoint.confirmedAt),
    digest: endpoint.report?.digest ?? null,
    nics: nics
      .filter((client) => presentSince.has(client))
      .map((client) => ({
        client,
        present: ageOf(presentSince.get(client)),
        asked: ageOf(firstRequestAt.get(client)),
      })),
  };
}
