// Decides whose data a path holds, and which paths of a grant lead to other hosts and profiles. The state machine and all
// readers use these functions, so their results must not change. This module must also run in a browser.

import { networkNameOf } from '../../commands/client.ts';
import { FORBID, type Grant, mappedPaths } from '../../commands/grant.ts';
import { isAtOrBelow, segmentsOf } from '../../commands/path.ts';
import type { AccessRule } from '../../commands/state-content.ts';
import { PROFILES, profileNameOf, profilePathOf } from './profile.ts';
import { dataPathOf, type HostRecord } from './registry.ts';

/** The children of these paths are the branches that can have a tenant. */
export const OWNED_AREAS = ['/nodes', PROFILES] as const;

/** In an exposure, this stands for all present and future tenants. */
export const EVERY_TENANT = '*';

/** For each path that a grant allows, the other tenants whose data its reader may see there. */
export type ExposedPaths = Readonly<Record<string, readonly string[]>>;

/** A record of the kind `exposure`. Its name is a reader: a registered host, an address without one, or a range. */
export interface Exposure {
  readonly paths: ExposedPaths;
  /** Set if the upgrade to `TENANT_RULE_LEVEL` has stored the record, and no operator has written it since. */
  readonly unconfirmed?: true;
}

export type TenantRecordKind = 'host' | 'profile' | 'network' | 'tenant' | 'exposure';

/** Returns the text of a record in some state, or null. */
export type RecordReader = (kind: TenantRecordKind, name: string) => string | null;

/** The record of a host or a profile. */
export type OwnerRecord = Pick<HostRecord, 'tenant'> & Partial<HostRecord>;

/** Returns `/nodes/NAME` or `/profiles/NAME` for a path at or below it, and otherwise null. */
export function ownedBranchOf(path: string): string | null {
  return /^\/(?:nodes|profiles)\/[^/]+/.exec(path)?.[0] ?? null;
}

export function branchOfRecord(kind: 'host' | 'profile', name: string): string {
  return kind === 'host' ? dataPathOf(name) : profilePathOf(name);
}

export function recordOfBranch(branch: string): [kind: 'host' | 'profile', name: string] {
  const profile = profileNameOf(branch);
  return profile === null ? ['host', branch.slice(dataPathOf('').length)] : ['profile', profile];
}

/** Whether a list of exposed tenants covers this tenant. */
export function includesTenant(exposed: readonly string[] | undefined, tenant: string): boolean {
  return exposed !== undefined && (exposed.includes(tenant) || exposed.includes(EVERY_TENANT));
}

/** The tenants of one state. The empty string means no tenant. Networks and profiles must not change during its use. */
export class Tenants {
  readonly #read: RecordReader;
  readonly #parse: (text: string) => OwnerRecord;
  readonly #networks = new Map<string, string>();
  /** The record that was parsed last, because the questions about one host follow each other. */
  #last: { readonly text: string | null; readonly owner: OwnerRecord | null } = { text: null, owner: null };

  constructor(read: RecordReader, parse: (text: string) => OwnerRecord = JSON.parse) {
    this.#read = read;
    this.#parse = parse;
  }

  /** The tenant of a network, or else of the profiles that it gives to each new host. */
  ofNetwork(network: string): string {
    let tenant = this.#networks.get(network);
    if (tenant === undefined) {
      const record: { tenant?: string; enroll?: string[] } = JSON.parse(
        this.#read('network', network) ?? '{}',
      );
      tenant = record.tenant || this.#ofProfiles(record.enroll);
      this.#networks.set(network, tenant);
    }
    return tenant;
  }

  /**
   * The tenant of a host or a profile, and of the data in its branch. A record of the kind `tenant` keeps a tenant that
   * no other record shows anymore: that of a removed host's data, or of a host whose network has changed hands.
   */
  ofBranch(branch: string): string {
    return this.#ofOwner(branch, this.owner(branch));
  }

  /** The tenant in a record, or else that of the host's networks, or else that of its profiles. */
  claimedBy(owner: OwnerRecord | null): string {
    if (owner === null) return '';
    const { tenant, networks = [], profiles } = owner;
    return tenant || networks.map((one) => this.ofNetwork(one)).find(Boolean) || this.#ofProfiles(profiles);
  }

  /** The tenant of a reader: see `Exposure`. An address or a range has the tenant of its network. */
  ofReader(reader: string): string {
    const host = this.registered(reader);
    return host ? this.#ofOwner(dataPathOf(reader), host) : this.ofNetwork(networkNameOf(reader));
  }

  owner(branch: string): OwnerRecord | null {
    return this.#parsed(this.#read(...recordOfBranch(branch)));
  }

  /** A host that exists only because of a mapping is not a reader, because anybody can map any name. */
  registered(name: string): HostRecord | null {
    const host = this.#parsed(this.#read('host', name)) as HostRecord | null;
    return host?.isRegistered ? host : null;
  }

  exposedTo(reader: string): ExposedPaths {
    return JSON.parse(this.#read('exposure', reader) ?? '{}').paths ?? {};
  }

  /** Those of a host's profiles whose boot files it may get. */
  servedProfiles(name: string, profiles: readonly string[]): string[] {
    return profiles.filter((profile) => {
      const path = profilePathOf(profile);
      const tenant = this.ofBranch(path);
      return (
        tenant === '' || tenant === this.ofReader(name) || includesTenant(this.exposedTo(name)[path], tenant)
      );
    });
  }

  /** Whether the rule for tenants lets a reader see this leaf, whose branch has `tenant`. */
  showsLeaf(reader: string, leaf: string, tenant: string): boolean {
    if (tenant === '' || tenant === this.ofReader(reader)) return true;
    const names = segmentsOf(leaf);
    const coversLeaf = (path: string): boolean =>
      segmentsOf(path).every((name, at) => at < names.length && (name === '*' || name === names[at]));
    return Object.entries(this.exposedTo(reader)).some(
      ([path, tenants]) => includesTenant(tenants, tenant) && coversLeaf(path),
    );
  }

  #parsed(text: string | null): OwnerRecord | null {
    if (text === null) return null;
    if (text !== this.#last.text) this.#last = { text, owner: this.#parse(text) };
    return this.#last.owner;
  }

  #ofOwner(branch: string, owner: OwnerRecord | null): string {
    return owner?.tenant || this.#read('tenant', branch) || this.claimedBy(owner);
  }

  #ofProfiles(profiles: readonly string[] = []): string {
    return profiles.map((name) => this.owner(profilePathOf(name))?.tenant).find(Boolean) ?? '';
  }
}

/** A path that a grant allows, and the branch that it leads to, or the area if it covers all branches there. */
export type Reach = readonly [path: string, target: string];

/** Finds the paths of a grant that may show data of hosts or profiles. It may return too many, but never too few. */
export function reachOf({ mapping, rules }: Grant): Reach[] {
  const modes = new Map<string, AccessRule['mode']>();
  for (const { path, mode } of rules ?? []) modes.set(path, mode);
  const isForbidden = (path: string): boolean => modes.get(path) === FORBID;
  const reach: Reach[] = [];
  for (const path of rules ? modes.keys() : mappedPaths(mapping)) {
    if (isForbidden(path)) continue;
    const [top = '*', name = '*'] = segmentsOf(path);
    for (const area of OWNED_AREAS) {
      // A rule that starts with the area takes precedence over one that does not.
      const isReached =
        top === '*' ? !isForbidden(area) && !isForbidden(`${area}/*`) : isAtOrBelow(path, area);
      if (isReached) reach.push([path, name === '*' ? area : `${area}/${name}`]);
    }
  }
  return reach;
}
