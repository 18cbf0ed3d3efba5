import type { Logger } from 'pino';
import type { NodeConfig } from '../config/node-config.ts';
import type { Node } from '../node/consensus/node.ts';
import type { DiskReserve } from '../node/disk/disk-reserve.ts';
import type { DiskWatch } from '../node/disk/disk-watch.ts';
import type { SyncProbe } from '../node/disk/sync-probe.ts';
import { TransferPolicy } from '../node/leadership/transfer-policy.ts';
import { VoterConditions } from '../node/leadership/voter-conditions.ts';
import type { ConsensusMetrics } from '../node/metrics/consensus-metrics.ts';
import type { DelayMeter } from '../node/slowness/delay-meter.ts';
import { SlownessWatch } from '../node/slowness/slowness-watch.ts';
import type { TcpTransport } from '../peers/tcp-transport.ts';
import { SYSTEM_RUNTIME as runtime } from '../process/runtime.ts';

interface UsedParts {
  readonly node: Node;
  readonly reserve: DiskReserve;
  readonly diskWatch: DiskWatch;
  readonly syncProbe: SyncProbe;
  readonly metrics: ConsensusMetrics;
  /** Need not exist yet. */
  readonly transport: TcpTransport;
}

export function createLeadershipParts(
  parts: UsedParts,
  meter: DelayMeter,
  { config, logger }: { readonly config: NodeConfig; readonly logger: Logger },
) {
  const { node, reserve, diskWatch, syncProbe, metrics } = parts;
  const conditions = new VoterConditions({
    node,
    transport: { linkedPeer: (peer) => parts.transport.linkedPeer(peer) },
    writableBytes: diskWatch.disks.writableBytes,
    ownDisk: () => ({ hasFullDisk: reserve.space.isShort, hasBrokenDisk: syncProbe.fault !== null }),
  });
  const transferPolicy = new TransferPolicy({ runtime, node, conditions, logger });
  const slownessWatch = new SlownessWatch({
    runtime,
    node,
    conditions,
    transferPolicy,
    meter,
    ping: (voter) => parts.transport.ping(voter),
    isDiskShort: () => reserve.space.isShort,
    avoidsSlowLeader: config.avoidSlowLeader !== false,
    priority: config.leaderPriority ?? 0,
    metrics,
    logger,
  });
  return { conditions, transferPolicy, slownessWatch };
}
