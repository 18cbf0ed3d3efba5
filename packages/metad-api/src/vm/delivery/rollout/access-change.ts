import { version as versionOf } from '@metad/kv-store';
import { clientAt, type Grant, networkNameOf } from '@metad/kv-store/internal';
import {
  type AccessPrior,
  dataPathOf,
  type EarlierAccess,
  fileOwnerOf,
  fileOwnersOf,
  type HostRecord,
  ownerMerges,
  profileNameOf,
  reachOf,
  Tenants,
} from '@metad/kv-store/internal/vm';
import { nextGrant } from '@metad/kv-store/internal/vm/host-model';
import { BoundedCache } from '../../../core/bounded-cache.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import type { TenantSource } from '../../../core/view/access.ts';
import { type Entitlement, NO_ENTITLEMENT } from '../../../core/view/entitlements.ts';
import { bootOf } from '../../boot-files/boot-files.ts';
import { TenantFence, tenantsAround } from '../../exposures/tenant-fence.ts';
import { findRange } from '../../ranges/find-range.ts';
import { type BesidesGrant, entitlementOfGrant, type ReaderAt } from '../readers/candidates.ts';
import type { Scan } from '../scan/scans.ts';
import { addressMachine, isIdentifiedByHost, type Machine } from './machine.ts';
import { type ChangedRow, findOverwrite, type Side, type Timeline } from './timeline.ts';

/** The entitlements of one address of a machine. Equal ones are usually one object. */
export interface ClientAccess extends Readonly<Record<Side, Entitlement>> {
  /** Set if the version has given the address to the host: the entitlement with which the address was served before. */
  readonly withoutHost?: Entitlement;
  /** Set if the host did not have the address just after the version. */
  readonly wasUnbound?: boolean;
  readonly isByVersion: boolean;
  /** The last version that has changed the entitlement. */
  readonly last: number;
  /** The first later versions that have overwritten the version's change of the grant, and of the boot files. */
  readonly overwrites: { readonly grant: number; readonly files: number };
}

const NO_OVERWRITES = { grant: Infinity, files: Infinity };
const PAGE_HOSTS = 256;
const MAX_CACHED_ENTITLEMENTS = 64;

/** Tells how the version and later ones have changed the entitlements: the mappings, rules, profiles and boot files. */
export class AccessChange {
  /** The changed rows of mappings and rules, by address. */
  readonly clients = new Map<string, ChangedRow[]>();
  /** The hosts whose record or boot files have changed, or whose profile the version has changed. */
  readonly hosts = new Set<string>();
  readonly #scan: Scan;
  readonly #timeline: Timeline;
  readonly #ofData: TenantSource;
  /** The changed boot files, by owner and name. */
  readonly #files = new Map<string, Map<string, ChangedRow>>();
  readonly #priors: Record<Side, AccessPrior[]> = { before: [], after: [], now: [] };
  readonly #grants: Partial<Record<Side, EarlierAccess>> = {};
  readonly #entitlements = new BoundedCache<Entitlement>({ maxWeight: MAX_CACHED_ENTITLEMENTS });
  /** The ids of these entitlements are negative, so they differ from those of the scan. */
  #lastId = 0;

  constructor(scan: Scan, timeline: Timeline) {
    this.#scan = scan;
    this.#timeline = timeline;
    this.#ofData = tenantsAround(this.#tenantsAt('before'), this.#tenantsAt('after'));
  }

  /** Must run before any other method. */
  *read(): Steps<void> {
    const [timeline, { view, meter }] = [this.#timeline, this.#scan];
    const profiles = new Set(timeline.changedBy('profile'));
    for (const kind of ['mapping', 'rules', 'host', 'file'] as const) {
      for (const [name, row] of timeline.rows(kind)) {
        const owner = kind === 'mapping' ? clientAt(name) : kind === 'file' ? fileOwnerOf(name) : name;
        const profile = profileNameOf(owner);
        if (kind === 'mapping' || kind === 'rules') {
          this.clients.getOrInsert(owner, []).push(row);
          this.#priors.before.push([kind, name, row.before]);
          if (row.after !== undefined) this.#priors.after.push([kind, name, row.after]);
        } else if (profile === null) this.hosts.add(owner);
        else if (row.isByVersion) profiles.add(profile);
        if (kind === 'file')
          this.#files.set(
            owner,
            (this.#files.get(owner) ?? new Map()).set(name.slice(owner.length + 1), row),
          );
        if (meter.shouldYieldAfter(1)) yield;
      }
    }
    for (const [reader, row] of timeline.rows('exposure')) {
      const clients = view.registry().host(reader)?.addresses ?? [reader];
      for (const client of clients) this.clients.getOrInsert(client, []).push(row);
    }
    for (const profile of profiles) {
      for (let after: string | undefined = ''; after !== undefined;) {
        const page = view.registry().hostsBy('user', profile, { after, limit: PAGE_HOSTS });
        for (const name of page) this.hosts.add(name);
        after = page[PAGE_HOSTS - 1];
        if (meter.shouldYieldAfter(QUERY_COST + page.length)) yield;
      }
    }
  }

  of(machine: Machine, client: string): ClientAccess {
    const { name, host, clients } = machine;
    const timeline = this.#timeline;
    const hasOtherRows =
      name === null ? timeline.rows('range').size + timeline.rows('exposure').size > 0 : this.hosts.has(name);
    const isConstant = !hasOtherRows && !this.clients.has(client);
    const now =
      isConstant && clients.has(client)
        ? this.#scan.entitlementOf(client, this.#ofData)
        : this.entitlementAt(machine, client, 'now');
    if (isConstant)
      return { before: now, after: now, now, isByVersion: false, last: 0, overwrites: NO_OVERWRITES };
    const before = this.entitlementAt(machine, client, 'before');
    const after = this.entitlementAt(machine, client, 'after');
    const [old, record] = (['before', 'after'] as const).map((side) => {
      const found = name === null ? null : this.hostAt(name, side);
      return found?.id === host?.id ? found : null;
    });
    // The rows of an address that the host got later have been those of another machine.
    const isByHost = isIdentifiedByHost(machine, client);
    const grants = [
      ...(isByHost ? (record?.addresses ?? []) : [client]).flatMap((one) => this.clients.get(one) ?? []),
      ...[before, after].flatMap(({ range = '' }) => [
        timeline.rows('range').get(range),
        timeline.rows('exposure').get(range),
      ]),
    ];
    const hostRow = isByHost && !record ? undefined : timeline.rows('host').get(name ?? '');
    if (old?.profiles?.join() !== record?.profiles?.join()) grants.push(hostRow);
    const owners = name !== null && record ? fileOwnersOf(name, record.profiles) : [];
    const files = owners.flatMap((owner) => [
      ...(this.#files.get(owner)?.values() ?? []),
      timeline.rows('profile').get(profileNameOf(owner) ?? ''),
    ]);
    const isNewAddress = isByHost && record?.addresses.includes(client) && !old?.addresses.includes(client);
    const ownRows = [...(this.clients.get(client) ?? []), timeline.rows('host').get(name ?? '')];
    return {
      before,
      after,
      now,
      ...(isNewAddress && { withoutHost: this.entitlementAt(addressMachine(client), client, 'before') }),
      wasUnbound: isByHost && !record?.addresses.includes(client),
      isByVersion: [...grants, ...files, hostRow].some((row) => row?.isByVersion),
      last:
        after === now && !clients.has(client)
          ? 0
          : ownRows.reduce((max, row) => Math.max(max, row?.last ?? 0), 0),
      overwrites: { grant: findOverwrite(grants), files: findOverwrite(files) },
    };
  }

  /** If the host did not have the address, this is the entitlement that a new address would have got. */
  entitlementAt(machine: Machine, client: string, side: Side): Entitlement {
    this.#grants[side] ??= this.#scan.view.effects().earlier(this.#priors[side]);
    const [grants, { name }] = [this.#grants[side], machine];
    const host = name === null ? null : this.hostAt(name, side);
    const tenants = this.#scan.view.hasTenants() ? this.#tenantsAt(side) : null;
    const isByHost = isIdentifiedByHost(machine, client);
    if (isByHost && host?.id !== machine.host?.id) return NO_ENTITLEMENT;
    const grant =
      isByHost && host !== null && !host.addresses.includes(client)
        ? nextGrant(grants.grantsOf(host), networkNameOf(client))
        : grants.grant(client);
    if (name !== null && host !== null && (isByHost || host.addresses.includes(client))) {
      const profiles = tenants?.servedProfiles(name, host.profiles ?? []) ?? host.profiles;
      const boot = bootOf(this.#filesAt(side), { name, host, profiles }, client);
      return this.#compile(grant, { profiles: host.profiles, ...(boot && { boot }) }, [
        host.isRegistered ? name : client,
        tenants,
      ]);
    }
    if (grant.rules !== null || grant.mapping.length > 0) return this.#compile(grant, {}, [client, tenants]);
    const row = (_: string, range: string) => {
      const value = this.#timeline.record('range', range, side);
      return value === null ? undefined : { value };
    };
    // `findRange` uses `names` only to skip prefix lengths that have no range. Any name makes it try them all.
    const range = findRange({ has: () => true, row }, client);
    return range === null
      ? NO_ENTITLEMENT
      : this.#compile(JSON.parse(range.grant), { range: range.name }, [range.name, tenants]);
  }

  hostAt(name: string, side: Side): HostRecord | null {
    return JSON.parse(this.#timeline.record('host', name, side) ?? 'null');
  }

  #tenantsAt(side: Side): Tenants {
    return new Tenants((kind, name) => this.#timeline.record(kind, name, side));
  }

  #compile({ mapping: keys, rules }: Grant, more: BesidesGrant, reader: ReaderAt): Entitlement {
    const grant = { mapping: keys.toSorted(([a], [b]) => (a < b ? -1 : 1)), rules };
    const [name, tenants] = reader;
    // Most grants lead to no other host, and do not change with the tenant of their reader.
    const hasFence =
      tenants !== null &&
      (more.profiles !== undefined || reachOf(grant).some(([, target]) => target !== dataPathOf(name)));
    const content = JSON.stringify([grant, more, hasFence && new TenantFence(tenants, name).key]);
    const entitlement = this.#entitlements.get(content) ?? {
      ...entitlementOfGrant(grant, { ...more, ...(hasFence && { reader }) }, this.#ofData),
      id: --this.#lastId,
    };
    this.#entitlements.set(content, entitlement);
    return entitlement;
  }

  /** The content of earlier files is not read. A file that the version has replaced gets the version 0, so that it differs. */
  #filesAt(side: Side): Parameters<typeof bootOf>[0] {
    const record = (kind: 'host' | 'profile', name: string) =>
      JSON.parse(this.#timeline.record(kind, name, side) ?? 'null');
    return {
      merges: (owner) => ownerMerges(owner, record),
      files: (owner) => {
        const present = this.#scan.view.registry().files(owner);
        const changed = [...(this.#files.get(owner) ?? [])].filter(([, row]) => row[side] !== undefined);
        const earlier = changed.flatMap(([name, row]) =>
          row[side] === null
            ? []
            : { name, version: versionOf(side === 'before' && row.isByVersion ? 0 : 1) },
        );
        return [...present.filter((file) => !changed.some(([name]) => name === file.name)), ...earlier];
      },
    };
  }
}
