import { version as versionOf } from '@metad/kv-store';
import {
  type AccessPrior,
  clientAt,
  type EarlierAccess,
  type Grant,
  type HostRecord,
  networkNameOf,
} from '@metad/kv-store/internal';
import { nextGrant } from '@metad/kv-store/internal/host-model';
import { BoundedCache } from '../../bounded-cache.ts';
import type { Steps } from '../../steps.ts';
import { type Boot, bootOf, readBootFile } from '../../view/boot-files.ts';
import { type ClientProfile, NO_PROFILE } from '../../view/client-profiles.ts';
import { UNKNOWN_VALUE } from '../../view/earlier-data.ts';
import { findRange } from '../../view/ranges.ts';
import { profileOfGrant } from '../readers/candidates.ts';
import type { Scan } from '../scan/scans.ts';
import { isKnownByName, type Machine } from './machine.ts';
import { at, type Moment, type Timeline } from './timeline.ts';

const MAX_SHARED_CHARACTERS = 1024 * 1024;
/**
 * Limits the cache to 64 profiles. Most are used once. If many were kept, they would reach V8's old generation and
 * cause full collections.
 */
const MIN_WEIGHT = MAX_SHARED_CHARACTERS / 64;

/** The profiles of machines at any moment of a timeline. Equal profiles are usually one object. */
export class PastProfiles {
  /**
   * The addresses whose mapping or rules have changed in the timeline. The value is true if the version itself made a
   * change.
   */
  readonly clients = new Map<string, boolean>();
  /** Likewise, the hosts whose record or boot files have changed. */
  readonly hosts = new Map<string, boolean>();
  readonly #scan: Scan;
  readonly #timeline: Timeline;
  /** The changed rows of the mapping by client, and the changed boot files by host. */
  readonly #keys = new Map<string, string[]>();
  readonly #files = new Map<string, string[]>();
  readonly #shared = new BoundedCache<ClientProfile>({ maxWeight: MAX_SHARED_CHARACTERS });
  /** The id of the last profile made here. These ids are negative, so they differ from those of the scan's profiles. */
  #lastId = 0;

  private constructor(scan: Scan, timeline: Timeline) {
    this.#scan = scan;
    this.#timeline = timeline;
  }

  static *read(scan: Scan, timeline: Timeline): Steps<PastProfiles> {
    const profiles = new PastProfiles(scan, timeline);
    for (const kind of ['mapping', 'rules', 'host', 'file'] as const) {
      for (const [name, changes] of timeline.rows(kind)) {
        const owner = kind === 'mapping' ? clientAt(name) : (name.split('/', 1)[0] ?? '');
        const owners = kind === 'mapping' || kind === 'rules' ? profiles.clients : profiles.hosts;
        owners.set(owner, owners.get(owner) || timeline.isOwn(changes));
        const parts = kind === 'mapping' ? profiles.#keys : kind === 'file' ? profiles.#files : null;
        if (parts?.get(owner)?.push(name) === undefined) parts?.set(owner, [name]);
        if (scan.meter.shouldYieldAfter(1)) yield;
      }
    }
    return profiles;
  }

  /**
   * Returns the profile of one of a machine's addresses at a moment. If the host did not have that address then, this
   * is the profile that a new address would have got.
   */
  profileAt(machine: Machine, client: string, moment: Moment): ClientProfile {
    const { name, host } = machine;
    const { view } = this.#scan;
    if (name !== null && host !== null && this.isSteady(machine, client)) {
      // Nearly all hosts take this branch, so it reuses the host record that was already read.
      const boot = bootOf({ files: () => view.registry().files(name), host: () => host }, name, client);
      return this.#share(view.effects().grant(client), boot === null ? {} : { boot });
    }
    if (this.isSteady(machine, client)) return this.#scan.profileOf(client);
    const earlier = this.#earlier([client], moment);
    if (name === null || !isKnownByName(machine, client)) {
      const grant = earlier.grant(client);
      const boot = name === null ? null : this.#bootAt(name, client, moment);
      const isOwn = grant.rules !== null || grant.mapping.length > 0 || boot !== null;
      return isOwn ? this.#share(grant, boot === null ? {} : { boot }) : this.ofRange(client, moment);
    }
    const record = this.#hostAt(name, moment);
    if (record === null || record.id !== host?.id) return NO_PROFILE;
    const grant = record.addresses.includes(client)
      ? earlier.grant(client)
      : nextGrant(this.#earlier(record.addresses, moment).grantsOf(record), networkNameOf(client));
    const boot = this.#bootAt(name, client, moment);
    return this.#share(grant, boot === null ? {} : { boot });
  }

  /** Whether the client has had its present profile throughout the timeline. */
  isSteady({ name, clients }: Machine, client: string): boolean {
    if (!clients.has(client) || this.clients.has(client)) return false;
    return name === null ? this.#timeline.rows('range').size === 0 : !this.hosts.has(name);
  }

  /** Whether a request from this address was the machine's own at a version. */
  hasAddress(machine: Machine, client: string, version: number): boolean {
    if (machine.name === null || !isKnownByName(machine, client)) return true;
    const record = this.hosts.has(machine.name) ? this.#hostAt(machine.name, at(version)) : machine.host;
    return record?.id === machine.host?.id && record?.addresses.includes(client) === true;
  }

  /**
   * Returns the document that boot files give at a path of a cloud-init data source, as a text that is equal for equal
   * bytes. Returns null if there is none.
   */
  readDocument(boot: Boot, path: string): string | null {
    let isErased = false;
    const file = (host: string, name: string): Buffer | undefined => {
      const version = boot.files.find((one) => one.name === name)?.version ?? 0;
      const change = this.#timeline.nextChange('file', `${host}/${name}`, at(version));
      if (change === undefined) return this.#scan.view.registry().file(host, name);
      const isKept = !change.before?.startsWith(UNKNOWN_VALUE);
      isErased ||= !isKept;
      return isKept ? Buffer.from(change.before ?? '', 'base64') : undefined;
    };
    const bytes = readBootFile({ file }, boot, path);
    return isErased ? UNKNOWN_VALUE + JSON.stringify(boot) : (bytes?.toString('latin1') ?? null);
  }

  /** Returns the stored text of a row of the registry at a moment, or null if there was none. */
  recordAt(kind: 'host' | 'session' | 'range' | 'network', name: string, moment: Moment): string | null {
    const change = this.#timeline.nextChange(kind, name, moment);
    return change === undefined ? (this.#scan.view.registry().row(kind, name)?.value ?? null) : change.before;
  }

  #hostAt(name: string, moment: Moment): HostRecord | null {
    return JSON.parse(this.recordAt('host', name, moment) ?? 'null');
  }

  /** Returns a view of the mappings and rules that these clients had at a moment. */
  #earlier(clients: readonly string[], moment: Moment): EarlierAccess {
    const priors: AccessPrior[] = [];
    const add = (kind: 'mapping' | 'rules', name: string): void => {
      const change = this.#timeline.nextChange(kind, name, moment);
      if (change !== undefined) priors.push([kind, name, change.before]);
    };
    for (const client of clients) {
      add('rules', client);
      for (const key of this.#keys.get(client) ?? []) add('mapping', key);
    }
    return this.#scan.view.effects().earlier(priors);
  }

  /**
   * Returns a host's boot files at a moment. A file that was replaced since has the last version at which it still
   * existed.
   */
  #bootAt(host: string, client: string, moment: Moment): Boot | null {
    const files = new Map(
      this.#scan.view
        .registry()
        .files(host)
        .map((file) => [file.name, file]),
    );
    for (const row of this.#files.get(host) ?? []) {
      const [name, change] = [row.slice(host.length + 1), this.#timeline.nextChange('file', row, moment)];
      if (change?.before === null) files.delete(name);
      else if (change !== undefined) files.set(name, { name, version: versionOf(change.version - 1) });
    }
    const inOrder = [...files.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    return bootOf(
      { files: () => inOrder, host: () => this.#hostAt(host, moment) ?? undefined },
      host,
      client,
    );
  }

  /**
   * Returns the profile that an address gets from its range at a moment, as if it had no host, mapping or rules of its
   * own.
   */
  ofRange(client: string, moment: Moment): ClientProfile {
    const row = (_kind: string, name: string) => {
      const value = this.recordAt('range', name, moment);
      return value === null ? undefined : { value, version: this.#scan.version, touched: this.#scan.version };
    };
    const found = findRange({ names: () => [''], row }, client);
    return found === null ? NO_PROFILE : this.#share(JSON.parse(found.grant), { range: found.name });
  }

  /** Compiles a profile, or returns an equal one from the cache. The checks compare profiles by identity to save work. */
  #share({ mapping: keys, rules }: Grant, more: Pick<ClientProfile, 'range' | 'boot'>): ClientProfile {
    const mapping = keys.toSorted(([a], [b]) => (a < b ? -1 : 1));
    const content = JSON.stringify([mapping, rules, more]);
    const known = this.#shared.get(content);
    if (known !== undefined) return known;
    this.#lastId -= 1;
    const profile = { ...profileOfGrant({ mapping, rules }, more), id: this.#lastId };
    this.#shared.set(content, profile, Math.max(content.length, MIN_WEIGHT));
    return profile;
  }
}
