import type { MetadApps } from '@metad/metad-api/internal';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { MetricRegistry } from '../../node/metrics/metric-registry.ts';

/** An election takes up to two timeouts, and the last probe before it may be one timeout old. */
const STALE_AFTER_ELECTION_TIMEOUTS = 5;

/** Shorter pauses are normal on a busy machine, however fast its elections are. */
const MIN_STALE_AFTER_MS = 2000;

export function staleAfterMs({ electionTimeoutMs }: NodeConfig): number {
  return Math.max(STALE_AFTER_ELECTION_TIMEOUTS * electionTimeoutMs, MIN_STALE_AFTER_MS);
}

/** In the text format of Prometheus. */
export function stalenessMetrics({ isStale, ageMs }: MetadApps['staleness']): Promise<string> {
  const sample = new MetricRegistry();
  sample.gauge('metad_stale', '1 on a node that marks its responses as stale, else 0.').set(Number(isStale));
  sample
    .gauge('metad_staleness_seconds', 'Time since this node last proved that it has all committed writes.')
    .set(ageMs / 1000);
  return sample.metrics();
}
