import type { Setting } from '@metad/kv-store';
import { type Grant, type Preview, type StateView, TENANT_RULE_LEVEL } from '@metad/kv-store/internal';
import { NO_GRANT } from '@metad/kv-store/internal/portable';
import {
  type AccessChange,
  fileOwnerOf,
  fileOwnersOf,
  type HostRecord,
  ownerMerges,
  profileNameOf,
  type TenantRecordKind,
  Tenants,
  winningFiles,
} from '@metad/kv-store/internal/vm';
import { addressOf, inNetwork } from '../../../core/http/client-name.ts';
import { QUERY_COST, type Steps } from '../../../core/steps.ts';
import { Access } from '../../../core/view/access.ts';
import { prefixLengthOf } from '../../networks/prefix-set.ts';
import { findRange } from '../../ranges/find-range.ts';
import { readPolicy, type SessionPolicy } from '../../sessions/policy.ts';
import { entitlementOfGrant, type ReaderAt } from '../readers/candidates.ts';
import { Admission } from '../scan/admission.ts';
import type { Scan } from '../scan/scans.ts';

/**
 * The grant that applies to a client. If the client gets it from a range, `range` specifies that range. `profiles` are
 * those of its host.
 */
export interface GrantSource extends Pick<HostRecord, 'profiles'> {
  readonly grant: Grant;
  readonly range?: string;
  readonly reader?: ReaderAt;
}

const NO_ACCESS = Access.ofRules([]);

export function accessOf(source: GrantSource | null): Access {
  const { grant = null, ...origin } = source ?? {};
  return entitlementOfGrant(grant, origin).access ?? NO_ACCESS;
}

export interface BeforeAndAfter {
  readonly before: AccessState;
  readonly after: AccessState;
}

/**
 * Everything that decides what guests get, except the data: hosts, grants, ranges, boot files, and the settings of
 * sessions and networks. It is either the present state, or the present state overlaid with the changes of a preview.
 */
export class AccessState {
  readonly policy: SessionPolicy;
  readonly admission: Admission;
  /** The addresses whose host, mapping or rules the preview sets. */
  readonly changedClients = new Map<string, { readonly host: string | null; readonly grant: Grant }>();
  /** The names of the hosts whose records the preview changes, by their new instance ids. */
  readonly changedInstances = new Map<string, string>();
  /** The names of the profiles whose records or boot files the preview changes. */
  readonly changedProfiles = new Set<string>();
  /** Null if the cluster has no tenants, and the write adds none. */
  readonly tenants: Tenants | null;
  readonly #view: StateView;
  /** The rows that the preview changes, by kind and name. Null: the row is removed. */
  readonly #records = new Map<string, string | null>();
  /** The names of the boot files that the preview writes or removes, by their owner. */
  readonly #changedFiles = new Map<string, string[]>();
  #hasNewRanges = false;

  private constructor(view: StateView, policy: SessionPolicy, hasTenants: boolean) {
    this.#view = view;
    this.policy = policy;
    this.admission = new Admission(this);
    this.tenants = hasTenants ? new Tenants((kind, name) => this.record(kind, name)) : null;
  }

  static *beforeAndAfter({ view, meter }: Scan, preview: Preview): Steps<BeforeAndAfter> {
    const hasTenants = view.hasTenants() || (view.featureLevel() >= TENANT_RULE_LEVEL && setsTenant(preview));
    const before = new AccessState(view, readPolicy(view), hasTenants);
    yield;
    const { sessionSettings } = preview;
    const after = new AccessState(
      view,
      sessionSettings ? policyIn(sessionSettings) : before.policy,
      hasTenants,
    );
    for (const { kind, path, after: text } of preview.changes) {
      if (
        kind === 'host' ||
        kind === 'file' ||
        kind === 'profile' ||
        kind === 'tenant' ||
        kind === 'exposure'
      )
        after.#records.set(`${kind} ${path}`, text);
      if (kind === 'file') after.#noteFile(path);
      if (kind === 'profile') after.changedProfiles.add(path);
      if (kind === 'host' && text !== null) after.changedInstances.set(JSON.parse(text).instanceId, path);
      if (meter.shouldYieldAfter(kind === 'host' ? QUERY_COST : 1)) yield;
    }
    // An address may leave one host and join another, and the changes come in any order. So first release all
    // addresses.
    for (const change of preview.access) {
      for (const [client] of change.type === 'host' ? (change.before?.addresses ?? []) : [])
        after.changedClients.set(client, { host: null, grant: NO_GRANT });
      if (meter.shouldYieldAfter(1)) yield;
    }
    for (const change of preview.access) {
      after.#applyChange(change);
      if (meter.shouldYieldAfter(QUERY_COST)) yield;
    }
    // These readers keep their grants, but may see other tenants than before.
    for (const { kind, path } of preview.changes)
      for (const client of kind === 'exposure' ? (after.host(path)?.addresses ?? [path]) : [])
        if (!client.includes('/') && !after.changedClients.has(client))
          after.changedClients.set(client, {
            host: after.hostOf(client),
            grant: view.effects().grant(client),
          });
    return { before, after };
  }

  #noteFile(record: string): void {
    const owner = fileOwnerOf(record);
    this.#changedFiles.set(owner, [...(this.#changedFiles.get(owner) ?? []), record.slice(owner.length + 1)]);
    const profile = profileNameOf(owner);
    if (profile !== null) this.changedProfiles.add(profile);
  }

  #applyChange(change: AccessChange): void {
    switch (change.type) {
      case 'client': {
        const host = this.hostOf(change.name);
        this.changedClients.set(change.name, { host, grant: change.after });
        return;
      }
      case 'host':
        this.#records.set(`session ${change.name}`, change.after?.session ?? null);
        if (change.after === null) this.#records.set(`host ${change.name}`, null);
        for (const [client, grant] of change.after?.addresses ?? [])
          this.changedClients.set(client, { host: change.name, grant });
        return;
      case 'range':
        this.#records.set(`range ${change.name}`, change.after && JSON.stringify(change.after));
        this.#hasNewRanges ||= change.before === null;
        return;
      case 'network':
        this.#records.set(`network ${change.name}`, change.after);
        return;
      case 'unknown':
        return;
    }
  }

  /** Returns the stored text of a record other than a boot file, or null if there is none. */
  record(kind: TenantRecordKind | 'session' | 'range', name: string): string | null {
    const changed = this.#records.get(`${kind} ${name}`);
    return changed === undefined ? (this.#view.registry().row(kind, name)?.value ?? null) : changed;
  }

  host(name: string): HostRecord | null {
    return JSON.parse(this.record('host', name) ?? 'null');
  }

  hostOf(client: string): string | null {
    const changed = this.changedClients.get(client);
    return changed === undefined ? (this.#view.registry().binding(client)?.host ?? null) : changed.host;
  }

  hasBootFiles(host: string | null): boolean {
    return host !== null && this.bootFiles(host).length > 0;
  }

  /** The boot files that a host gets. Those that the preview writes have no version. */
  bootFiles(host: string): { readonly owner: string; readonly name: string }[] {
    const merges = (owner: string) =>
      ownerMerges(owner, (kind, name) => JSON.parse(this.record(kind, name) ?? 'null'));
    const profiles = this.host(host)?.profiles ?? [];
    return winningFiles(
      fileOwnersOf(host, this.tenants?.servedProfiles(host, profiles) ?? profiles),
      (owner) => {
        const changed = this.#changedFiles.get(owner) ?? [];
        const kept = this.#view
          .registry()
          .files(owner)
          .filter(({ name }) => !changed.includes(name));
        const written = changed.filter((name) => this.#records.get(`file ${owner}/${name}`) !== null);
        return [...kept, ...written.map((name) => ({ name }))];
      },
      merges,
    );
  }

  /** Returns the grant that applies to a client: its own, or that of its range. Null for an unknown client. */
  grantSourceOf(client: string): GrantSource | null {
    const grant = this.changedClients.get(client)?.grant ?? this.#view.effects().grant(client);
    const host = this.hostOf(client);
    const record = host === null ? null : this.host(host);
    const reader = [host !== null && record?.isRegistered ? host : client, this.tenants] as const;
    if (host !== null) return { grant, profiles: record?.profiles, reader };
    const hasOwnGrant = grant.mapping.length > 0 || grant.rules !== null;
    return hasOwnGrant ? { grant, reader } : this.#rangeAround(client, Number.POSITIVE_INFINITY);
  }

  /**
   * Returns the grant that applies to the addresses of a range: its own, or that of the enclosing range if the range
   * does not exist in this state.
   */
  grantSourceOfRange(range: string): GrantSource | null {
    const [prefix, network] = [addressOf(range), range.split('@')[1]];
    const first = prefix.slice(0, prefix.indexOf('/'));
    return this.#rangeAround(
      network === undefined ? first : inNetwork(first, network),
      prefixLengthOf(prefix),
    );
  }

  /** Finds the smallest range that contains a client, among those whose prefix length is at most `maxLength`. */
  #rangeAround(client: string, maxLength: number): GrantSource | null {
    const registry = this.#view.registry();
    const found = findRange(
      {
        // `findRange` skips the prefix lengths that have no range, but the stored ranges do not include those that the preview
        // adds.
        has: (kind, prefix) => this.#hasNewRanges || registry.has(kind, prefix),
        row: (_, name) => {
          const value = this.record('range', name);
          return value !== null && prefixLengthOf(addressOf(name)) <= maxLength ? { value } : undefined;
        },
      },
      client,
    );
    return found && { grant: JSON.parse(found.grant), range: found.name, reader: [found.name, this.tenants] };
  }
}

function setsTenant({ changes, access }: Preview): boolean {
  const hasTenant = (record: string | null) => record?.includes('"tenant":') && JSON.parse(record).tenant;
  return (
    changes.some(({ kind, after }) => (kind === 'host' || kind === 'profile') && hasTenant(after)) ||
    access.some((change) => change.type === 'network' && hasTenant(change.after))
  );
}

function policyIn(all: readonly Setting[]): SessionPolicy {
  const byName = new Map(all);
  return readPolicy({
    setting: (name) => byName.get(name),
    settings: (prefix) => all.filter(([name]) => name.startsWith(prefix)),
  });
}
