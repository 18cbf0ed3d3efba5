import type Database from 'better-sqlite3';
import { ClientRows } from '../../apply/tables/client-rows.ts';
import { clientAt } from '../../commands/client.ts';
import type { ContentCommand, Operations } from '../../commands/command.ts';
import type { Grant } from '../../commands/grant.ts';
import type { Version } from '../../commands/version.ts';
import type { VersionRows } from '../../state/version-rows.ts';
import type { HostGrants } from '../commands/host-model.ts';
import type { HostConflict } from '../commands/registry.ts';
import { type HostRecord, type PutHost, RECORD_KINDS, type RecordKind } from '../commands/registry.ts';
import { firstGrantOf, hostsToRegister } from '../planning/registration.ts';
import { RegistryView } from '../registry/registry-view.ts';
import { createLevel10Check } from '../tenants/level-10-check.ts';
import { type AccessPrior, EarlierAccess } from './earlier-access.ts';

/** Everything that decides what the guests of a host see, and who they are. */
export interface HostAccess extends HostGrants, Pick<HostRecord, 'id' | 'tenant' | 'networks' | 'profiles'> {
  readonly session: string | null;
}

interface BeforeAndAfter<Value> {
  readonly name: string;
  readonly before: Value;
  readonly after: Value;
}

/** A part of a version that may change who reads what. */
export type AccessChange =
  | ({ readonly type: 'host' } & BeforeAndAfter<HostAccess | null>)
  /** An address that now has no registered host. */
  | ({ readonly type: 'client' } & BeforeAndAfter<Grant>)
  | ({ readonly type: 'range' } & BeforeAndAfter<Grant | null>)
  | ({ readonly type: 'network' } & BeforeAndAfter<string | null>)
  /** The old values were not kept. */
  | { readonly type: 'unknown' };

const ACCESS_KINDS = ['host', 'mapping', 'network', 'range', 'rules', 'session'];

interface KeptRecord {
  readonly kind: RecordKind;
  readonly path: string;
  readonly before: string | null;
}

/**
 * Reads which records a version has changed, and who gained which access, from its old values and the current rows.
 * The manage API uses it inside a preview, and after a real write. Must run inside a transaction.
 */
export class VersionEffects {
  readonly #db: Database.Database;
  readonly #versions: VersionRows;
  readonly #rows: ClientRows;
  readonly #registry: RegistryView;
  readonly #statements: ReturnType<typeof prepareStatements>;
  #level10Check: ReturnType<typeof createLevel10Check> | null = null;

  constructor(db: Database.Database, versions: VersionRows) {
    this.#db = db;
    this.#versions = versions;
    this.#rows = new ClientRows(db);
    this.#registry = new RegistryView(db);
    this.#statements = prepareStatements(db);
  }

  grant(client: string): Grant {
    return this.#rows.grant(client);
  }

  /** The records that the version changed, from the values kept for its undo. Only hosts and profiles have their text. */
  keptRecords(version: Version): KeptRecord[] {
    return RECORD_KINDS.flatMap((kind) => this.#statements.keptRecords.all(version, kind));
  }

  /** The old values that are kept for an undo, data and files last. Does not include the values of a very large deletion. */
  *kept(version: Version): Generator<AccessPrior> {
    yield* this.#statements.keptAccess.iterate(version);
    for (const kind of ['profile', 'tenant', 'exposure', 'file', 'data'])
      yield* this.#statements.keptOf.iterate(version, kind);
  }

  /** The current mappings, rules and records, with these old values put back. */
  earlier(priors: Iterable<AccessPrior>): EarlierAccess {
    return new EarlierAccess(this.#rows, this.#registry, priors);
  }

  /**
   * Looks at the next `versions` versions after `after` whose old values are kept for an undo, and returns the ids of the
   * hosts that they removed. `last` is the last version that it looked at; null if there was none.
   */
  removedHosts(after: number, versions: number): { readonly ids: string[]; readonly last: number | null } {
    const last = this.#statements.lastKept.get(after, versions) ?? null;
    return { ids: last === null ? [] : this.#statements.removedHosts.all(after, last), last };
  }

  /** See `createLevel10Check`. */
  findTenantConflict(operations: readonly ContentCommand[]): HostConflict | null {
    this.#level10Check ??= createLevel10Check(this.#db);
    return this.#level10Check(operations);
  }

  hasData(path: string): boolean {
    return this.#rows.hasData(path);
  }

  /**
   * Like `accessChanges` for a write with these operations that resulted in `version`. For a registration (a write that
   * only adds new hosts), the changes follow from the operations. That saves reading its old values and the rows that
   * it has added.
   */
  *accessChangesBy(operations: Operations, version: Version): Generator<AccessChange | undefined> {
    const found = hostsToRegister(operations);
    const hosts = found !== null && this.#hasOldValues(version) ? found : null;
    const changes: AccessChange[] = [];
    for (const put of hosts ?? []) {
      const record = this.registeredBy(put.name, version);
      if (record === null) break;
      changes.push(this.accessOfNew(put, record));
      yield;
    }
    if (changes.length === hosts?.length) yield* changes;
    else yield* this.accessChanges(version);
  }

  /** The record of a host that this version has added, and that is unchanged since; else null. */
  registeredBy(name: string, version: Version): HostRecord | null {
    const row = this.#registry.row('host', name);
    const record: HostRecord | null = row?.touched === version ? JSON.parse(row.value) : null;
    return record?.born === version && record.isRegistered ? record : null;
  }

  /** The change of access that a registration makes for one of its hosts. */
  accessOfNew(put: PutHost, record: HostRecord): Extract<AccessChange, { type: 'host' }> {
    const { name, session = null } = put;
    const { id, tenant, networks, parked, profiles } = record;
    const grant = firstGrantOf(put);
    const addresses = record.addresses.map((address) => [address, grant] as const);
    const after = {
      id,
      tenant,
      networks,
      session,
      addresses,
      parked,
      next: [],
      ...(profiles && { profiles }),
    };
    return { type: 'host', name, before: null, after };
  }

  /**
   * Yields the changes of access that a version made. Also yields undefined between steps, so that the caller can
   * pause.
   *
   * A changed mapping or rule list is reported as a change of the client's host, if that host is registered or has
   * changed too. Otherwise it is reported as a change of the client.
   */
  *accessChanges(version: Version): Generator<AccessChange | undefined> {
    const listed = this.#versions.listed(version);
    if (listed === null && this.#statements.hasKept.get(version) === undefined) {
      yield { type: 'unknown' };
      return;
    }
    const priors: readonly AccessPrior[] =
      listed?.flatMap(([kind, name, before]) =>
        ACCESS_KINDS.includes(kind) ? [[kind, name, before] as const] : [],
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
      const isReportedWithHost =
        owner !== undefined && (hosts.has(owner) || present.host(owner)?.isRegistered);
      if (isReportedWithHost) hosts.add(owner);
      yield isReportedWithHost
        ? undefined
        : { type: 'client', name, before: earlier.grant(name), after: present.grant(name) };
    }
    for (const name of hosts)
      yield { type: 'host', name, before: accessOf(earlier, name), after: accessOf(present, name) };
  }

  #hasOldValues(version: Version): boolean {
    const { isListed, hasKept } = this.#statements;
    return isListed.get(version) === 1 || hasKept.get(version) !== undefined;
  }
}

function accessOf(state: EarlierAccess, name: string): HostAccess | null {
  const host = state.host(name);
  if (host === null) return null;
  const { id, tenant, networks, profiles } = host;
  return {
    id,
    tenant,
    networks,
    session: state.record('session', name),
    ...state.grantsOf(host),
    ...(profiles && { profiles }),
  };
}

function prepareStatements(db: Database.Database) {
  const kept = 'SELECT kind, name, before FROM kept WHERE version = ? AND kind';
  return {
    isListed: db
      .prepare<[version: number], 0 | 1 | null>(
        "SELECT json_array_length(changes, '$[0]') > 2 FROM history WHERE version = ?",
      )
      .pluck(),
    hasKept: db.prepare<[version: number], 1>('SELECT 1 FROM undo WHERE version = ? AND expired = 0'),
    keptAccess: db
      .prepare<[version: number], AccessPrior>(`${kept} IN ('${ACCESS_KINDS.join("', '")}')`)
      .raw(),
    keptOf: db.prepare<[version: number, kind: string], AccessPrior>(`${kept} = ?`).raw(),
    keptRecords: db.prepare<[version: number, kind: RecordKind], KeptRecord>(
      "SELECT kind, name AS path, iif(kind IN ('host', 'profile'), before, NULL) AS before FROM kept WHERE version = ? AND kind = ?",
    ),
    lastKept: db
      .prepare<[after: number, limit: number], number | null>(
        'SELECT max(version) FROM (SELECT version FROM undo WHERE version > ? ORDER BY version LIMIT CAST(? AS INTEGER))',
      )
      .pluck(),
    removedHosts: db
      .prepare<[after: number, last: number], string>(
        `SELECT before ->> 'id' FROM undo JOIN kept ON kept.version = undo.version AND kind = 'host'
         WHERE undo.version > ? AND undo.version <= ? AND removed = 1 AND before IS NOT NULL`,
      )
      .pluck(),
  };
}
