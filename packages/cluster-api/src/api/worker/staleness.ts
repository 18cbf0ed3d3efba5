import type { MetadApps, Replica, ReplicaStatus } from '@metad/metad-api';
import { servingOf } from '@metad/metad-api/internal';
import { type NodeConfig, staleAfterMs } from '../../config/node-config.ts';
import { MetricRegistry } from '../../node/metrics/metric-registry.ts';
import type { Logger } from '../../process/logger.ts';

const CHECK_INTERVAL_MS = 500;

/**
 * Warns when this node becomes stale, and when the cause changes. A node is stale, and may miss writes, when its last
 * successful read barrier is too old. The check runs in the HTTP thread, so it also notices a stuck consensus thread.
 */
export function logStaleness(
  staleness: MetadApps['staleness'],
  {
    replica,
    config,
    logger,
  }: { readonly replica: Replica; readonly config: NodeConfig; readonly logger: Logger },
): void {
  let loggedCause: string | null = null;
  setInterval(() => {
    const status = replica.status();
    // A node that is stopping, damaged or quarantined, or waits for its cluster, serves nothing, and has logged why.
    const { reason } = servingOf(status);
    if (
      status.isStopping ||
      status.waitsFor ||
      reason === 'damaged' ||
      reason === 'quarantined' ||
      status.memberHosts?.length === 0
    )
      return;
    const cause = staleness.ageMs > staleAfterMs(config) ? causeOf(status) : null;
    if (cause === loggedCause) return;
    loggedCause = cause;
    if (cause === null) logger.info('this node is current again: it has caught up with the leader');
    else logger.warn(`this node is stale: ${cause}`);
  }, CHECK_INTERVAL_MS).unref();
}

function causeOf({ isStuck, removal, lackOfRoom, stateLock, hasLeader }: ReplicaStatus): string {
  if (isStuck) return 'its consensus thread is stuck; check the disk, and restart the node';
  if (removal) return removal;
  if (lackOfRoom) return lackOfRoom;
  if (stateLock) return stateLock;
  return hasLeader
    ? 'it has a leader, but is too slow to receive or apply committed writes; check its disk and its network'
    : 'it has no leader; check its network, and that a majority of the voters are running';
}

/** Returns the metrics of staleness, in the text format of Prometheus. */
export function stalenessMetrics({ isStale, ageMs }: MetadApps['staleness']): Promise<string> {
  const sample = new MetricRegistry();
  sample.gauge('metad_stale', '1 on a node that marks its responses as stale, else 0.').set(Number(isStale));
  sample
    .gauge('metad_staleness_seconds', 'Time since this node last confirmed that it has all committed writes.')
    .set(ageMs / 1000);
  return sample.metrics();
}
