import type { Change, Version } from '@metad/kv-store';
import { PROFILES, parentOf } from '@metad/kv-store/internal';
import { firstIndexWhere } from '../sort.ts';
import { type Entitlement, sharedSourceOf } from '../view/entitlements.ts';

export interface WindowLimits {
  readonly maxWindowChanges: number;
  readonly maxWindowBytes: number;
}

/**
 * A change that lists the affected paths, clients or networks. Both clients and networks are listed in the field
 * `hosts`. A reset has no such list, because anything may have changed.
 */
export type NamedChange = Exclude<Change, { type: 'reset' }>;

/** Estimated memory of one change, without its names. */
const CHANGE_OVERHEAD_BYTES = 64;
/**
 * Estimated memory of one name besides its text. The name is stored in the list of its change and, with some parents,
 * in `latest`.
 */
const NAME_OVERHEAD_BYTES = 128;

/** The most recent changes. They tell whether a client that comes back with an old version has missed something. */
export class ChangeWindow {
  /** An index of the changes in this window. */
  readonly latest = new LatestChanges();
  readonly #limits: WindowLimits;
  /** Oldest first. */
  #changes: NamedChange[] = [];
  /** The index of the oldest change in the window. The entries before it are removed in bulk from time to time. */
  #head = 0;
  #bytes = 0;
  #coversSince: Version;

  /** The window will hold all changes after `version`. */
  constructor(version: Version, limits: WindowLimits) {
    this.#coversSince = version;
    this.#limits = limits;
  }

  /** Whether every change after `since` is in the window. */
  covers(since: Version): boolean {
    return since >= this.#coversSince;
  }

  push(change: Change): void {
    if (change.type === 'reset') {
      this.#clear(change.version);
      return;
    }
    this.#changes.push(change);
    this.latest.add(change);
    this.#bytes += sizeOf(change);
    const { maxWindowChanges, maxWindowBytes } = this.#limits;
    while (this.#length > 0 && (this.#length > maxWindowChanges || this.#bytes > maxWindowBytes)) {
      this.#dropOldest();
    }
  }

  /** Whether `matches` returns true for a change after `since`. Only valid if `covers(since)`. */
  some(since: Version, matches: (change: NamedChange) => boolean): boolean {
    for (let i = this.#firstAfter(since); i < this.#changes.length; i += 1) {
      const change = this.#changes[i];
      if (change !== undefined && matches(change)) return true;
    }
    return false;
  }

  countAfter(since: Version): number {
    return this.#changes.length - this.#firstAfter(since);
  }

  get #length(): number {
    return this.#changes.length - this.#head;
  }

  #dropOldest(): void {
    const oldest = this.#changes[this.#head];
    if (oldest === undefined) return;
    this.#coversSince = oldest.version;
    this.latest.delete(oldest);
    this.#bytes -= sizeOf(oldest);
    this.#head += 1;
    if (this.#head > this.#length) {
      this.#changes = this.#changes.slice(this.#head);
      this.#head = 0;
    }
  }

  #clear(version: Version): void {
    this.#changes = [];
    this.latest.clear();
    this.#head = 0;
    this.#bytes = 0;
    this.#coversSince = version;
  }

  /** Versions never decrease along the window. */
  #firstAfter(since: Version): number {
    return Math.max(
      this.#head,
      firstIndexWhere(this.#changes, ({ version }) => version > since),
    );
  }
}

function sizeOf(change: NamedChange): number {
  const names = change.type === 'data' ? change.paths : change.hosts;
  let bytes = CHANGE_OVERHEAD_BYTES;
  for (const name of names) bytes += name.length * 2 + NAME_OVERHEAD_BYTES;
  return bytes;
}

/**
 * The newest version in which something changed at or below each path, and for each client. When another node fails,
 * thousands of its clients come to this node at once. For nearly all of them one lookup here shows that they missed
 * nothing.
 */
export class LatestChanges {
  /** By path. The version of a parent is never older than that of a path below it. */
  readonly #below = new Map<string, Version>();
  readonly #ofClient = new Map<string, Version>();
  readonly #ofNetwork = new Map<string, Version>();
  readonly #ofType = new Map<NamedChange['type'], Version>();

  add(change: NamedChange): void {
    const { version } = change;
    if (change.type !== 'data') {
      const isOnlyOfProfiles = change.hosts.length === 1 && change.hosts[0] === PROFILES;
      if (!isOnlyOfProfiles) this.#ofType.set(change.type, version);
      for (const name of change.hosts) this.#versionsOf(change).set(name, version);
      return;
    }
    for (const path of change.paths) {
      for (let ancestor: string | null = path; ancestor !== null; ancestor = parentOf(ancestor)) {
        if (this.#below.get(ancestor) === version) break;
        this.#below.set(ancestor, version);
      }
    }
  }

  /** Removes the change that leaves the window. Its version is no longer covered, so it is never looked up. */
  delete(change: NamedChange): void {
    const { version } = change;
    if (change.type !== 'data') {
      const versions = this.#versionsOf(change);
      for (const name of change.hosts) if (versions.get(name) === version) versions.delete(name);
      return;
    }
    for (const path of change.paths) {
      for (let ancestor: string | null = path; ancestor !== null; ancestor = parentOf(ancestor)) {
        if (this.#below.get(ancestor) !== version) break;
        this.#below.delete(ancestor);
      }
    }
  }

  clear(): void {
    this.#below.clear();
    this.#ofClient.clear();
    this.#ofNetwork.clear();
    this.#ofType.clear();
  }

  /** Whether data at or below one of these paths changed after `since`. */
  concernsPaths(paths: readonly string[], since: Version): boolean {
    for (const path of paths) if ((this.#below.get(path) ?? 0) > since) return true;
    return false;
  }

  /** Whether the rules, the mapping or the host of `client` changed after `since`. */
  concernsAddress(client: string, since: Version): boolean {
    return (this.#ofClient.get(client) ?? 0) > since;
  }

  /** Like `concernsAddress`, and includes what the client shares with others: see `sharedSourceOf`. */
  concernsClient(client: string, entitlement: Entitlement, since: Version): boolean {
    if (this.concernsAddress(client, since)) return true;
    const source = sharedSourceOf(client, entitlement);
    return source !== null && (this.#ofNetwork.get(source) ?? 0) > since;
  }

  /**
   * Whether there was any change of this type after `since`. This also finds the change of a host without addresses,
   * which lists no client. A change of only the boot files of profiles has the type `network` too, but is ignored here.
   */
  hasAny(type: 'owner' | 'network', since: Version): boolean {
    return (this.#ofType.get(type) ?? 0) > since;
  }

  #versionsOf({ type }: NamedChange): Map<string, Version> {
    return type === 'network' ? this.#ofNetwork : this.#ofClient;
  }
}
