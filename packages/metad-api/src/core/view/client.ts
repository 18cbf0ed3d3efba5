import { type Version, version as versionOf } from '@metad/kv-store';
import type { StateView } from '@metad/kv-store/internal';
import type { CompactSet } from '../compact-set.ts';
import type { Cached } from '../second-chance-cache.ts';
import {
  type Entitlement,
  type EntitlementReader,
  type GrantSources,
  type HostGrant,
  NO_ENTITLEMENT,
  type OwnGrant,
  readOwnGrant,
  sharedSourceOf,
} from './entitlements.ts';
import type { Feed } from './feed.ts';
import { hasSessionModes, type Owner, readOwner } from './owners.ts';

/** A client had this entitlement from one version until another, both included, and perhaps for longer. */
export interface Period {
  readonly entitlement: Entitlement;
  readonly from: Version;
  readonly until: Version;
}

/** What lets a client see anything: its own rules, mapping or boot files, or the grant of a range. */
export type Standing = 'own' | 'range' | 'none';

/** What a record needs from `Clients`. */
interface Clients {
  readonly feed: Feed;
  readonly sources: GrantSources | null;
  readonly reader: EntitlementReader;
  readonly epoch: number;
  readonly hasSpace: boolean;
  isInUse(view: StateView, isUsed: (view: StateView) => boolean): boolean;
  draftOf(client: Client, grant: OwnGrant, view: StateView): Entitlement | null;
  weigh(client: Client, grant: OwnGrant, earlier: number): void;
}

const NO_GRANT: OwnGrant = { rules: null, mapping: null };
const MAX_EARLIER = 8;
const NO_PERIODS: readonly Period[] = [];

/**
 * What this node knows about one client. Each fact is read from the state when it is first needed. All facts hold for one
 * span of versions, which grows until the feed's stamp for the client shows a change.
 *
 * The methods without a view may open a read transaction, so they must not run inside one.
 */
export class Client implements Cached {
  /** `ADDRESS` or `ADDRESS@NETWORK`. Null for all senders that can't be identified, which see no data. */
  readonly name: string | null;
  isUsed = false;
  weight = 0;
  /** Belongs to the request log. */
  logRecord: object | null = null;
  /** Belongs to `OpenPermits`. See `Clients.pin`. */
  permits: CompactSet<object> = null;
  /** Belongs to `WatchIndex`. See `Clients.pin`. */
  watches: CompactSet<object> = null;
  readonly #clients: Clients;
  #epoch = -1;
  #from = versionOf(0);
  #until = versionOf(0);
  /** See `sharedSourceOf`. */
  #source: string | null = null;
  #owner: Owner | null | undefined;
  #standing: Standing | undefined;
  #hostGrant: HostGrant | undefined;
  #entitlement: Entitlement | null = null;
  /** The grant of `#entitlement`, if that is meant only for a first read: see `entitlementForSelf`. */
  #draftOf: OwnGrant | null = null;
  /** The entitlements before the client's last changes, newest first. */
  #earlier = NO_PERIODS;

  constructor(name: string | null, clients: Clients) {
    this.name = name;
    this.#clients = clients;
  }

  /** The owner of the address in the newest state. Null if the address is free. */
  owner(): Owner | null {
    const { feed } = this.#clients;
    if (this.name === null) return null;
    if (this.#owner !== undefined && this.#holdsAt(feed.version)) return this.#owner;
    return feed.read((view) => this.ownerIn(view));
  }

  ownerIn(view: StateView): Owner | null {
    this.#moveTo(view.version());
    if (this.#owner === undefined)
      this.#owner = readOwner(view, this.name ?? '', this.#clients.isInUse(view, hasSessionModes));
    return this.#owner;
  }

  standing(): Standing {
    const { feed } = this.#clients;
    if (this.#standing !== undefined && this.#holdsAt(feed.version)) return this.#standing;
    return feed.read((view) => {
      const standing = standingOf(this.entitlementForSelf(view));
      return standing === 'none' ? standingOf(this.entitlementIn(view)) : standing;
    });
  }

  /** The entitlement in the newest state. */
  entitlement(): Entitlement {
    const { feed } = this.#clients;
    return this.knownEntitlement(feed.version) ?? feed.read((view) => this.entitlementIn(view));
  }

  /** The entitlement at this version, if that needs no query. A draft has no `boot`. */
  knownEntitlement(version: Version, allowsDraft = false): Entitlement | null {
    if (this.name === null) return NO_ENTITLEMENT;
    return (allowsDraft || this.#draftOf === null) && this.#holdsAt(version) ? this.#entitlement : null;
  }

  entitlementIn(view: StateView): Entitlement {
    return this.knownEntitlement(view.version()) ?? this.#load(view, false);
  }

  /**
   * Like `entitlementIn`, for a connection or a read below `/self`. Most clients read once and then stay away, so the
   * result is usually a *draft*: it has no boot files and no digest, and is soon dropped.
   */
  entitlementForSelf(view: StateView): Entitlement {
    const known = this.knownEntitlement(view.version(), true);
    return known ?? this.#load(view, this.#standing === undefined || !this.#clients.hasSpace);
  }

  /** The part of the entitlement that a read of a boot file needs, in the newest state. */
  hostGrant(): HostGrant {
    const { feed } = this.#clients;
    if (this.#hostGrant !== undefined && this.#holdsAt(feed.version)) return this.#hostGrant;
    return this.knownEntitlement(feed.version) ?? feed.read((view) => this.hostGrantIn(view));
  }

  hostGrantIn(view: StateView): HostGrant {
    const version = view.version();
    this.#moveTo(version);
    const known = this.knownEntitlement(version) ?? this.#hostGrant;
    if (known !== undefined) return known;
    const grant = this.#clients.sources?.ofHost(view, this.name ?? '') ?? NO_ENTITLEMENT;
    this.#hostGrant = grant;
    this.#from = this.#until = version;
    this.#source ??= grant.derived?.branch ?? null;
    if (grant.boot !== undefined) this.#clients.weigh(this, NO_GRANT, this.#earlier.length);
    return grant;
  }

  /** The last outdated entitlement that was read up to `version`. The client may have changed after its period. */
  earlierEntitlement(version: Version): Period | undefined {
    return this.#earlier.find(({ from }) => from <= version);
  }

  /** Whether a published change after `since` may concern the client, or the source of its present entitlement. */
  mayHaveChanged(since: Version): boolean {
    return this.#clients.feed.latest.concernsClient(this.name ?? '', this.#source, since);
  }

  dropDraft(): void {
    if (this.#draftOf !== null) this.#entitlement = this.#draftOf = null;
  }

  /** Forgets what no long poll can need anymore. Returns whether the record still knows anything of use. */
  tidy(): boolean {
    const { feed } = this.#clients;
    if (!this.#earlier.some(({ until }) => feed.covers(until))) this.#earlier = NO_PERIODS;
    if (!this.#holdsAt(feed.publishedVersion)) return feed.covers(this.#until);
    // The last request of a removed host leaves a record without access, and no later change invalidates it.
    const hasAccess = (this.#standing ?? 'none') !== 'none' || this.#hostGrant?.boot !== undefined;
    return hasAccess || this.#earlier.length > 0;
  }

  #load(view: StateView, mayBeDraft: boolean): Entitlement {
    const clients = this.#clients;
    const name = this.name ?? '';
    const version = view.version();
    this.#moveTo(version);
    const grant = this.#draftOf ?? readOwnGrant(view, name);
    const draft = mayBeDraft ? clients.draftOf(this, grant, view) : null;
    const entitlement = draft ?? clients.reader.read(view, name, grant);
    this.#entitlement = entitlement;
    this.#draftOf = draft && grant;
    this.#from = this.#until = version;
    this.#source = sharedSourceOf(name, entitlement);
    this.#standing = standingOf(entitlement);
    if (draft !== null) {
      // Boot files may still give the client a standing.
      if (this.#standing === 'none') this.#standing = undefined;
      return draft;
    }
    // While the state is ahead of the feed, unchanged clients are read again too.
    const [last] = this.#earlier;
    if (last?.entitlement.id === entitlement.id && !this.mayHaveChanged(last.until))
      this.#earlier = this.#earlier.slice(1);
    clients.weigh(this, grant, this.#earlier.length);
    return entitlement;
  }

  /** Forgets the facts, unless they hold at this version. */
  #moveTo(version: Version): void {
    if (this.#holdsAt(version)) return;
    const entitlement = this.#entitlement;
    if (this.#epoch !== this.#clients.epoch) this.#earlier = NO_PERIODS;
    else if (entitlement !== null && this.#draftOf === null) {
      const period = { entitlement, from: this.#from, until: this.#until };
      this.#earlier = [period, ...this.#earlier].slice(0, MAX_EARLIER);
    }
    this.#epoch = this.#clients.epoch;
    this.#from = this.#until = version;
    this.#owner = this.#standing = this.#hostGrant = undefined;
    this.#entitlement = this.#draftOf = this.#source = null;
  }

  /** Also extends the span. Only published changes prove that a client is unchanged. */
  #holdsAt(version: Version): boolean {
    const { epoch, feed } = this.#clients;
    if (this.#epoch !== epoch) return false;
    if (this.#until < feed.publishedVersion) {
      if (this.mayHaveChanged(this.#until)) return false;
      this.#until = feed.publishedVersion;
    }
    return this.#from <= version && version <= this.#until;
  }
}

function standingOf({ access, boot, range }: Entitlement): Standing {
  if (!access?.allowsAnything && boot === undefined) return 'none';
  return range === undefined ? 'own' : 'range';
}
