import type Database from 'better-sqlite3';
import type { PriorValue } from '../../apply/history/history-changes.ts';
import { ClientRows } from '../../apply/tables/client-rows.ts';
import { clientAt, networkNameOf } from '../../commands/client.ts';
import { isUndo, type Operations } from '../../commands/command.ts';
import { NEXT_GRANTS_LEVEL } from '../../commands/feature-level.ts';
import type { Grant } from '../../commands/grant.ts';
import { rangeBelow, segmentsOf } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import type { VersionRows } from '../../state/version-rows.ts';
import { type HostGrants, hostNamedBy, hostShownBy } from '../commands/host-model.ts';
import {
  dataPathOf,
  type HostRecord,
  type PutHost,
  RECORD_KINDS,
  type RecordKind,
} from '../commands/registry.ts';
import { firstGrantOf, hostsToRegister } from '../planning/registration.ts';
import { RegistryView } from '../registry/registry-view.ts';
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
  /** `hasOlderData`: the host is new, and its branch `/nodes/NAME` has values from before this version. */
  | ({ readonly type: 'host'; readonly hasOlderData: boolean } & BeforeAndAfter<HostAccess | null>)
  /**
   * An address that now has no registered host. `hasOlderData` is about the branch that its key `node` newly leads to.
   */
  | ({ readonly type: 'client'; readonly hasOlderData: boolean } & BeforeAndAfter<Grant>)
  | ({ readonly type: 'range' } & BeforeAndAfter<Grant | null>)
  | ({ readonly type: 'network' } & BeforeAndAfter<string | null>)
  /**
   * An undo has restored values of a host that has changed since. From `NEXT_GRANTS_LEVEL` on, the undo itself checks
   * for such exposure, so this occurs only below that level.
   */
  | { readonly type: 'restored'; readonly name: string; readonly after: HostAccess }
  /** The old values were not kept. */
  | { readonly type: 'unknown' };

/** A host that a version removed. If only a removed key `node` led to its data, its id and tenant are empty. */
export type EndedHost = readonly [name: string, host: Pick<HostRecord, 'id' | 'networks' | 'tenant'>];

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
  readonly #versions: VersionRows;
  readonly #rows: ClientRows;
  readonly #registry: RegistryView;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database, versions: VersionRows) {
    this.#versions = versions;
    this.#rows = new ClientRows(db);
    this.#registry = new RegistryView(db);
    this.#statements = prepareStatements(db);
  }

  grant(client: string): Grant {
    return this.#rows.grant(client);
  }

  /**
   * Checks the next `limit` addresses of hosts after `after`, and returns the wide ones: those that may read another
   * host's data. It only searches the texts of their grants, so it may return too many. `last` is null after the last
   * address.
   */
  wideAddresses(after: string, limit: number): { readonly names: string[]; readonly last: string | null } {
    const last = this.#statements.lastAddress.get(after, limit) ?? null;
    return { names: last === null ? [] : this.#statements.wide.all(after, last), last };
  }

  /** Whether this is the address of a host that `wideAddresses` would leave out. */
  isNarrowAddress(client: string): boolean {
    return this.#statements.narrow.get(client) !== undefined;
  }

  /** The records that the version changed, from the values kept for its undo. Only hosts and profiles have their text. */
  keptRecords(version: Version): KeptRecord[] {
    return RECORD_KINDS.flatMap((kind) => this.#statements.keptRecords.all(version, kind));
  }

  /** The old values that are kept for an undo, data and files last. Does not include the values of a very large deletion. */
  *kept(version: Version): Generator<AccessPrior> {
    yield* this.#statements.keptAccess.iterate(version);
    for (const kind of ['profile', 'file', 'data']) yield* this.#statements.keptOf.iterate(version, kind);
  }

  /** The current mappings, rules and records, with these old values put back. */
  earlier(priors: Iterable<AccessPrior>): EarlierAccess {
    return new EarlierAccess(this.#rows, this.#registry, priors);
  }

  /**
   * Looks at the next `versions` versions after `after` whose old values are kept for an undo, and returns the hosts
   * that they removed. `last` is the last version that it looked at; null if there was none.
   */
  endedHosts(after: number, versions: number): { readonly hosts: EndedHost[]; readonly last: number | null } {
    const last = this.#statements.lastKept.get(after, versions) ?? null;
    const rows = last === null ? [] : this.#statements.ended.all(after, last);
    const hosts = rows.flatMap(([kind, name, before]): EndedHost[] => {
      if (kind === 'host') return [[name, JSON.parse(before)]];
      const [client, host] = [clientAt(name), hostNamedBy(before)];
      const isNodeKey = host !== null && name === `/${client}/node`;
      return isNodeKey ? [[host, { id: '', networks: [networkNameOf(client)], tenant: '' }]] : [];
    });
    return { hosts, last };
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
    else yield* this.accessChanges(version, isUndo(operations) ? operations[0].version : null);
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
    const { id, born, tenant, networks, parked, profiles } = record;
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
    return { type: 'host', name, before: null, after, hasOlderData: this.#hasOlderData(name, born) };
  }

  /**
   * Yields the changes of access that a version made. Also yields undefined between steps, so that the caller can
   * pause. `undone` is the version that this one undid, if it is an undo.
   *
   * A changed mapping or rule list is reported as a change of the client's host, if that host is registered or has
   * changed too. Otherwise it is reported as a change of the client.
   */
  *accessChanges(version: Version, undone: Version | null): Generator<AccessChange | undefined> {
    const listed = this.#versions.listed(version);
    if (undone !== null) yield* this.#restored(listed, version, undone);
    if (listed === null && this.#statements.hasKept.get(version) === undefined) {
      yield { type: 'unknown' };
      return;
    }
    const priors: readonly AccessPrior[] =
      listed?.flatMap(([kind, name, before]) =>
        kind === 'data' || kind === 'file' || kind === 'profile' ? [] : [[kind, name, before] as const],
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
        : this.#ofClient({ name, before: earlier.grant(name), after: present.grant(name) }, version);
    }
    for (const name of hosts) {
      const [before, after] = [accessOf(earlier, name), accessOf(present, name)];
      const hasOlderData = after !== null && after.id !== before?.id && this.#hasOlderData(name, version);
      yield { type: 'host', name, before, after, hasOlderData };
    }
  }

  #ofClient(change: BeforeAndAfter<Grant>, version: Version): AccessChange {
    const host = hostShownBy(change.after);
    const showsOtherHost = host !== null && host !== hostShownBy(change.before);
    return { type: 'client', ...change, hasOlderData: showsOtherHost && this.#hasOlderData(host, version) };
  }

  /**
   * Yields the `restored` changes of an undo. Without a list of the restored values, each changed host that has data is
   * reported.
   */
  *#restored(
    listed: readonly PriorValue[] | null,
    version: Version,
    undone: Version,
  ): Generator<AccessChange | undefined> {
    if ((this.#statements.level.get() ?? 0) >= NEXT_GRANTS_LEVEL) return;
    const paths = listed?.flatMap(([kind, path, , removed]) => (kind === 'data' && !removed ? path : []));
    const names = paths ? new Set(paths.map(hostAbove)) : this.#statements.changedHosts.all(undone);
    const present = new EarlierAccess(this.#rows, this.#registry);
    for (const name of names) {
      const changed = this.#registry.row('host', name)?.version ?? undone;
      const isRestored = changed > undone && changed < version && this.#hasOlderData(name, version + 1);
      const after = isRestored ? accessOf(present, name) : null;
      yield after === null ? undefined : { type: 'restored', name, after };
    }
  }

  #hasOldValues(version: Version): boolean {
    const { isListed, hasKept } = this.#statements;
    return isListed.get(version) === 1 || hasKept.get(version) !== undefined;
  }

  #hasOlderData(host: string, version: number): boolean {
    const path = dataPathOf(host);
    const { from, to } = rangeBelow(path);
    return this.#statements.older.get(path, version, from, to, version) === 1;
  }
}

/** Returns NAME for a path at or below `/nodes/NAME`; empty for any other path. */
export function hostAbove(path: string): string {
  const [top, name = ''] = segmentsOf(path);
  return top === 'nodes' ? name : '';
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

/** SQL for addresses of hosts, with their rules and the branch of their `own` data. */
function addressesWith(condition: string): string {
  return `(SELECT name, '/nodes/' || (value ->> 'host') AS own FROM registry WHERE kind = 'address' AND ${condition})
    LEFT JOIN rules ON rules.host = name`;
}

/**
 * SQL: whether an address may read data of another host. With rules, that is so if a rule's path starts with `/nodes`
 * and is not the host's own branch, starts with a wildcard, or is the root. Without rules, it is so if a mapping target
 * other than the host's own branch contains `nodes` or a segment with a leading dot, or could be the root. These
 * searches also work for layers (a JSON list of paths), and for paths that are not canonical.
 */
const MAY_BE_WIDE = `iif(rules.host IS NOT NULL,
  instr(replace(rules, '"' || own || '"', ''), '"/nodes') OR instr(rules, '"/*') OR instr(rules, '"/"'),
  EXISTS (SELECT 1 FROM mapping WHERE path >= '/' || name || '/' AND path < '/' || name || '0' AND value != own
    AND (instr(value, 'nodes') OR instr(value, '/.') OR instr(value, '/"') OR trim(value, '/') = '')))`;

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
      .prepare<[version: number], AccessPrior>(
        `${kept} IN ('host', 'mapping', 'network', 'range', 'rules', 'session')`,
      )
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
    // Finds removed host records, and removed keys `node`. A key is left out if the same version changed the record of
    // the host that the key led to (`substr` cuts off `/nodes/`): the record then tells whether the host was removed.
    ended: db
      .prepare<[after: number, last: number], [kind: string, name: string, before: string]>(
        `SELECT kind, name, before FROM undo JOIN kept ON kept.version = undo.version AND kind IN ('host', 'mapping')
         WHERE undo.version > ? AND undo.version <= ? AND removed = 1 AND before IS NOT NULL
           AND (kind = 'host' OR name GLOB '*/node' AND NOT EXISTS (SELECT 1 FROM kept AS record
             WHERE record.version = undo.version AND record.kind = 'host' AND record.name = substr(kept.before, 8)))`,
      )
      .raw(),
    lastAddress: db
      .prepare<[after: string, limit: number], string | null>(
        "SELECT max(name) FROM (SELECT name FROM registry WHERE kind = 'address' AND name > ? ORDER BY name LIMIT ?)",
      )
      .pluck(),
    wide: db
      .prepare<[after: string, last: string], string>(
        `SELECT name FROM ${addressesWith('name > ? AND name <= ?')} WHERE ${MAY_BE_WIDE}`,
      )
      .pluck(),
    // Without the plus, SQLite compiles the statement again for each run.
    narrow: db
      .prepare<[name: string], 1>(`SELECT 1 FROM ${addressesWith('name = +?')} WHERE NOT ${MAY_BE_WIDE}`)
      .pluck(),
    level: db.prepare<[], number>('SELECT feature_level FROM state').pluck(),
    changedHosts: db
      .prepare<[version: number], string>("SELECT name FROM registry WHERE kind = 'host' AND version > ?")
      .pluck(),
    older: db
      .prepare<[path: string, version: number, from: string, to: string, version: number], 0 | 1>(
        `SELECT EXISTS (SELECT 1 FROM data WHERE path = ? AND version < ?)
           OR EXISTS (SELECT 1 FROM data WHERE path >= ? AND path < ? AND version < ?)`,
      )
      .pluck(),
  };
}
