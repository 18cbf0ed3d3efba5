import type { MetadApps } from '@metad/metad-api';
import { MetricRegistry, metricsText } from '../../node/metrics/metric-registry.ts';

/** Returns the metrics of the response cache, which show whether `cache_size` is large enough, and those of patches. */
export function cacheMetrics(apps: Pick<MetadApps, 'cache' | 'patchCounts'>): Promise<string> {
  const { bytes, limitBytes, hits, misses } = apps.cache();
  const sample = new MetricRegistry();
  sample.gauge('metad_response_cache_bytes', 'Estimated memory of cached responses.').set(bytes);
  sample.gauge('metad_response_cache_limit_bytes', 'Limit of metad_response_cache_bytes.').set(limitBytes);
  const help = 'Metadata reads, by whether the cache had the whole response: hit or miss.';
  const reads = sample.counter('metad_response_cache_reads_total', help, ['result']);
  reads.inc({ result: 'hit' }, hits);
  reads.inc({ result: 'miss' }, misses);
  const patches = sample.counter(
    'metad_patch_reads_total',
    'Reads for clients that requested patches, by result: patch, or the reason for sending the whole document.',
    ['result'],
  );
  for (const [result, count] of Object.entries(apps.patchCounts())) patches.inc({ result }, count);
  return metricsText(sample);
}
