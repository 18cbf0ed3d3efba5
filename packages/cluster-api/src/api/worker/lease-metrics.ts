import type { MetadApps } from '@metad/metad-api';
import { MetricRegistry, metricsText } from '../../node/metrics/metric-registry.ts';

/** Returns the metrics of the cluster's leases, which are the same on every node. Empty while this node does not serve. */
export function leaseMetrics(counts: ReturnType<MetadApps['leaseCounts']>): Promise<string> | string {
  if (counts === null) return '';
  const sample = new MetricRegistry();
  sample.gauge('metad_leases', 'Leases that are held in the cluster.').set(counts.leases);
  sample.gauge('metad_lease_waiters', 'Clients that wait for a lease, on all nodes.').set(counts.waiters);
  sample.gauge('metad_lease_values', 'Values that belong to a lease.').set(counts.values);
  const help =
    'Leases in the cluster that have ended because their holder neither renewed nor released them.';
  sample.counter('metad_leases_expired_total', help).inc(counts.expired);
  return metricsText(sample);
}
