import type Database from 'better-sqlite3';
import { type ClientRows, clientSql } from '../../apply/tables/client-rows.ts';
import type { ContentCommand, Obstacle, UndoCommand, WriteCommand } from '../../commands/command.ts';
import { NEXT_GRANTS_LEVEL } from '../../commands/feature-level.ts';
import { rangeBelow } from '../../commands/path.ts';
import type { Version } from '../../commands/version.ts';
import { hostNamedBy } from '../commands/host-model.ts';
import { profilePathOf } from '../commands/profile.ts';
import { type HostConflict, type HostRecord, RECORD_KINDS, type RecordKind } from '../commands/registry.ts';
import type { HostEdits } from '../hosts/host-edits.ts';
import { needsAdmin } from '../hosts/identity-guard.ts';
import { changedRecordsOf, findMissingProfile } from '../profiles/profile-plan.ts';
import { RegistryView } from '../registry/registry-view.ts';

/**
 * A record that the version changed. `removed` is 1 if the version removed the record; `before` is null if the version
 * created the record.
 */
interface KeptRecord {
  readonly kind: RecordKind;
  readonly name: string;
  readonly removed: 0 | 1;
  readonly before: string | null;
}

/** A host from its creation to its removal. A host that is added again has the same name, but another id. */
interface HostLife {
  readonly name: string;
  readonly id: string;
}

/**
 * The part of an undo that concerns records (hosts and profiles with their boot files, address ranges, networks) and the owners of
 * addresses. "The version" is always the version that is undone. Must run inside `Undo.withOldValues`.
 *
 * An undo never takes an address from a host that got it later. From `NEXT_GRANTS_LEVEL` on, an undo does return an
 * address that the version itself moved to another host, if that host is unchanged since. An undo never restores the
 * mapping or rules of an address that its host has lost. A restored host has its old ids but new address leases, so its
 * old session tokens stay invalid.
 */
export class RegistryUndo {
  readonly #stored: RegistryView;
  readonly #rows: ClientRows;
  readonly #statements: ReturnType<typeof prepareStatements>;

  constructor(db: Database.Database, rows: ClientRows) {
    this.#stored = new RegistryView(db);
    this.#rows = rows;
    this.#statements = prepareStatements(db);
  }

  /**
   * Returns the reason why the records forbid the undo; null if they allow it. No flag of the undo overrides a
   * HostConflict.
   */
  check(
    { version, overwrites, reviewedAt }: UndoCommand,
    { isByAdmin }: Pick<WriteCommand, 'isByAdmin'>,
    featureLevel: number,
  ): HostConflict | Obstacle | null {
    const records = this.#statements.records.all(version);
    const hosts = records.filter(({ kind }) => kind === 'host');
    const guardedHost = isByAdmin ? undefined : this.#findGuardedHost(version, hosts);
    if (guardedHost !== undefined) return needsAdmin(guardedHost);
    const isReturnable = featureLevel >= NEXT_GRANTS_LEVEL ? this.#returnable(hosts, version) : () => false;
    for (const kept of hosts) {
      const conflict = this.#checkHost(kept, version, isReturnable);
      if (conflict !== null) return conflict;
    }
    const restored = changedRecordsOf(records.map((kept) => ({ ...kept, value: kept.before })));
    const conflict =
      this.#findNewOwner(version, new Set(hosts.map(({ name }) => name))) ??
      findMissingProfile(this.#stored, restored);
    if (conflict !== null) return conflict;
    const changed = records.find((kept) =>
      overwrites
        ? kept.before === null &&
          (this.#stored.row(kept.kind, kept.name)?.touched ?? 0) > (reviewedAt ?? Infinity)
        : this.#hasChanged(kept, version),
    );
    return changed === undefined ? null : { type: 'overwrites', kind: changed.kind, name: changed.name };
  }

  /** Restores the records. Returns the commands that clear the addresses that hosts lose as a result. */
  restore(version: Version, hosts: HostEdits): ContentCommand[] {
    hosts.isUndoing = true;
    const lostAddresses: string[] = [];
    const records = this.#statements.records.all(version);
    for (const { kind, name, before } of records) {
      if (kind !== 'host') {
        hosts.records.record(kind, name, before);
        if (kind === 'profile' && before === null) this.#removeFiles(profilePathOf(name), hosts);
        continue;
      }
      const [present, restored] = [hosts.host(name), hostIn(before)];
      lostAddresses.push(...(present?.addresses.filter((one) => !restored?.addresses.includes(one)) ?? []));
      if (present !== null && present.id !== restored?.id) hosts.save(name, null);
      for (const address of restored?.addresses ?? []) hosts.takeFromMapped(address, name);
      // The host stays registered, because it may have a session mode or files that must not outlive it.
      hosts.save(name, restored && { ...restored, isRegistered: true });
      if (restored !== null) continue;
      hosts.records.record('session', name, null);
      this.#removeFiles(name, hosts);
    }
    // The loop above may have freed an address after it had bound that address to its earlier host. Bind it again.
    const freed = new Set(lostAddresses);
    for (const { name } of records.filter(({ kind }) => kind === 'host'))
      for (const address of hosts.host(name)?.addresses ?? [])
        if (freed.has(address) && hosts.binding(address) === null) hosts.bind(address, name);
    return lostAddresses.flatMap((client) => this.#clearLater(client, version));
  }

  #removeFiles(owner: string, { records }: HostEdits): void {
    for (const { name } of this.#stored.files(owner)) records.record('file', `${owner}/${name}`, null);
  }

  /**
   * The commands that remove the keys and rules that a client got after the version. Its other rows are restored as
   * usual.
   */
  #clearLater(client: string, version: Version): ContentCommand[] {
    const { laterKeys, laterRules } = this.#statements;
    const paths = laterKeys.all({ version, from: `/${client}/`, to: `/${client}0` });
    return [
      ...paths.map((path): ContentCommand => ({ type: 'deleteValue', tree: 'mapping', path })),
      { type: 'deleteRules', hosts: laterRules.all({ version, client }) },
    ];
  }

  /** A host that the undo changes, and that has an identity before or after the undo. */
  #findGuardedHost(version: Version, hosts: readonly KeptRecord[]): string | undefined {
    const restored = hosts.find(({ before }) => hostIn(before)?.identity !== undefined);
    if (restored !== undefined || !this.#stored.has('identity')) return restored?.name;
    const owners = this.#statements.clients
      .all({ version })
      .flatMap((client) => this.#stored.binding(client)?.host ?? []);
    return [...hosts.map(({ name }) => name), ...owners].find((name) => this.#stored.row('identity', name));
  }

  /**
   * Returns a test for whether an address is unchanged since the version. Only then may the undo take it from its new
   * owner.
   */
  #returnable(hosts: readonly KeptRecord[], version: Version): (address: string) => boolean {
    const hostsOfVersion = new Set(hosts.map(({ name }) => name));
    return (client) => {
      const owner = this.#stored.binding(client)?.host;
      if (owner !== undefined && (this.#stored.row('host', owner)?.touched ?? 0) > version) return false;
      if (owner !== undefined && this.#stored.host(owner)?.isRegistered) return hostsOfVersion.has(owner);
      return this.#statements.hasLater.get({ version, client, ...rangeBelow(`/${client}`) }) === 0;
    };
  }

  /**
   * Checks one host that the version changed. The conflict is `taken` if an address that the host would get back is in
   * use. It is `movedOn` if the host was removed or replaced later, or has changed again and does not have such an
   * address.
   */
  #checkHost(
    kept: KeptRecord,
    version: Version,
    isReturnable: (address: string) => boolean,
  ): HostConflict | null {
    const { name } = kept;
    const present = this.#stored.host(name);
    const restored = hostIn(kept.before);
    const addressesToReturn =
      restored?.addresses.filter((one) => present?.id !== restored.id || !present.addresses.includes(one)) ??
      [];
    for (const address of addressesToReturn) {
      const owner = this.#stored.binding(address)?.host;
      if ((owner !== undefined || this.#rows.has(address)) && !isReturnable(address))
        return { cause: 'taken', host: owner ?? '', address };
    }
    // Only the rows that the version changed are kept. They can't rebuild an address or a host that was removed later.
    const wasRemovedOrReplaced =
      present === undefined
        ? kept.removed === 0 && restored !== null
        : present.id !== restored?.id && present.born > version;
    const hasMovedOn =
      wasRemovedOrReplaced || (addressesToReturn.length > 0 && this.#hasChanged(kept, version));
    return hasMovedOn ? { cause: 'movedOn', host: name, address: '' } : null;
  }

  /**
   * Finds an address whose mapping or rules the version changed, and that has since left its host or got another host.
   */
  #findNewOwner(version: Version, hostsOfVersion: ReadonlySet<string>): HostConflict | null {
    let earlier: ReadonlyMap<string, HostLife> | undefined;
    for (const address of this.#statements.clients.all({ version })) {
      const binding = this.#stored.binding(address);
      if (binding !== undefined && (binding.since <= version || hostsOfVersion.has(binding.host))) continue;
      earlier ??= this.#ownersAt(version);
      const owner = earlier.get(address);
      if (binding === undefined) {
        // The address has left its host. If it got its mapping back, the next guest with it would read that host's
        // data.
        if (owner !== undefined) return { cause: 'movedOn', host: owner.name, address };
        continue;
      }
      if (owner !== undefined && this.#stored.host(binding.host)?.id === owner.id) continue;
      const taken = { cause: 'taken', host: binding.host, address } as const;
      if (this.#stored.host(binding.host)?.isRegistered) return taken;
      // A host that is not registered is treated as a new owner only if the version removed the key `node` of another
      // host.
      const removed = hostNamedBy(this.#statements.removedTarget.get(version, `/${address}/node`) ?? '');
      if (removed !== null && removed !== binding.host) return taken;
    }
    return null;
  }

  /** The owner of each address right after the version. Has only the hosts whose records have changed since. */
  #ownersAt(version: Version): Map<string, HostLife> {
    const owners = new Map<string, HostLife>();
    for (const [name, text] of this.#statements.hostsAt.iterate({ version })) {
      const host = hostIn(text);
      if (host === null || host.born > version) continue;
      for (const address of host.addresses) owners.set(address, { name, id: host.id });
    }
    return owners;
  }

  #hasChanged({ kind, name, removed, before }: KeptRecord, version: Version): boolean {
    const row = this.#stored.row(kind, name);
    if (row === undefined) return removed === 0;
    // Undoing the creation of a host removes everything that it got later, so a later change of any part counts.
    return (before === null ? row.touched : row.version) > version;
  }
}

function hostIn(text: string | null): HostRecord | null {
  return JSON.parse(text ?? 'null');
}

function prepareStatements(db: Database.Database) {
  const kinds = RECORD_KINDS.map((kind) => `'${kind}'`).join(', ');
  const kept = 'FROM kept WHERE kept.version = :version AND kind =';
  return {
    records: db.prepare<[version: number], KeptRecord>(
      `SELECT kind, name, removed, before FROM main.kept WHERE version = ? AND kind IN (${kinds}) ORDER BY kind, name`,
    ),
    clients: db
      .prepare<{ version: number }, string>(
        `SELECT ${clientSql('name')} ${kept} 'mapping' UNION SELECT name ${kept} 'rules' ORDER BY 1`,
      )
      .pluck(),
    // The records right after the version: the old values of each host's first later change. If that change removed
    // nothing, its old values are only in the history.
    hostsAt: db
      .prepare<{ version: number }, [name: string, before: string | null]>(
        `SELECT name, before, min(version) FROM (
           SELECT name, before, undo.version FROM undo JOIN main.kept ON kept.version = undo.version AND kind = 'host'
           WHERE undo.version > :version
           UNION ALL SELECT value ->> 1, value ->> 2, version FROM history, json_each(changes)
           WHERE version > :version AND instr(changes, '["host",') AND value ->> 0 = 'host' AND json_array_length(value) > 2
         ) GROUP BY name`,
      )
      .raw(),
    removedTarget: db
      .prepare<[version: number, path: string], string>(
        "SELECT before FROM kept WHERE version = ? AND kind = 'mapping' AND name = ? AND removed = 1",
      )
      .pluck(),
    hasLater: db
      .prepare<{ version: number; client: string; from: string; to: string }, 0 | 1>(
        `SELECT EXISTS (SELECT 1 FROM mapping WHERE path >= :from AND path < :to AND version > :version)
           OR EXISTS (SELECT 1 FROM rules WHERE host = :client AND version > :version)`,
      )
      .pluck(),
    laterKeys: db
      .prepare<{ version: number; from: string; to: string }, string>(
        `SELECT path FROM mapping WHERE path >= :from AND path < :to AND version > :version
         AND NOT EXISTS (SELECT 1 ${kept} 'mapping' AND name = path) ORDER BY path`,
      )
      .pluck(),
    laterRules: db
      .prepare<{ version: number; client: string }, string>(
        `SELECT host FROM rules WHERE host = :client AND version > :version AND NOT EXISTS (SELECT 1 ${kept} 'rules' AND name = host)`,
      )
      .pluck(),
  };
}
