import type { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';

/** The feature level rises a moment after a new cluster is ready. Until then, a write may have an unknown result. */
export async function untilHighestLevel(cluster: Cluster): Promise<void> {
  await waitUntil(async () => {
    const nodes = await Promise.all(cluster.ids.map((id) => cluster.metrics(id)));
    const highest = Math.min(...nodes.map(({ Ok }) => Ok.max_feature_level));
    return nodes.every(({ Ok }) => Ok.feature_level === highest);
  }, 'the highest feature level');
}
