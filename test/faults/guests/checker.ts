// Checks the histories of guests against docs/consistency.md and docs/vm-api.md. All times are of the test's clock.

/** An acknowledged write that concerns one address. */
export interface Write {
  /** The text of its data and its user-data, such as `owner 3, write 17`. */
  readonly text: string;
  readonly version: number;
  readonly ackedAt: number;
}

/** A response, an event of a stream, or a broken connection. */
export interface Sighting {
  readonly kind: 'poll' | 'read' | 'stream' | 'boot';
  /** The version that the request names; 0 for none. */
  readonly named: number;
  readonly sentAt: number;
  /** Set for a file that may share a read barrier: when the first request of its boot was sent. */
  readonly bootBeganAt?: number;
  readonly endedAt: number;
  /** 0 without a response. */
  readonly status: number;
  readonly version: number | null;
  readonly text: string;
  readonly isStale: boolean;
}

export type Route = 'direct' | 'nginx' | 'haproxy' | 'gateway';

/** An IP or MAC address, and everything that has happened to it. */
export interface Address {
  readonly name: string;
  readonly route: Route;
  /** In the order of their versions. */
  readonly writes: Write[];
  readonly sightings: Sighting[];
}

export interface Period {
  readonly from: number;
  readonly until: number;
}

export interface History {
  readonly addresses: Address[];
  /** No quorum, and no fault begins or ends. A voter with the version `newest` runs. */
  readonly outages: (Period & { readonly newest: number })[];
  /** All nodes with the newest version may be down. */
  readonly losses: Period[];
}

export const RULES = {
  content: 'a response shows the state at its version',
  named: 'no answer is older than the version that its request names',
  error: 'an error leaves the client at its version',
  floor: 'a NIC gets no older data than before',
  boot: 'a boot sees every acknowledged write',
  unknown: 'a registered client is not called unknown',
  outage: 'guests boot and read in an outage',
  newest: 'a gateway serves the newest state that it can reach',
  host: 'a NIC never gets an earlier host',
} as const;

export type Rule = keyof typeof RULES;

export const showsState = ({ status }: Sighting): boolean => [200, 304, 404].includes(status);
const ownerIn = ({ text }: Sighting): number => Number(/^owner (\d+)/.exec(text)?.[1] ?? 0);

/** Returns the first violation of each rule that is broken. */
export function findViolations(history: History): Partial<Record<Rule, string>> {
  const found: Partial<Record<Rule, string>> = {};
  for (const address of history.addresses)
    for (const sighting of address.sightings)
      for (const rule of rulesBrokenBy(sighting, address, history))
        found[rule] ??= `${RULES[rule]}: ${address.name}, ${address.route}: ${JSON.stringify(sighting)}`;
  return found;
}

function* rulesBrokenBy(sighting: Sighting, address: Address, history: History): Generator<Rule> {
  const { kind, named, sentAt, endedAt, status, text, isStale, bootBeganAt = sentAt } = sighting;
  const { route, writes } = address;
  const isPlain = kind === 'read' || kind === 'boot';
  const outage = history.outages.find(({ from, until }) => from < sentAt && endedAt < until);
  if (!showsState(sighting)) {
    const isOfProxy = sighting.version === null && (route === 'nginx' || route === 'haproxy');
    if (status !== 0 && named > 0 && !isOfProxy && sighting.version !== named) yield 'error';
    if (isPlain && outage) yield 'outage';
    return;
  }
  const version = sighting.version ?? 0;
  const written = writes.findLast((write) => write.version <= version)?.text;
  // A handover ends a poll or a stream with 404.
  if (status === 200 ? text !== written : isPlain && written !== undefined) yield 'content';
  if (version < named) yield 'named';
  if (!isStale && writes.some((write) => write.ackedAt < bootBeganAt && write.version > version)) {
    if (kind === 'boot') yield 'boot';
    else if (written === undefined) yield 'unknown';
  }
  if (route !== 'gateway') return;
  if (isPlain && outage && version < outage.newest) yield 'newest';
  const newer = address.sightings.filter(
    (other) => other.endedAt < sentAt && showsState(other) && (other.version ?? 0) > version,
  );
  const mayGiveWay = isStale && history.losses.some(({ from, until }) => from < endedAt && sentAt < until);
  if (newer.length > 0 && !mayGiveWay) yield 'floor';
  if ((status === 200 || isPlain) && newer.some((other) => ownerIn(other) > ownerIn(sighting))) yield 'host';
}
