import type { LogStore, StateMachine, Store } from '@metad/kv-store';
import type { LogIndex } from '@metad/raft-core';
import type { SnapshotLimits } from './limits.ts';

export interface SnapshotChoiceOptions {
  readonly store: Pick<Store, 'damage'> & {
    readonly log: Pick<LogStore, 'payloadBytes'>;
    readonly state: Pick<StateMachine, 'applied' | 'usedBytes'>;
  };
  /** Free space on the disk for snapshots, in bytes. */
  readonly spareBytes: () => number;
  readonly limits: Pick<SnapshotLimits, 'costs'>;
}

/**
 * Whether a node that has the entries up to `last` would catch up faster from a new snapshot than from the log. Always
 * false if this node cannot take a snapshot.
 */
export function isSnapshotCheaper(
  last: LogIndex,
  { store, spareBytes, limits }: SnapshotChoiceOptions,
): boolean {
  const { applied } = store.state;
  if (store.damage !== null || last >= applied.index) return false;
  const bytes = store.state.usedBytes;
  const { perSnapshot, perEntry, perPayloadByte } = limits.costs;
  const left = perSnapshot + bytes - (applied.index - last) * perEntry;
  // The number of entries decides first, so that a long log is not scanned.
  const isCheaper = left < 0 || store.log.payloadBytes(last, applied.index) * perPayloadByte > left;
  return isCheaper && spareBytes() >= bytes;
}
