import { version as versionOf } from '@metad/kv-store';
import {
  type AccessPrior,
  clientAt,
  type EarlierAccess,
  fileOwnerOf,
  type Grant,
  type HostRecord,
  mayHaveProfiles,
  networkNameOf,
  ownerMerges,
  profileNameOf,
  profilePathOf,
  type RegistryView,
} from '@metad/kv-store/internal';
import { nextGrant } from '@metad/kv-store/internal/host-model';
import { BoundedCache } from '../../../core/bounded-cache.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import type { Boot } from '../../../core/view/boot-views.ts';
import { UNKNOWN_VALUE } from '../../../core/view/earlier-data.ts';
import { type Entitlement, NO_ENTITLEMENT } from '../../../core/view/entitlements.ts';
import { findRange } from '../../../core/view/ranges.ts';
import { bootOf, readBootFile } from '../../boot-files/boot-files.ts';
import { type BesidesGrant, entitlementOfGrant } from '../readers/candidates.ts';
import type { Scan } from '../scan/scans.ts';
import { isIdentifiedByHost, type Machine } from './machine.ts';
import { at, type Moment, type Timeline } from './timeline.ts';

const PAGE_HOSTS = 256;
const MAX_SHARED_CHARACTERS = 1024 * 1024;
/**
 * Limits the cache to 64 entitlements. Most are used once. If many were kept, they would reach V8's old generation and
 * cause full collections.
 */
const MIN_WEIGHT = MAX_SHARED_CHARACTERS / 64;

/**
 * Rebuilds the entitlement of a machine (a host, or an address without one) at any moment of a timeline. An *entitlement* is all
 * that decides what an address sees: its mapping, rules, profiles and boot files. Equal entitlements are usually one object.
 */
export class PastEntitlements {
  /**
   * The addresses whose mapping or rules have changed in the timeline. The value is true if the timeline's first
   * version, whose rollout is checked, made one of the changes. It is false if only later versions did.
   */
  readonly clients = new Map<string, boolean>();
  /** Likewise, the hosts whose record or own boot files have changed, and those whose profile got other files by the version. */
  readonly hosts = new Map<string, boolean>();
  readonly #scan: Scan;
  readonly #timeline: Timeline;
  /** The names of the changed rows: those of the mapping by client, and those of boot files by owner. */
  readonly #mappingRows = new Map<string, string[]>();
  readonly #fileRows = new Map<string, string[]>();
  /** By address, the hosts with a changed record that have had both this address and profiles. */
  readonly #hostsWithProfiles = new Map<string, Set<string>>();
  readonly #cache = new BoundedCache<Entitlement>({ maxWeight: MAX_SHARED_CHARACTERS });
  /** The id of the last entitlement created here. These ids are negative, so they differ from those of the scan's entitlements. */
  #lastId = 0;

  private constructor(scan: Scan, timeline: Timeline) {
    this.#scan = scan;
    this.#timeline = timeline;
  }

  static *read(scan: Scan, timeline: Timeline): Steps<PastEntitlements> {
    const entitlements = new PastEntitlements(scan, timeline);
    const profiles = new Set<string>();
    for (const kind of ['mapping', 'rules', 'host', 'file'] as const) {
      for (const [name, changes] of timeline.rows(kind)) {
        const owner = kind === 'mapping' ? clientAt(name) : kind === 'file' ? fileOwnerOf(name) : name;
        const owners = kind === 'mapping' || kind === 'rules' ? entitlements.clients : entitlements.hosts;
        const profile = profileNameOf(owner);
        if (profile === null) owners.set(owner, owners.get(owner) || timeline.isChangedByVersion(changes));
        else if (timeline.isChangedByVersion(changes)) profiles.add(profile);
        const parts =
          kind === 'mapping' ? entitlements.#mappingRows : kind === 'file' ? entitlements.#fileRows : null;
        if (parts?.get(owner)?.push(name) === undefined) parts?.set(owner, [name]);
        if (scan.meter.shouldYieldAfter(1)) yield;
      }
    }
    // The option `merge` of a profile decides which files its hosts get.
    for (const [name, changes] of timeline.rows('profile'))
      if (timeline.isChangedByVersion(changes)) profiles.add(name);
    yield* entitlements.#readProfileUsers(profiles);
    return entitlements;
  }

  /** Fills `#hostsWithProfiles`, and adds to `hosts` those that have or have had one of the `changed` profiles. */
  *#readProfileUsers(changed: ReadonlySet<string>): Steps<void> {
    const [registry, { meter }] = [this.#scan.view.registry(), this.#scan];
    for (const [name, changes] of this.#timeline.rows('host')) {
      for (const text of [...changes.map(({ before }) => before), registry.row('host', name)?.value]) {
        if (meter.shouldYieldAfter(QUERY_COST)) yield;
        if (!text || !mayHaveProfiles(text)) continue;
        const { addresses, profiles }: HostRecord = JSON.parse(text);
        if (profiles?.some((one) => changed.has(one))) this.hosts.set(name, true);
        for (const client of addresses)
          this.#hostsWithProfiles.set(client, (this.#hostsWithProfiles.get(client) ?? new Set()).add(name));
      }
    }
    for (const profile of changed) {
      for (let after: string | undefined = ''; after !== undefined; ) {
        const page = registry.hostsBy('user', profile, { after, limit: PAGE_HOSTS });
        for (const name of page) this.hosts.set(name, true);
        after = page[PAGE_HOSTS - 1];
        if (meter.shouldYieldAfter(QUERY_COST + page.length)) yield;
      }
    }
  }

  /**
   * Returns the entitlement of one of a machine's addresses at a moment. If the host did not have that address then, this
   * is the entitlement that a new address would have got.
   */
  entitlementAt(machine: Machine, client: string, moment: Moment): Entitlement {
    const { name, host } = machine;
    const { view } = this.#scan;
    if (name !== null && host !== null && this.hasConstantEntitlement(machine, client)) {
      // Nearly all hosts take this branch, so it reuses the host record that was already read.
      const boot = bootOf(view.registry(), { name, host }, client);
      return this.#compileOrReuse(view.effects().grant(client), {
        profiles: host.profiles,
        ...(boot && { boot }),
      });
    }
    if (this.hasConstantEntitlement(machine, client)) return this.#scan.entitlementOf(client);
    const grants = this.#grantsAt([client], moment);
    // A machine that is identified by its address has the mapping and rules of the address, or else those of its range.
    if (name === null || !isIdentifiedByHost(machine, client)) {
      const grant = grants.grant(client);
      const boot = name === null ? null : this.#bootAt(name, client, moment);
      const profiles = this.#profilesAt(client, moment);
      const hasOwnEntitlement =
        grant.rules !== null || grant.mapping.length > 0 || boot !== null || profiles !== undefined;
      return hasOwnEntitlement
        ? this.#compileOrReuse(grant, { profiles, ...(boot && { boot }) })
        : this.ofRange(client, moment);
    }
    const record = this.hostAt(name, moment);
    // At that moment the host did not exist, or another host had its name.
    if (record === null || record.id !== host?.id) return NO_ENTITLEMENT;
    const grant = record.addresses.includes(client)
      ? grants.grant(client)
      : nextGrant(this.#grantsAt(record.addresses, moment).grantsOf(record), networkNameOf(client));
    const boot = this.#bootAt(name, client, moment);
    return this.#compileOrReuse(grant, { profiles: record.profiles, ...(boot && { boot }) });
  }

  /** Returns the profiles of whichever host had an address at a moment. */
  #profilesAt(client: string, moment: Moment): HostRecord['profiles'] {
    const names = this.#hostsWithProfiles.get(client);
    if (names === undefined) return this.#scan.view.registry().profilesOf(client);
    const hosts = [...names].map((name) => this.hostAt(name, moment));
    return hosts.find((host) => host?.addresses.includes(client))?.profiles;
  }

  /** Whether the client has had its present entitlement throughout the timeline. */
  hasConstantEntitlement({ name, host, clients }: Machine, client: string): boolean {
    if (!clients.has(client) || this.clients.has(client) || this.#hostsWithProfiles.has(client)) return false;
    if (
      host?.profiles?.some(
        (one) => this.#fileRows.has(profilePathOf(one)) || this.#timeline.rows('profile').has(one),
      )
    )
      return false;
    return name === null ? this.#timeline.rows('range').size === 0 : !this.hosts.has(name);
  }

  /** Whether the machine had this address at a version. Always true for a machine that is identified by its address. */
  hasAddress(machine: Machine, client: string, version: number): boolean {
    if (machine.name === null || !isIdentifiedByHost(machine, client)) return true;
    const record = this.hosts.has(machine.name) ? this.hostAt(machine.name, at(version)) : machine.host;
    return record?.id === machine.host?.id && record?.addresses.includes(client) === true;
  }

  /**
   * Returns the document that boot files give at a path of a cloud-init data source, as a text that is equal for equal
   * bytes. Returns null if there is none.
   */
  readDocument(boot: Boot, path: string): string | null {
    let isContentUnknown = false;
    const file = (owner: string, name: string): Buffer | undefined => {
      const version = boot.files.find((one) => one.owner === owner && one.name === name)?.version ?? 0;
      const change = this.#timeline.nextChange('file', `${owner}/${name}`, at(version));
      if (change === undefined) return this.#scan.view.registry().file(owner, name);
      const isKept = !change.before?.startsWith(UNKNOWN_VALUE);
      isContentUnknown ||= !isKept;
      return isKept ? Buffer.from(change.before ?? '', 'base64') : undefined;
    };
    const bytes = readBootFile({ file }, boot, path);
    return isContentUnknown ? UNKNOWN_VALUE + JSON.stringify(boot) : (bytes?.toString('latin1') ?? null);
  }

  /** Returns the stored text of a host, profile, session mode, range or network at a moment, or null if there was none. */
  recordAt(
    kind: 'host' | 'profile' | 'session' | 'range' | 'network',
    name: string,
    moment: Moment,
  ): string | null {
    const change = this.#timeline.nextChange(kind, name, moment);
    return change === undefined ? (this.#scan.view.registry().row(kind, name)?.value ?? null) : change.before;
  }

  /** Returns the record of a host at a moment, or null if there was none. */
  hostAt(name: string, moment: Moment): HostRecord | null {
    return JSON.parse(this.recordAt('host', name, moment) ?? 'null');
  }

  /** Returns a view of the grants (mappings with their rules) that these clients had at a moment. */
  #grantsAt(clients: readonly string[], moment: Moment): EarlierAccess {
    const priors: AccessPrior[] = [];
    const add = (kind: 'mapping' | 'rules', name: string): void => {
      const change = this.#timeline.nextChange(kind, name, moment);
      if (change !== undefined) priors.push([kind, name, change.before]);
    };
    for (const client of clients) {
      add('rules', client);
      for (const key of this.#mappingRows.get(client) ?? []) add('mapping', key);
    }
    return this.#scan.view.effects().earlier(priors);
  }

  #bootAt(name: string, client: string, moment: Moment): Boot | null {
    const host = this.hostAt(name, moment);
    const merges = (owner: string) =>
      ownerMerges(owner, (kind, one) => JSON.parse(this.recordAt(kind, one, moment) ?? 'null'));
    return host && bootOf({ merges, files: (owner) => this.#filesAt(owner, moment) }, { name, host }, client);
  }

  /**
   * Returns an owner's boot files at a moment, each as a name and a version. A file that was replaced since gets the last
   * version at which its old content existed, so that `readDocument` finds that content in the timeline.
   */
  #filesAt(owner: string, moment: Moment): ReturnType<RegistryView['files']> {
    const files = new Map(
      this.#scan.view
        .registry()
        .files(owner)
        .map((file) => [file.name, file]),
    );
    for (const row of this.#fileRows.get(owner) ?? []) {
      const [name, change] = [row.slice(owner.length + 1), this.#timeline.nextChange('file', row, moment)];
      if (change?.before === null) files.delete(name);
      else if (change !== undefined) files.set(name, { name, version: versionOf(change.version - 1) });
    }
    return [...files.values()];
  }

  /**
   * Returns the entitlement that an address gets from its range at a moment, as if it had no host, mapping or rules of its
   * own.
   */
  ofRange(client: string, moment: Moment): Entitlement {
    const row = (_kind: string, name: string) => {
      const value = this.recordAt('range', name, moment);
      return value === null ? undefined : { value, version: this.#scan.version, touched: this.#scan.version };
    };
    // `findRange` uses `names` only to skip prefix lengths that have no range. Any name makes it try them all.
    const found = findRange({ names: () => [''], row }, client);
    return found === null
      ? NO_ENTITLEMENT
      : this.#compileOrReuse(JSON.parse(found.grant), { range: found.name });
  }

  /** Compiles an entitlement, or returns an equal one from the cache. The checks compare entitlements by identity to save work. */
  #compileOrReuse({ mapping: keys, rules }: Grant, more: BesidesGrant): Entitlement {
    const mapping = keys.toSorted(([a], [b]) => (a < b ? -1 : 1));
    const content = JSON.stringify([mapping, rules, more]);
    const known = this.#cache.get(content);
    if (known !== undefined) return known;
    this.#lastId -= 1;
    const entitlement = { ...entitlementOfGrant({ mapping, rules }, more), id: this.#lastId };
    this.#cache.set(content, entitlement, Math.max(content.length, MIN_WEIGHT));
    return entitlement;
  }
}
