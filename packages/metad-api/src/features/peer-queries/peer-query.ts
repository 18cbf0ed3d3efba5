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

/**
 * `detailed` adds each request's proxy, whether it had a session token, and which versions its guest says it
 * has applied. Release 0.4.0 can't read those fields, and omits the flag.
 */
const REQUEST_QUERY = z.object({ detailed: z.boolean().optional() });

const QUERY = z.discriminatedUnion('kind', [
  /** Requests the records of these clients, from the index `from` on. */
  REQUEST_QUERY.extend({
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
  REQUEST_QUERY.extend({ kind: z.literal('unregistered'), from: COUNT }),
  /**
   * Selects the newest requests. With `ofNobody`: only the last request of each address that has no host, mapping,
   * rules or range, and of each guest of a range that was told to wait for its registration.
   */
  REQUEST_QUERY.extend({ kind: z.literal('latest'), limit: COUNT.max(MAX_LATEST), ofNobody: z.boolean() }),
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

/** Compiled, because a rollout sends each member the names of all hosts. */
const COMPILED_QUERY = z.compile(QUERY);
const RECEIVED_QUERY = z.preprocess(addKindToOlderQuery, COMPILED_QUERY);

/** Returns the text of a query, in a form that older releases understand too. */
export function writeQuery(query: PeerQuery): string {
  return JSON.stringify({ ...query, ...fieldsForOlderReleases(query) });
}

/** Parses a query of this release or an older one. Returns null if it is malformed, or of an unknown kind. */
export function readQuery(text: string): PeerQuery | null {
  return parseWithSchema(RECEIVED_QUERY, text);
}

/**
 * Releases up to 0.5.0 ignore `kind` and read `type`, which has no value for the guest query:
 *
 * - 0.5.0 recognises a guest query by its `guestsFrom`, but only if the whole text has at most 100 characters. That must
 *   hold for the largest cursor too, so there is little space for more fields.
 * - 0.4.0 has no guest query. It would not respond to an unknown `type`, and would look like a node that is down. So the guest
 *   query is also a valid query about no clients. The response to that tells `queryGuests` that the node is too old.
 */
function fieldsForOlderReleases({ kind }: PeerQuery): object {
  return kind === 'guests' ? { type: 'clients', clients: [], from: 0 } : { type: kind };
}

/** Converts a query of release 0.5.0 or 0.4.0, which has no `kind`. Any other value is returned unchanged. */
function addKindToOlderQuery(query: unknown): unknown {
  if (typeof query !== 'object' || query === null || 'kind' in query || !('type' in query)) return query;
  return { ...query, kind: 'guestsFrom' in query ? 'guests' : query.type };
}
