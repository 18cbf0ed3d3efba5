import type { GuestCounts } from '@metad/metad-api/client';
import type { ReadsWithoutToken } from '@metad/metad-api/internal/vm';
import { MetricRegistry, metricsText } from '../node/metrics/metric-registry.ts';

/**
 * Maximum number of networks with their own series. The rest share the label `OTHERS`, which is not a valid network
 * name.
 */
const MAX_NETWORKS = 50;
const OTHERS = '(others)';
const STATES = ['served', 'refused', 'silent'] as const;

/** The pause between two counts is the duration of the last count times this factor, within the limits below. */
const REST_FACTOR = 20;
const MIN_REST_MS = 1000;
const MAX_REST_MS = 30_000;
/** An older count is not shown. It means that nobody has scraped this node for a while. */
const MAX_AGE_MS = 5 * 60_000;

/**
 * The metrics of the guests in the whole cluster, by state. Counting them queries the request log of every member. A
 * scrape must not wait for the members, so it shows the last count and begins the next.
 */
export class GuestMetrics {
  readonly #count: () => Promise<GuestCounts>;
  readonly #onError: (error: unknown) => void;
  #last: { readonly counts: GuestCounts; readonly at: number } | null = null;
  #nextAt = 0;

  constructor(count: () => Promise<GuestCounts>, onError: (error: unknown) => void) {
    this.#count = count;
    this.#onError = onError;
  }

  text(): Promise<string> {
    const now = performance.now();
    if (now >= this.#nextAt) this.#renew(now).catch(this.#onError);
    const last = this.#last;
    return guestsText(last !== null && now - last.at < MAX_AGE_MS ? last.counts.networks : []);
  }

  async #renew(begunAt: number): Promise<void> {
    this.#nextAt = begunAt + MAX_REST_MS;
    const counts = await this.#count();
    const at = performance.now();
    this.#last = { counts, at };
    this.#nextAt = at + Math.min(Math.max((at - begunAt) * REST_FACTOR, MIN_REST_MS), MAX_REST_MS);
  }
}

export function guestsText(networks: GuestCounts['networks']): Promise<string> {
  const sample = new MetricRegistry();
  const served = sample.gauge(
    'metad_guests_served',
    'Guests whose metadata requests are served, by network. Counts both registered hosts and unregistered addresses.',
    ['network'],
  );
  const refused = sample.gauge(
    'metad_guests_refused',
    'Guests whose metadata requests are refused, by network and cause. Counts both registered hosts and unregistered addresses.',
    ['network', 'cause'],
  );
  const lockedOut = sample.gauge(
    'metad_guests_locked_out',
    '1 for a network with so many refused guests that metadctl check health shows a warning, else 0.',
    ['network'],
  );
  const byState = sample.gauge(
    'metad_guests',
    'Guests by network, state (served, refused, or silent: no read for 10 minutes) and unit (registered hosts, or unregistered addresses).',
    ['network', 'unit', 'state'],
  );
  const failed = sample.gauge(
    'metad_guests_failed',
    'Guests that reported that they could not apply a metadata change, by network and unit (registered hosts, or unregistered addresses).',
    ['network', 'unit'],
  );
  const lockedNetworks = new Set<string>();
  for (const [at, one] of networks.entries()) {
    const network = at < MAX_NETWORKS ? one.network : OTHERS;
    if (one.lockedOut) lockedNetworks.add(network);
    served.inc({ network }, one.served);
    for (const { cause, count } of one.causes) refused.inc({ network, cause }, count);
    lockedOut.set({ network }, Number(lockedNetworks.has(network)));
    for (const [unit, tally] of Object.entries({ hosts: one.hosts, addresses: one.addressesWithoutHost })) {
      if (tally === undefined || tally.served + tally.refused + tally.silent === 0) continue;
      for (const state of STATES) byState.inc({ network, unit, state }, tally[state]);
      failed.inc({ network, unit }, tally.failed);
    }
  }
  return metricsText(sample);
}

export function readsWithoutTokenText(counts: ReadsWithoutToken): Promise<string> {
  const sample = new MetricRegistry();
  const help = 'Reads without a valid session token, by mode.';
  const reads = sample.counter('metad_reads_without_token_total', help, ['mode']);
  for (const [mode, count] of Object.entries(counts)) reads.inc({ mode }, count);
  return metricsText(sample);
}

/** Returns the metric of the groups, which is the same on every node. Empty if `warnings` is null. */
export function groupsText(warnings: number | null): Promise<string> | string {
  if (warnings === null) return '';
  const sample = new MetricRegistry();
  const help = 'Groups that keep silent members, or do not work as declared. Run metadctl group list.';
  sample.gauge('metad_group_warnings', help).set(warnings);
  return metricsText(sample);
}
