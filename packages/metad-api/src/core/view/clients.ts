import type { Version } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import { keyOf, SecondChanceCache, takeIsIdle } from '../second-chance-cache.ts';
import type { BootViews } from './boot-views.ts';
import { Client } from './client.ts';
import {
  compileEntitlement,
  type Entitlement,
  EntitlementReader,
  fenced,
  type GrantSources,
  type OwnGrant,
  weightOf,
} from './entitlements.ts';
import type { Feed } from './feed.ts';

/** A record with an entitlement takes about as much memory as this many records without one. */
export const RECORDS_PER_ENTITLEMENT = 8;
/** A heavier entitlement is never a draft, because it costs too much to compile for one read. */
const MAX_DRAFT_WEIGHT = 4;
/** Enough to keep a draft from a new connection to its first read, or between two reads in a row. */
const MAX_DRAFTS = 256;
const RECORDS_PER_SWEEP = 2000;

/** Keeps one `Client` record for each recent client. A write never searches the records. */
export class Clients {
  readonly feed: Feed;
  readonly sources: GrantSources | null;
  /** Null if this node serves no boot files. */
  readonly bootViews: BootViews | null;
  readonly reader: EntitlementReader;
  /** Counts the replacements of the state. A repair replaces the rows without a new version. */
  epoch = 0;
  readonly #maxEntitlements: number;
  readonly #records: SecondChanceCache<number, Client>;
  readonly #pinned = new Map<string | null, Client>();
  readonly #unidentified: Client = new Client(null, this);
  /** The clients that got the last drafts, as a ring. */
  readonly #drafted: Client[] = [];
  #drafts = 0;
  readonly #inUse = new Map<object, boolean>();
  #inUseAt: Version | null = null;

  constructor(feed: Feed, maxEntitlements: number, sources: GrantSources | null) {
    this.feed = feed;
    this.sources = sources;
    this.bootViews = sources?.bootViews ?? null;
    this.reader = new EntitlementReader(sources);
    this.#maxEntitlements = maxEntitlements;
    this.#records = new SecondChanceCache(RECORDS_PER_ENTITLEMENT * maxEntitlements);
    feed.onReset(() => {
      this.epoch += 1;
      this.#inUseAt = null;
      this.#records.clear();
    });
  }

  /** Whether the cache is at most half full. The rest is for records without an entitlement, and for long polls. */
  get hasSpace(): boolean {
    return 2 * this.#records.weight < RECORDS_PER_ENTITLEMENT * this.#maxEntitlements;
  }

  /** Finds or creates a record. It reads nothing from the state. This code runs for every read. */
  of(name: string | null): Client {
    if (name === null) return this.#unidentified;
    const key = keyOf(name);
    const cached = this.#records.get(key);
    const known = cached?.name === name ? cached : this.#pinned.get(name);
    if (known !== undefined) {
      // A pinned record needs no space in the cache.
      known.isUsed = !isPinned(known);
      return known;
    }
    // The name may be a slice, which would keep a long header in memory.
    const client = new Client(Buffer.from(name).toString(), this);
    this.#records.set(key, client, 1);
    return client;
  }

  /**
   * Returns the record that holds the client's permits and watches, so that a change finds them. It is not `client` if
   * the record was evicted and created again. Call `maybeUnpin` after you have removed a permit or a watch.
   */
  pin(client: Client): Client {
    return isPinned(client) ? client : this.#pinned.getOrInsert(client.name, client);
  }

  maybeUnpin(client: Client): void {
    if (!isPinned(client)) this.#pinned.delete(client.name);
  }

  /** The records with permits or watches, by name. */
  get pinned(): ReadonlyMap<string | null, Client> {
    return this.#pinned;
  }

  /** Checks some records, and releases those of removed hosts and of idle strangers. */
  sweep(): void {
    this.#records.sweep(RECORDS_PER_SWEEP, (client) => !client.tidy() && takeIsIdle(client));
  }

  /** Runs a test for the use of a feature once per version, so that a load needs no query for an unused feature. */
  isInUse(view: StateView, isUsed: (view: StateView) => boolean): boolean {
    if (this.#inUseAt !== view.version()) this.#inUse.clear();
    this.#inUseAt = view.version();
    return this.#inUse.get(isUsed) ?? this.#inUse.getOrInsert(isUsed, isUsed(view));
  }

  /** Compiles a draft, and drops the oldest one. Returns null if the client needs its whole entitlement. */
  draftOf(client: Client, grant: OwnGrant, view: StateView): Entitlement | null {
    if (grant.mapping === null || weightOf(grant, this.#maxEntitlements) > MAX_DRAFT_WEIGHT) return null;
    const { sources } = this;
    const mayHaveKey = sources !== null && this.isInUse(view, sources.hasDerivedKeys);
    const derived = mayHaveKey ? sources.derivedKeyOf(view, client.name ?? '') : undefined;
    this.#drafts += 1;
    this.#drafted[this.#drafts % MAX_DRAFTS]?.dropDraft();
    this.#drafted[this.#drafts % MAX_DRAFTS] = client;
    const fence = view.hasTenants()
      ? sources?.fenceOf(view, client.name ?? '', grant, derived, client.ownerIn(view))
      : null;
    return fenced(compileEntitlement(this.#drafts, grant, derived), fence);
  }

  /** Charges a record for its entitlement, and for the number of its earlier ones. */
  weigh(client: Client, grant: OwnGrant, earlier: number): void {
    if (client.name === null) return;
    // One change for all clients must not halve the capacity.
    const weight = Math.max(weightOf(grant, this.#maxEntitlements), earlier);
    this.#records.set(keyOf(client.name), client, RECORDS_PER_ENTITLEMENT * weight);
  }
}

function isPinned({ permits, watches }: Client): boolean {
  return permits !== null || watches !== null;
}
