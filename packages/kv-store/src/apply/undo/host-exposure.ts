import type Database from 'better-sqlite3';
import { isSameGrant, nextGrant } from '../../commands/host-model.ts';
import { type Grant, type HostRecord, networkNameOf } from '../../commands/registry.ts';
import type { Version } from '../../commands/version.ts';
import { ClientRows } from '../hosts/client-rows.ts';
import { type AccessPrior, EarlierAccess } from '../hosts/earlier-access.ts';
import { RegistryView } from '../hosts/registry-view.ts';

/**
 * Finds hosts to which an undo would expose data, in ways that the rows of mappings and rules don't show. Since the
 * undone version, a host may have got a new life or tenant, a new network, or another grant for its next address.
 */
export class HostExposure {
  readonly #rows: ClientRows;
  readonly #registry: RegistryView;
  readonly #changed: Database.Statement<[version: number], [name: string, host: string]>;
  readonly #priors: Database.Statement<{ version: number }, AccessPrior>;

  constructor(db: Database.Database) {
    this.#rows = new ClientRows(db);
    this.#registry = new RegistryView(db);
    this.#changed = db
      .prepare<[number], [string, string]>(
        "SELECT name, value FROM registry WHERE kind = 'host' AND version > ? ORDER BY name",
      )
      .raw();
    // The values right after the version: the old values of each name's first later change.
    // Only the history has those of versions that removed nothing.
    const kinds = "('host', 'mapping', 'rules')";
    this.#priors = db
      .prepare<{ version: number }, AccessPrior>(
        `SELECT kind, name, before, min(version) FROM (
           SELECT kind, name, before, undo.version FROM undo JOIN main.kept ON kept.version = undo.version AND kind IN ${kinds}
           WHERE undo.version > :version
           UNION ALL SELECT value ->> 0, value ->> 1, value ->> 2, version FROM history, json_each(changes)
           WHERE version > :version AND value ->> 0 IN ${kinds} AND json_array_length(value) > 2
         ) GROUP BY kind, name`,
      )
      .raw();
  }

  /** Returns the first such host; null if there is none. `shows` tests whether a grant shows the restored data. */
  findReader(version: Version, shows: (grant: Grant) => boolean): string | null {
    const present = new EarlierAccess(this.#rows, this.#registry);
    let earlier: EarlierAccess | undefined;
    for (const [name, text] of this.#changed.all(version)) {
      const host: HostRecord = JSON.parse(text);
      const grants = present.grantsOf(host);
      const waiting = host.networks.filter(
        (network) =>
          !host.addresses.some((address) => networkNameOf(address) === network) &&
          shows(nextGrant(grants, network)),
      );
      const isReading = grants.addresses.some(([, grant]) => shows(grant));
      if (waiting.length === 0 && !isReading) continue;
      earlier ??= new EarlierAccess(this.#rows, this.#registry, this.#priors.all({ version }));
      const old = earlier.host(name);
      if (old?.id !== host.id || old.tenant !== host.tenant) return name;
      const had = earlier.grantsOf(old);
      const isNew = (network: string): boolean =>
        !old.networks.includes(network) || !isSameGrant(nextGrant(had, network), nextGrant(grants, network));
      if (waiting.some(isNew)) return name;
    }
    return null;
  }
}
