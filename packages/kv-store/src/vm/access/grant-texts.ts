import type Database from 'better-sqlite3';
import type { AccessMode } from '../../commands/state-content.ts';

/** `address`: the clients that belong to a host. `unnamed`: the clients that have a mapping or rules, and no host. */
export type ClientKind = 'address' | 'unnamed';

/**
 * The paths that decide what a client may read: its rules, or without rules the values of its mapping. `items` is null
 * if they are larger than `MAX_LISTED_BYTES`.
 */
export type GrantPaths = readonly [
  client: string,
  items: readonly (string | readonly [path: string, mode: AccessMode])[] | null,
];

const MAX_LISTED_BYTES = 2048;

/**
 * Reads the grants (mappings with their access rules) of many clients quickly, as text and without compiling them. Must
 * run inside a transaction.
 */
export class GrantTexts {
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database) {
    this.#statements = prepareStatements(db);
  }

  /** The paths of the first `limit` clients after `after`, in byte order. */
  page(kind: ClientKind, { after, limit }: { readonly after: string; readonly limit: number }): GrantPaths[] {
    return JSON.parse(`[${this.#statements.page.get(kind, after, limit) ?? ''}]`);
  }

  /**
   * Scans the next `limit` hosts after `after`, and returns those that have no address, or have released one. `last` is
   * null after the last host.
   */
  unbound(page: { readonly after: string; readonly limit: number }): {
    readonly names: string[];
    readonly last: string | null;
  } {
    const last = this.#statements.lastHost.get(page.after, page.limit - 1) ?? null;
    return { names: this.#statements.unbound.all(page.after, last ?? '\u{10ffff}'), last };
  }

  /** Whether the client has a mapping or rules. */
  has(client: string): boolean {
    return this.#statements.has.get({ client }) === 1;
  }
}

function mappingOf(client: string): string {
  return `mapping WHERE path >= '/' || ${client} || '/' AND path < '/' || ${client} || '0'`;
}

function prepareStatements(db: Database.Database) {
  return {
    // One JSON text for the page is cheaper than a row for each client.
    // The aggregate takes the rows in the order of a subquery with a limit.
    page: db
      .prepare<[kind: string, after: string, limit: number], string | null>(
        `SELECT group_concat(concat('[', json_quote(name), ',', coalesce(
           (SELECT iif(octet_length(rules) > ${MAX_LISTED_BYTES}, 'null', rules) FROM rules WHERE host = name),
           (SELECT iif(sum(octet_length(value)) > ${MAX_LISTED_BYTES}, 'null', json_group_array(value))
            FROM ${mappingOf('name')})), ']'))
         FROM (SELECT name FROM registry WHERE kind = +? AND name > ? ORDER BY name LIMIT CAST(? AS INTEGER))`,
      )
      .pluck(),
    lastHost: db
      .prepare<[after: string, offset: number], string>(
        "SELECT name FROM registry WHERE kind = 'host' AND name > ? ORDER BY name LIMIT 1 OFFSET CAST(? AS INTEGER)",
      )
      .pluck(),
    // In a host's record, only the grants that it keeps for a future address (`parked` and `next`) have the field
    // `mapping`. The pattern can't match inside a string, where the quotes would be escaped.
    unbound: db
      .prepare<[after: string, last: string], string>(
        `SELECT name FROM registry WHERE kind = 'host' AND name > ? AND name <= ?
           AND value GLOB '*"mapping":*' ORDER BY name`,
      )
      .pluck(),
    has: db
      .prepare<{ client: string }, 0 | 1>(
        `SELECT EXISTS (SELECT 1 FROM ${mappingOf(':client')}) OR EXISTS (SELECT 1 FROM rules WHERE host = :client)`,
      )
      .pluck(),
  };
}
