import type Database from 'better-sqlite3';
import { ClientRows } from '../../apply/tables/client-rows.ts';
import { networkNameOf } from '../../commands/client.ts';
import { type Grant, isSameGrant } from '../../commands/grant.ts';
import type { Version } from '../../commands/version.ts';
import { type AccessPrior, EarlierAccess } from '../access/earlier-access.ts';
import { nextGrant } from '../commands/host-model.ts';
import { PROFILE_KEY, profilePathOf } from '../commands/profile.ts';
import type { HostRecord } from '../commands/registry.ts';
import { RegistryView } from '../registry/registry-view.ts';

/**
 * Finds ranges and hosts to which an undo would expose data, in ways that the rows of mappings and rules don't show. Since the
 * undone version, a host may have been added, or removed and added again, which gives it a new id. It may also have
 * received a new tenant, a new network, or another grant for its next address.
 */
export class HostExposure {
  readonly #rows: ClientRows;
  readonly #registry: RegistryView;
  readonly #changed: Database.Statement<[version: number], [name: string, host: string]>;
  readonly #rangesSince: Database.Statement<{ version: number }, [range: string, grant: string]>;
  readonly #priors: Database.Statement<{ version: number }, AccessPrior>;

  constructor(db: Database.Database) {
    this.#rows = new ClientRows(db);
    this.#registry = new RegistryView(db);
    this.#changed = db
      .prepare<[number], [string, string]>(
        "SELECT name, value FROM registry WHERE kind = 'host' AND version > ? ORDER BY name",
      )
      .raw();
    // The clients of a removed range fall back to a range with a shorter prefix, which may be old. So after the removal
    // of any range, all ranges are treated as new.
    this.#rangesSince = db
      .prepare<{ version: number }, [string, string]>(
        `SELECT name, value FROM registry WHERE kind = 'range' AND (version > :version OR EXISTS (
           SELECT 1 FROM undo JOIN main.kept ON kept.version = undo.version AND kind = 'range' AND removed = 1
           WHERE undo.version > :version)) ORDER BY name`,
      )
      .raw();
    // The values right after the version: the old values of each name's first later change. If that change removed
    // nothing, its old values are only in the history.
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

  /** Returns the first range that is newer than the version and whose grant `shows` the restored data, or null. */
  findRange(version: Version, shows: (grant: Grant) => boolean): string | null {
    for (const [range, text] of this.#rangesSince.iterate({ version }))
      if (shows(JSON.parse(text))) return range;
    return null;
  }

  /**
   * Returns the first host to which the undo would expose data; null if there is none. `shows` tests whether a grant
   * shows the restored data. Only hosts that changed after the version are considered, in three cases:
   *
   * - The host can read the data, now or at a next address, and has another id or tenant than at the version.
   * - Its next address in some network could read the data, and that network or its grant there is new.
   * - The host has received a profile that contains the data.
   */
  findHost(version: Version, shows: (grant: Grant) => boolean): string | null {
    const present = new EarlierAccess(this.#rows, this.#registry);
    let earlier: EarlierAccess | undefined;
    for (const [name, text] of this.#changed.all(version)) {
      const host: HostRecord = JSON.parse(text);
      const grants = present.grantsOf(host);
      const networksAwaitingAddress = host.networks.filter(
        (network) =>
          !host.addresses.some((address) => networkNameOf(address) === network) &&
          shows(nextGrant(grants, network)),
      );
      const canReadNow = grants.addresses.some(([, grant]) => shows(grant));
      const showing = (host.profiles ?? []).filter((one) =>
        shows({ mapping: [[PROFILE_KEY, profilePathOf(one)]], rules: null }),
      );
      if (networksAwaitingAddress.length === 0 && !canReadNow && showing.length === 0) continue;
      earlier ??= new EarlierAccess(this.#rows, this.#registry, this.#priors.all({ version }));
      const old = earlier.host(name);
      if (old?.id !== host.id || old.tenant !== host.tenant) return name;
      if (showing.some((one) => !old.profiles?.includes(one))) return name;
      const oldGrants = earlier.grantsOf(old);
      const hasNewAccessIn = (network: string): boolean =>
        !old.networks.includes(network) ||
        !isSameGrant(nextGrant(oldGrants, network), nextGrant(grants, network));
      if (networksAwaitingAddress.some(hasNewAccessIn)) return name;
    }
    return null;
  }
}
