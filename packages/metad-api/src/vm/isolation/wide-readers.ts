import type { Change } from '@metad/kv-store';
import { type Grant, networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { Steps } from '../../core/steps.ts';
import type { ChangeFeed } from '../../core/wait/change-feed.ts';
import { ANY, hostsShown, isForeign, type NetworkAndTenant, type Owner } from './host-visibility.ts';

/** An address or a range that reads data. `name` is the address or range, and `host` the host that has it, if any. */
export interface Reader extends NetworkAndTenant {
  readonly name: string;
  readonly host: string | null;
}

const NAMES_PER_STEP = 64;
/** With more changed clients than this, the index is built again. */
const MAX_CHANGED = 100_000;
/** The kinds of readers: addresses of hosts, addresses that have a mapping or rules but no host, and ranges. */
const KINDS = ['address', 'unnamed', 'range'] as const;

/**
 * An index of the wide readers: addresses and ranges that can read the data of a host other than their own. Most clusters
 * have few. The isolation checks query it when a host's data get another owner.
 *
 * The index is built at its first use, and then follows the change feed. It is only in memory, so it adds nothing to
 * the stored format.
 */
export class WideReaders {
  readonly #feed: ChangeFeed;
  /**
   * The readers by the host that they can read (or `ANY`), then by group, then by name. A group has one network and one
   * tenant, so a search can skip it as a whole.
   */
  readonly #byHost = new Map<string, Map<string, Map<string, Reader>>>();
  /** The keys of each reader in `#byHost`. */
  readonly #entries = new Map<string, { readonly group: string; readonly hosts: readonly string[] }>();
  /**
   * The kinds of names that are not fully indexed, each with the last name read. All callers of `update` share this
   * work.
   */
  readonly #unread = new Map<(typeof KINDS)[number], string | undefined>();
  /** The clients that have changed since they were indexed. */
  readonly #changed = new Set<string>();
  #hasStarted = false;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
    feed.listen((changes) => {
      if (this.#hasStarted) for (const change of changes) this.#markOutdated(change);
    });
  }

  /** Builds the index, or catches up with the changes that the feed has published. */
  *update(): Steps<void> {
    if (!this.#hasStarted) for (const kind of KINDS) this.#unread.set(kind, undefined);
    this.#hasStarted = true;
    while (this.#unread.size + this.#changed.size > 0) {
      this.#feed.read((view) => {
        for (const name of this.#takeNames(view)) this.#index(view, name);
      });
      if (this.#unread.size + this.#changed.size > 0) yield;
    }
  }

  /** Yields the readers whose grants specify the host's name, instead of covering all hosts. */
  *naming(host: string): Generator<Reader> {
    for (const readers of this.#byHost.get(host)?.values() ?? []) yield* readers.values();
  }

  /**
   * Yields the readers of a host's data that are foreign to it. Some may be outdated, so the caller checks their
   * grants.
   */
  *foreignTo(host: string, owner: Owner): Generator<Reader> {
    for (const target of [host, ANY]) {
      for (const readers of this.#byHost.get(target)?.values() ?? []) {
        const [first] = readers.values();
        if (first !== undefined && isForeign(first, owner)) yield* readers.values();
      }
    }
  }

  /**
   * Notes which readers must be indexed again: the clients whose mapping, rules or host has changed, or all ranges if a
   * network's settings or ranges have changed. After a reset of the state, or too many changes, the index starts again.
   */
  #markOutdated(change: Change): void {
    if (change.type !== 'reset' && !('hosts' in change)) return;
    if (change.type === 'network') this.#unread.set('range', undefined);
    else if (change.type !== 'reset') for (const client of change.hosts) this.#changed.add(client);
    if (change.type !== 'reset' && this.#changed.size <= MAX_CHANGED) return;
    for (const collection of [this.#byHost, this.#entries, this.#changed]) collection.clear();
    for (const kind of KINDS) this.#unread.set(kind, undefined);
  }

  #takeNames(view: StateView): string[] {
    for (const [kind, after] of this.#unread) {
      const { names, last } = pageOf(view, kind, after);
      if (last === null) this.#unread.delete(kind);
      else this.#unread.set(kind, last);
      return names;
    }
    const names: string[] = [];
    for (const name of this.#changed) {
      this.#changed.delete(name);
      if (names.push(name) === NAMES_PER_STEP) break;
    }
    return names;
  }

  #index(view: StateView, name: string): void {
    this.#forget(name);
    if (view.effects().isNarrowAddress(name)) return;
    const host = view.registry().binding(name)?.host ?? null;
    const hosts = hostsShown(grantOf(view, name), host);
    if (hosts.length === 0) return;
    const tenant = (host !== null && view.registry().host(host)?.tenant) || '';
    const reader = { name, host, network: networkNameOf(name), tenant };
    const group = `${reader.network} ${tenant}`;
    this.#entries.set(name, { group, hosts });
    for (const target of hosts) {
      this.#byHost
        .getOrInsertComputed(target, () => new Map())
        .getOrInsertComputed(group, () => new Map())
        .set(name, reader);
    }
  }

  #forget(name: string): void {
    const { group = '', hosts = [] } = this.#entries.get(name) ?? {};
    this.#entries.delete(name);
    for (const target of hosts) {
      const groups = this.#byHost.get(target);
      groups?.get(group)?.delete(name);
      if (groups?.get(group)?.size === 0) groups.delete(group);
      if (groups?.size === 0) this.#byHost.delete(target);
    }
  }
}

/** Returns the next names to index. The store rules out most addresses of hosts without reading their grants. */
function pageOf(view: StateView, kind: (typeof KINDS)[number], after: string | undefined) {
  if (kind === 'address') return view.effects().wideAddresses(after ?? '', 2 * NAMES_PER_STEP);
  const names = view.registry().names(kind, { after, limit: NAMES_PER_STEP });
  return { names, last: names[NAMES_PER_STEP - 1] ?? null };
}

/** The grant of an address or a range, as far as it decides what is readable. */
export function grantOf(view: StateView, name: string): Grant {
  if (name.includes('/')) return view.registry().range(name) ?? { mapping: [], rules: null };
  const rules = view.rules(name);
  return rules === undefined ? view.effects().grant(name) : { mapping: [], rules };
}
