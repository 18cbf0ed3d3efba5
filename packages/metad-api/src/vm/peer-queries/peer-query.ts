import { z } from 'zod';
import { parseWithSchema } from './parse-json.ts';

// A peer query reads the request log of another member of the cluster, which only that member has. This file has the
// queries as they travel between nodes. Each is a JSON object with a `kind`. Its response is one page, also JSON: see
// request-page.ts and guest-page.ts. Responses give times as ages, so the clocks of the members need not agree.

/** The maximum number of clients in one query, and likewise of machines. */
export const MAX_CLIENTS_PER_QUERY = 1000;
/** The maximum `limit` of a query for the latest requests. */
export const MAX_LATEST = 500;

/** The maximum number of NICs in a query about gateways. */
export const MAX_CONTESTED_NICS = 400;

export const COUNT = z.int().min(0);
export const NAME = z.string().max(128);
export const MACHINE = z.string().max(512);

const QUERY = z.discriminatedUnion('kind', [
  /** Requests the records of these clients, from the index `from` on. */
  z.object({
    kind: z.literal('clients'),
    clients: z.array(NAME).max(MAX_CLIENTS_PER_QUERY),
    from: COUNT,
    /**
     * Also requests the reads that these machines (see `machineOf`) made from addresses that they have since lost. They
     * come after the clients, so that a record is not missed if its machine loses the address between two pages.
     */
    machines: z.array(MACHINE).max(MAX_CLIENTS_PER_QUERY).optional(),
  }),
  /** Requests the records of addresses without a host, a mapping or rules, from the serial number `from` on. */
  z.object({ kind: z.literal('unregistered'), from: COUNT }),
  /**
   * Selects the newest requests. With `ofNobody`: only the last request of each address that has no host, mapping,
   * rules or range, and of each guest of a range that was told to wait for its registration.
   */
  z.object({ kind: z.literal('latest'), limit: COUNT.max(MAX_LATEST), ofNobody: z.boolean() }),
  /** Queries when the node last served and refused each registered address, from the cursor `guestsFrom` on. */
  z.object({ kind: z.literal('guests'), guestsFrom: COUNT }),
  /** Queries when each gateway was last seen, and since when it has had these NICs: see gateways/gateway-queries.ts. */
  z.object({ kind: z.literal('gateways'), nics: z.array(NAME).max(MAX_CONTESTED_NICS), from: COUNT }),
  /** Requests the text of a gateway's report, from the character `from` on. */
  z.object({ kind: z.literal('gatewayReport'), name: NAME, digest: NAME, from: COUNT }),
]);
export type PeerQuery = z.output<typeof QUERY>;

export type GatewayQuery = Extract<PeerQuery, { kind: 'gateways' | 'gatewayReport' }>;

/** The queries that return requests from the log. */
export type RequestQuery = Exclude<PeerQuery, { kind: 'guests' } | GatewayQuery>;

/** Compiled at its first use, because a rollout sends each member the names of all hosts. */
let compiledQuery: typeof QUERY | undefined;

export function writeQuery(query: PeerQuery): string {
  return JSON.stringify(query);
}

/** Returns null if the query is malformed, or of an unknown kind. */
export function readQuery(text: string): PeerQuery | null {
  compiledQuery ??= z.compile(QUERY);
  return parseWithSchema(compiledQuery, text);
}
