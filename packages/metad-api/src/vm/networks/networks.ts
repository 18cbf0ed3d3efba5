import { isMacClient, isReadDamage, networkNameOf, type StateView } from '@metad/kv-store/internal';
import { SESSION_MODES, UNSET_NETWORK } from '@metad/kv-store/internal/vm';
import { PROFILE_NAME } from '@metad/kv-store/internal/vm/host-model';
import { z } from 'zod';
import {
  MAX_COUNT,
  MAX_LAG_SECONDS,
  MAX_LISTED_PROFILES,
  MAX_PROXIES,
  NETWORK_SETTINGS,
  type NetworkSettings,
  type SessionMode,
} from '../../client/vm/network-settings.ts';
import { isAddressRange } from '../../core/http/ip-address.ts';
import type { Problem } from '../../core/http/problem.ts';
import type { ShapeOf } from '../../core/routing/schemas.ts';
import type { Feed } from '../../core/view/feed.ts';
import { MEMBER_SCHEMAS } from '../records/member-schemas.ts';
import { RecordCache } from '../records/record-cache.ts';
import { isAmong, PrefixSet, prefixLengthOf } from './prefix-set.ts';

/** Maximum number of network records, all of which each node keeps in memory. Networks without a record don't count. */
export const MAX_NETWORKS = 10_000;

const EXPECTED_PROXY = 'expected an IP address, or a range such as 10.0.9.0/28';
const EXPECTED_LAG = `expected null, or 0 to ${MAX_LAG_SECONDS} seconds`;
const EXPECTED_COUNT = `expected null, or a whole number from 1 to ${MAX_COUNT}`;

const PROXY = z
  .string(EXPECTED_PROXY)
  .refine(isAddressRange, { error: EXPECTED_PROXY, abort: true })
  .refine(
    (text) => prefixLengthOf(text) > 0,
    'this range would trust every address as a proxy; list only the proxies',
  );

export const PROFILE = z
  .string()
  .regex(
    PROFILE_NAME,
    'expected the name of a profile: up to 63 letters, digits, ".", "_" and "-", first a letter or digit',
  );

const SCHEMAS = {
  profiles: z
    .array(PROFILE)
    .max(MAX_LISTED_PROFILES, `expected at most ${MAX_LISTED_PROFILES} profiles`)
    .refine((names) => new Set(names).size === names.length, 'a profile occurs twice'),
  count: z.int(EXPECTED_COUNT).min(1, EXPECTED_COUNT).max(MAX_COUNT, EXPECTED_COUNT).nullable(),
  proxies: z.array(PROXY).max(MAX_PROXIES, `expected at most ${MAX_PROXIES} addresses or ranges`),
  seconds: z.number(EXPECTED_LAG).min(0, EXPECTED_LAG).max(MAX_LAG_SECONDS, EXPECTED_LAG).nullable(),
  session: z.enum(SESSION_MODES).nullable(),
  switch: z.boolean(),
  text: MEMBER_SCHEMAS.text,
};

export type Network = Stored & Required<Pick<Stored, keyof typeof UNSET_NETWORK>>;
type Stored = { [Name in keyof NetworkSettings]: Exclude<NetworkSettings[Name], undefined> };

/** The schemas of all settings. One without a default is optional. */
export function networkShape(defaults: NetworkSettings) {
  const fields = NETWORK_SETTINGS.map(([name, { type, description }]) => {
    const schema: z.ZodType = SCHEMAS[type];
    const field = name in defaults ? schema.default(defaults[name]) : schema.optional();
    const note = `. Shown only if ${type === 'switch' ? 'true' : 'set'}. If a write omits this setting, it stays unchanged`;
    return [name, field.describe(name in UNSET_NETWORK ? description : description + note)];
  });
  return Object.fromEntries(fields) as ShapeOf<NetworkSettings>;
}

export function readNetwork(view: StateView, name: string): Network | undefined {
  const row = view.registry().row('network', name);
  return row && parseNetwork(row.value);
}

/** Reads a stored record. A network without one has the defaults. */
export function parseNetwork(text: string | null): Network {
  return text === null ? UNSET_NETWORK : { ...UNSET_NETWORK, ...JSON.parse(text) };
}

/** Whether this peer may specify the network in a request. */
export function isProxyOf(network: Network | undefined, peerAddress: string): boolean {
  return isAmong(peerAddress, network?.proxies ?? []);
}

/** Refuses to require session tokens from clients that can't send them, because Neutron's proxy drops the header. */
export function findSessionProblem(
  view: StateView,
  clients: readonly string[],
  mode: SessionMode | null | undefined,
): Problem | null {
  if (mode !== 'required') return null;
  for (const [network, client] of new Map(
    clients.filter((one) => !isMacClient(one)).map((one) => [networkNameOf(one), one]),
  ))
    if (readNetwork(view, network)?.neutron) return tokensDropped(network, client);
  return null;
}

/**
 * The conflict between Neutron's proxy and session tokens. `holder` is the client, host or network that has the session
 * mode `required`, or would get it.
 */
export function tokensDropped(network: string, holder: string, advice = ''): Problem {
  return {
    reason: 'conflict',
    message: `${holder} can't require session tokens while the network ${network} uses Neutron's proxy, which drops them${advice}`,
  };
}

/**
 * The settings of all networks, in memory. Create it before any feed listener that uses it, so that it is updated
 * first.
 */
export class Networks {
  readonly #feed: Feed;
  /** The records as of the published changes. `#neutron`, `#holding` and `#proxies` are indexes of them. */
  readonly #records = new Map<string, Network>();
  readonly #neutron = new Set<string>();
  readonly #holding = new Set<string>();
  readonly #proxies = new PrefixSet();
  /** Used instead of `#records` while the state has changes that the feed has not published yet. */
  readonly #whileAhead: RecordCache<Network | undefined>;
  /** Set if a damaged row has left `#records` incomplete. `get` then reads the state, and fails only for that row. */
  #damage: Error | null = null;

  constructor(feed: Feed) {
    this.#feed = feed;
    this.#whileAhead = new RecordCache({
      feed,
      maxEntries: MAX_NETWORKS,
      changedBy: ['network'],
      load: readNetwork,
    });
    this.#noteDamage(() => this.#loadAll());
    feed.listen(
      (changes) => {
        for (const change of changes) {
          if (change.type === 'reset') this.#noteDamage(() => this.#loadAll());
          else if (change.type === 'network') this.#noteDamage(() => this.#load(change.hosts));
        }
      },
      ['network'],
    );
  }

  /**
   * Returns the settings of a network, never older than `feed.version`; undefined without a record. This is in the path
   * of every read. Inside a transaction, use `readNetwork`.
   */
  get(name: string): Network | undefined {
    return this.#isCurrent ? this.#records.get(name) : this.#whileAhead.get(name);
  }

  get size(): number {
    this.#assertComplete();
    return this.#records.size;
  }

  get neutron(): ReadonlySet<string> {
    this.#assertComplete();
    return this.#neutron;
  }

  get enrolling(): [name: string, settings: Network][] {
    this.#assertComplete();
    return [...this.#records].filter(([, { enroll }]) => enroll !== undefined);
  }

  /** False if no network has `holdUnregistered`, so that most reads need no further check. */
  get mayHold(): boolean {
    return this.#holding.size > 0 || !this.#isCurrent;
  }

  hasProxy(peerAddress: string): boolean {
    this.#assertComplete();
    return this.#proxies.covers(peerAddress);
  }

  get #isCurrent(): boolean {
    return this.#damage === null && this.#feed.version === this.#feed.publishedVersion;
  }

  #assertComplete(): void {
    if (this.#damage !== null) throw this.#damage;
  }

  #noteDamage(load: () => void): void {
    try {
      load();
    } catch (error) {
      if (!isReadDamage(error)) throw error;
      this.#damage = error;
    }
  }

  #loadAll(): void {
    this.#damage = null;
    const stored = this.#feed.read((view) =>
      view.registry().names('network', { limit: Number.MAX_SAFE_INTEGER }),
    );
    this.#load(new Set([...this.#records.keys(), ...stored]));
  }

  #load(names: Iterable<string>): void {
    this.#feed.read((view) => {
      for (const name of names) this.#set(name, readNetwork(view, name));
    });
  }

  #set(name: string, network: Network | undefined): void {
    for (const proxy of this.#records.get(name)?.proxies ?? []) this.#proxies.delete(proxy);
    for (const proxy of network?.proxies ?? []) this.#proxies.add(proxy);
    if (network === undefined) this.#records.delete(name);
    else this.#records.set(name, network);
    if (network?.neutron) this.#neutron.add(name);
    else this.#neutron.delete(name);
    if (network?.holdUnregistered) this.#holding.add(name);
    else this.#holding.delete(name);
  }
}
