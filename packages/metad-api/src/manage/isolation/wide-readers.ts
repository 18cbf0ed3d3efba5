import type { Change, StateView } from '@metad/kv-store';
import { type Grant, networkNameOf } from '@metad/kv-store/internal';
import type { Steps } from '../../steps.ts';
import type { ChangeFeed } from '../../wait/change-feed.ts';
import { ANY, hostsReached, isForeign, type Owner, type Place } from './reach.ts';

/** An address or a range. */
export interface Reader extends Place {
  readonly name: string;
  readonly host: string | null;
}

const NAMES_PER_STEP = 64;
/** With more changed clients than this, the index is built again. */
const MAX_CHANGED = 100_000;
const KINDS = ['address', 'unnamed', 'range'] as const;

/**
 * The addresses and ranges that can read the data of a host other than their own, by that host. Most clusters have few. The
 * index is built at its first use, and then follows the changes.
 */
export class WideReaders {
  readonly #feed: ChangeFeed;
  /** By host or `ANY`, then by place: a search skips the readers of the host's own place together. */
  readonly #byHost = new Map<string, Map<string, Map<string, Reader>>>();
  readonly #entries = new Map<string, { readonly place: string; readonly hosts: readonly string[] }>();
  /** The rest of the work. All callers of `update` share it. */
  readonly #unread = new Map<(typeof KINDS)[number], string | undefined>();
  readonly #changed = new Set<string>();
  #isUsed = false;

  constructor(feed: ChangeFeed) {
    this.#feed = feed;
    feed.listen((changes) => {
      if (this.#isUsed) for (const change of changes) this.#note(change);
    });
  }

  /** Catches up with the delivered changes. */
  *update(): Steps<void> {
    if (!this.#isUsed) for (const kind of KINDS) this.#unread.set(kind, undefined);
    this.#isUsed = true;
    while (this.#unread.size + this.#changed.size > 0) {
      this.#feed.read((view) => {
        for (const name of this.#takeNames(view)) this.#index(view, name);
      });
      if (this.#unread.size + this.#changed.size > 0) yield;
    }
  }

  /** Those that are foreign to the host. Some may be outdated. */
  *foreignTo(host: string, owner: Owner): Generator<Reader> {
    for (const target of [host, ANY]) {
      for (const readers of this.#byHost.get(target)?.values() ?? []) {
        const [first] = readers.values();
        if (first !== undefined && isForeign(first, owner)) yield* readers.values();
      }
    }
  }

  #note(change: Change): void {
    if (change.type === 'data') return;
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
    const hosts = hostsReached(grantOf(view, name), host);
    if (hosts.length === 0) return;
    const tenant = (host !== null && view.registry().host(host)?.tenant) || '';
    const reader = { name, host, network: networkNameOf(name), tenant };
    const place = `${reader.network} ${tenant}`;
    this.#entries.set(name, { place, hosts });
    for (const target of hosts) {
      const places = this.#byHost.get(target) ?? new Map<string, Map<string, Reader>>();
      this.#byHost.set(target, places.set(place, (places.get(place) ?? new Map()).set(name, reader)));
    }
  }

  #forget(name: string): void {
    const { place = '', hosts = [] } = this.#entries.get(name) ?? {};
    this.#entries.delete(name);
    for (const target of hosts) {
      const places = this.#byHost.get(target);
      places?.get(place)?.delete(name);
      if (places?.get(place)?.size === 0) places.delete(place);
      if (places?.size === 0) this.#byHost.delete(target);
    }
  }
}

/** Most addresses of hosts can be ruled out without reading their grants. */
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
