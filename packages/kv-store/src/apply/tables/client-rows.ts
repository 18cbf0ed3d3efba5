import type Database from 'better-sqlite3';
import { clientAt, coveringNetworkOf, networkAt } from '../../commands/client.ts';
import type { TreeCommand } from '../../commands/combine-commands.ts';
import type { Grant } from '../../commands/grant.ts';
import { ROOT, rangeBelow } from '../../commands/path.ts';
import type { Leaf } from '../../commands/state-content.ts';
import type { Version } from '../../commands/version.ts';
import { prepareRulesLookup } from '../checksums/rules-lookup.ts';
import { decodeRules } from '../tables/rule-table.ts';

/**
 * Reads the stored mappings and rules by client. A client's mapping is the branch `/CLIENT` of the mapping tree, and
 * the column `rules.host` has the client too. Must run inside a transaction.
 */
export class ClientRows {
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database) {
    this.#statements = prepareStatements(db);
  }

  /** The stored mapping and rules of a client. Includes hidden values of the mapping (`/a` while `/a/b` exists). */
  grant(client: string): Grant {
    const { from, to } = rangeBelow(`/${client}`);
    const rules = this.#statements.rules(client);
    return {
      mapping: this.#statements.leaves
        .all(from, to)
        .map(([path, value]) => [path.slice(from.length - 1), value]),
      rules: rules === undefined ? null : decodeRules(rules),
    };
  }

  /** Whether the client has a mapping or rules. */
  has(client: string): boolean {
    const { from, to } = rangeBelow(`/${client}`);
    return this.#statements.has.get(from, to, client) === 1;
  }

  /** Whether the data tree has a value at or below a path, such as that of a host. */
  hasData(path: string): boolean {
    const { from, to } = rangeBelow(path);
    return this.#statements.hasData.get(path, from, to) === 1;
  }

  /** The target of a key of the client's mapping, such as `/node`, and the version that set it. Skips a hidden value. */
  key(client: string, key: string): { readonly value: string; readonly version: Version } | undefined {
    return this.#statements.leaf.get(`/${client}${key}`);
  }

  /** The networks in which an IP address has a mapping. Reads every row. */
  networks(): Set<string> {
    return new Set(this.#statements.mapped.all().flatMap((client) => coveringNetworkOf(client) ?? []));
  }

  /** Whether the mappings or the rules have more rows than this. */
  exceed(rows: number): boolean {
    return this.#statements.exceed.get(rows, rows) === 1;
  }

  /**
   * Rewrites commands on the mappings: the path of a whole network (`/` for the default network, else `/@NAME`) becomes
   * the paths of its IP addresses. MAC addresses keep their mappings, because the programs that replace all mappings
   * don't support MAC addresses.
   */
  withinNetworks(commands: readonly TreeCommand[]): readonly TreeCommand[] {
    if (!commands.some(clearsNetwork)) return commands;
    const stored = this.#statements.mapped.all();
    const networks = new Set<string | null>();
    const rewritten: TreeCommand[] = [];
    const survives = ([path]: Leaf) => !networks.has(coveringNetworkOf(path.split('/', 2)[1] ?? ''));
    // Goes backwards, because clearing a network also removes the keys that earlier commands have set in it.
    for (const command of commands.toReversed()) {
      const cleared = clearedBy(command);
      if (command.type === 'deleteValue') rewritten.push(command);
      if ('leaves' in command)
        rewritten.push({ type: 'merge', tree: 'mapping', leaves: command.leaves.filter(survives) });
      rewritten.push({
        type: 'delete',
        tree: 'mapping',
        paths: cleared.filter((path) => networkAt(path) === null),
      });
      for (const network of cleared.map(networkAt)) if (network !== null) networks.add(network);
    }
    const paths = stored
      .filter((client) => networks.has(coveringNetworkOf(client)))
      .map((client) => `/${client}`);
    return [
      { type: 'delete', tree: 'mapping', paths: paths.length === stored.length ? [ROOT] : paths },
      ...rewritten.reverse(),
    ];
  }
}

/** The paths below which a command removes everything. */
export function clearedBy(command: TreeCommand): readonly string[] {
  if (command.type === 'delete') return command.paths;
  if (command.type !== 'replace') return [];
  const network = networkAt(command.path);
  if (network === null) return [command.path];
  // The replacement of a network also replaces the other clients for which it has leaves.
  const foreignClients = command.leaves
    .map(([path]) => clientAt(path))
    .filter((one) => coveringNetworkOf(one) !== network);
  return [command.path, ...new Set(foreignClients.map((client) => `/${client}`))];
}

export function clearsNetwork(command: TreeCommand): boolean {
  return (command.type === 'replace' ? [command.path] : clearedBy(command)).some(
    (path) => networkAt(path) !== null,
  );
}

/** `clientAt` as an SQL expression. */
export function clientSql(path: string): string {
  return `substr(${path}, 2, instr(substr(${path}, 2) || '/', '/') - 1)`;
}

/** SQL for the clients that have a mapping. */
export const MAPPED_CLIENTS = `SELECT DISTINCT ${clientSql('path')} FROM mapping`;

function prepareStatements(db: Database.Database) {
  return {
    leaves: db
      .prepare<[from: string, to: string], Leaf>(
        'SELECT path, value FROM mapping WHERE path >= ? AND path < ? ORDER BY path',
      )
      .raw(),
    leaf: db.prepare<[path: string], { readonly value: string; readonly version: Version }>(
      'SELECT value, version FROM mapping WHERE path = ? AND hidden = 0',
    ),
    rules: prepareRulesLookup(db),
    has: db
      .prepare<[from: string, to: string, client: string], 0 | 1>(
        'SELECT EXISTS (SELECT 1 FROM mapping WHERE path >= ? AND path < ?) OR EXISTS (SELECT 1 FROM rules WHERE host = ?)',
      )
      .pluck(),
    hasData: db
      .prepare<[path: string, from: string, to: string], 0 | 1>(
        'SELECT EXISTS (SELECT 1 FROM data WHERE path = ?) OR EXISTS (SELECT 1 FROM data WHERE path >= ? AND path < ?)',
      )
      .pluck(),
    mapped: db.prepare<[], string>(`${MAPPED_CLIENTS} ORDER BY 1`).pluck(),
    exceed: db
      .prepare<[number, number], 0 | 1>(
        'SELECT (SELECT 1 FROM main.mapping LIMIT 1 OFFSET ?) IS 1 OR (SELECT 1 FROM main.rules LIMIT 1 OFFSET ?) IS 1',
      )
      .pluck(),
  };
}
