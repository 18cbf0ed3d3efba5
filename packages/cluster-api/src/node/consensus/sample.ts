import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Store } from '@metad/kv-store';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { supportedLevels } from '../../peers/handshake/peer-identity.ts';
import type { PeerTransport } from '../../peers/transport.ts';
import type { DiskRoom } from '../disk/disk-reserve.ts';
import type { ConsensusSample } from '../metrics/consensus-metrics.ts';
import { faultTolerance, linksOf } from './members.ts';
import type { Node } from './node.ts';

export interface Sampled {
  readonly node: Node;
  readonly store: Store;
  readonly transport: Pick<PeerTransport, 'linkedPeer'>;
  readonly config: NodeConfig;
  readonly disk: DiskRoom;
}

/** Reads the current values for the metrics of a node. */
export function takeSample({ node, store, transport, config, disk }: Sampled): ConsensusSample {
  const status = node.status();
  const links = linksOf(status, transport);
  const { configs, nodes } = status.membership.membership;
  const voters = new Set(configs.flat()).size;
  const { entries, bytes } = store.log.size();
  const others = [...status.peers].filter(([peer]) => peer !== status.id);
  return {
    term: status.term,
    isLeader: status.role === 'leader',
    hasLeader: status.leader !== null,
    lastLog: status.lastLog.index,
    committed: status.committed,
    applied: status.applied,
    version: node.version,
    featureLevel: store.state.featureLevel,
    maxFeatureLevel: supportedLevels(config.maxFeatureLevel).allowed,
    inFlight: node.inFlight,
    caughtUp: node.state.caughtUp,
    showsLastState: node.state.showsLastState,
    quarantined: node.state.quarantine !== null,
    removed: node.state.isRemoved,
    voters,
    learners: nodes.size - voters,
    faultTolerance: faultTolerance(status, links),
    links,
    compacted: status.compacted.index,
    logEntries: entries,
    logEntryBytes: bytes,
    logBytes: databaseBytes(join(config.dataDir, 'log.db')),
    stateFileBytes: databaseBytes(store.stateFile),
    stateBytes: store.state.bytes,
    maxStateBytes: config.limits.maxStateBytes,
    diskFreeBytes: disk.freeBytes,
    diskReserveBytes: disk.reserveBytes,
    writableBytes: disk.writableBytes,
    isDiskShort: disk.isShort,
    peers: new Map(others.map(([peer, { matched }]) => [peer, matched])),
  };
}

/** Size of a database file and its write-ahead log. */
function databaseBytes(file: string): number {
  const size = (name: string) => statSync(name, { throwIfNoEntry: false })?.size ?? 0;
  return size(file) + size(`${file}-wal`);
}
