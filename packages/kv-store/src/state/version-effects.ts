import type Database from 'better-sqlite3';
import { ClientRows } from '../apply/client-rows.ts';
import { type AccessPrior, EarlierAccess } from '../apply/earlier-access.ts';
import { asideTables } from '../apply/large-edits.ts';
import { decodeValues, type PriorValue } from '../apply/prior-values.ts';
import { RegistryView } from '../apply/registry-view.ts';
import type { HostGrants } from '../commands/host-model.ts';
import { rangeBelow, segmentsOf } from '../commands/path.ts';
import { clientAt, dataPathOf, type Grant, type HostRecord } from '../commands/registry.ts';
import type { Version } from '../commands/version.ts';

/** Everything that decides what the machines of a host see, and who they are. */
export interface HostAccess extends HostGrants, Pick<HostRecord, 'id' | 'tenant' | 'networks'> {
  readonly session: string | null;
}

interface Both<Value> {
  readonly name: string;
  readonly before: Value;
  readonly after: Value;
}

/** A part of a version that may change who reads what. */
export type AccessChange =
  /** `hasOlderData`: the host is new, and its branch has values from before this version. */
  | ({ readonly type: 'host'; readonly hasOlderData: boolean } & Both<HostAccess | null>)
  /** An address that now has no registered host. */
  | ({ readonly type: 'client' } & Both<Grant>)
  | ({ readonly type: 'range' } & Both<Grant | null>)
  | ({ readonly type: 'network' } & Both<string | null>)
  /** An undo has restored values in the branch of a host that is younger than they are. */
  | { readonly type: 'restored'; readonly name: string; readonly after: HostAccess }
  /** The old values were not kept. */
  | { readonly type: 'unknown' };

/** A registered host that a version removed. */
export type EndedHost = readonly [name: string, host: HostRecord];

/** Reads what a version has done, from its old values and the present rows. Must run inside a transaction. */
export class VersionEffects {
  readonly #db: Database.Database;
  readonly #rows: ClientRows;
  readonly #registry: RegistryView;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database) {
    this.#db = db;
    this.#rows = new ClientRows(db);
    this.#registry = new RegistryView(db);
    this.#statements = prepareStatements(db);
  }

  /** Undefined if the history lacks the version. */
  author(version: Version): string | undefined {
    return this.#statements.author.get(version);
  }

  grant(client: string): Grant {
    return this.#rows.grant(client);
  }

  /** The old values in the history; null if it has only names, or nothing. */
  listed(version: Version): readonly PriorValue[] | null {
    const text = this.#statements.changes.get(version);
    return text == null ? null : decodeValues(text);
  }

  /** The old values that are kept for an undo, data and files last. Lacks those of a very large deletion. */
  *kept(version: Version): Generator<AccessPrior> {
    yield* this.#statements.keptAccess.iterate(version);
    for (const kind of ['file', 'data']) yield* this.#statements.keptOf.iterate(version, kind);
  }

  /** Whether the version was a very large deletion. */
  hasTables(version: Version): boolean {
    return asideTables(this.#db, version).length > 0;
  }

  /** The hosts that the next versions after `after` removed, as far as they are kept. `last` is null after the newest. */
  endedHosts(after: number, versions: number): { readonly hosts: EndedHost[]; readonly last: number | null } {
    const last = this.#statements.lastKept.get(after, versions) ?? null;
    const rows = last === null ? [] : this.#statements.ended.all(after, last);
    return { hosts: rows.map(([name, text]) => [name, JSON.parse(text)]), last };
  }

  /** Yields undefined where it has worked without a result. `undone` is the version that this one undid. */
  *accessChanges(version: Version, undone: Version | null): Generator<AccessChange | undefined> {
    const listed = this.listed(version);
    if (listed === null && this.#statements.hasKept.get(version) === undefined) {
      yield { type: 'unknown' };
      return;
    }
    const priors: readonly AccessPrior[] =
      listed?.flatMap(([kind, name, before]) =>
        kind === 'data' || kind === 'file' ? [] : [[kind, name, before] as const],
      ) ?? this.#statements.keptAccess.all(version);
    const earlier = new EarlierAccess(this.#rows, this.#registry, priors);
    const present = new EarlierAccess(this.#rows, this.#registry);
    const [hosts, clients] = [new Set<string>(), new Set<string>()];
    for (const [kind, name, before] of priors) {
      if (kind === 'mapping' || kind === 'rules') clients.add(kind === 'rules' ? name : clientAt(name));
      else if (kind === 'network') yield { type: kind, name, before, after: present.record(kind, name) };
      else if (kind !== 'range') hosts.add(name);
      else {
        const after = this.#registry.range(name) ?? null;
        yield { type: kind, name, before: JSON.parse(before ?? 'null'), after };
      }
    }
    for (const name of clients) {
      const owner = this.#registry.binding(name)?.host;
      const isOwned = owner !== undefined && (hosts.has(owner) || present.host(owner)?.isRegistered);
      if (isOwned) hosts.add(owner);
      yield isOwned
        ? undefined
        : { type: 'client', name, before: earlier.grant(name), after: present.grant(name) };
    }
    for (const name of hosts) {
      const [before, after] = [accessOf(earlier, name), accessOf(present, name)];
      const hasOlderData = after !== null && after.id !== before?.id && this.#hasOlderData(name, version);
      yield { type: 'host', name, before, after, hasOlderData };
    }
    if (undone !== null) yield* this.#restored(listed ?? [], { version, undone, present });
  }

  *#restored(
    priors: readonly PriorValue[],
    { version, undone, present }: { version: Version; undone: Version; present: EarlierAccess },
  ): Generator<AccessChange | undefined> {
    const paths = priors.flatMap(([kind, path, , removed]) => (kind === 'data' && !removed ? path : []));
    for (const [name] of Map.groupBy(paths, hostAbove)) {
      const born = present.host(name)?.born ?? undone;
      const after = born > undone && born < version ? accessOf(present, name) : null;
      yield after === null ? undefined : { type: 'restored', name, after };
    }
  }

  #hasOlderData(host: string, version: Version): boolean {
    const path = dataPathOf(host);
    return this.#statements.older.get({ path, ...rangeBelow(path), version }) === 1;
  }
}

/** Empty for a path outside the branches of hosts. */
function hostAbove(path: string): string {
  const [top, name = ''] = segmentsOf(path);
  return top === 'nodes' ? name : '';
}

function accessOf(state: EarlierAccess, name: string): HostAccess | null {
  const host = state.host(name);
  if (host === null) return null;
  const { id, tenant, networks } = host;
  return { id, tenant, networks, session: state.record('session', name), ...state.grantsOf(host) };
}

function prepareStatements(db: Database.Database) {
  const kept = 'SELECT kind, name, before FROM main.kept WHERE version = ? AND kind';
  return {
    author: db.prepare<[version: number], string>('SELECT author FROM history WHERE version = ?').pluck(),
    changes: db
      .prepare<[version: number], string | null>('SELECT changes FROM history WHERE version = ?')
      .pluck(),
    hasKept: db.prepare<[version: number], 1>('SELECT 1 FROM undo WHERE version = ? AND expired = 0'),
    keptAccess: db
      .prepare<[version: number], AccessPrior>(
        `${kept} IN ('host', 'mapping', 'network', 'range', 'rules', 'session')`,
      )
      .raw(),
    keptOf: db.prepare<[version: number, kind: string], AccessPrior>(`${kept} = ?`).raw(),
    lastKept: db
      .prepare<[after: number, limit: number], number | null>(
        'SELECT max(version) FROM (SELECT version FROM undo WHERE version > ? ORDER BY version LIMIT ?)',
      )
      .pluck(),
    ended: db
      .prepare<[after: number, last: number], [name: string, before: string]>(
        `SELECT name, before FROM undo JOIN main.kept ON kept.version = undo.version AND kind = 'host'
         WHERE undo.version > ? AND undo.version <= ? AND removed = 1 AND before IS NOT NULL`,
      )
      .raw(),
    older: db
      .prepare<{ path: string; from: string; to: string; version: number }, 0 | 1>(
        `SELECT EXISTS (SELECT 1 FROM data WHERE path = :path AND version < :version)
           OR EXISTS (SELECT 1 FROM data WHERE path >= :from AND path < :to AND version < :version)`,
      )
      .pluck(),
  };
}
