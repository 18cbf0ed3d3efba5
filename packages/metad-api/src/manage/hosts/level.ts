import type { ContentCommand, StateView } from '@metad/kv-store';
import { HOSTS_LEVEL, MACS_LEVEL } from '@metad/kv-store/internal';
import type { Problem } from '../../http/problem.ts';

const TOO_LOW: Problem = {
  reason: 'conflict',
  message: `hosts, ranges and networks need feature level ${HOSTS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

/**
 * Returns a problem if the cluster's feature level (which says which commands all members understand) is too low for
 * hosts, ranges and networks. Without this check, a read would say that there are none. The leader refuses such writes
 * in any case.
 */
export function findLevelProblem(view: Pick<StateView, 'featureLevel'>): Problem | null {
  return view.featureLevel() < HOSTS_LEVEL ? TOO_LOW : null;
}

export const MACS_TOO_LOW: Problem = {
  reason: 'conflict',
  message: `MAC addresses need feature level ${MACS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

/** Below `MACS_LEVEL` no host has a MAC address. An empty `macs` then says nothing, and must not need that level. */
export function withoutEmptyMacs(operations: readonly ContentCommand[]): ContentCommand[] {
  return operations.map((one) =>
    one.type === 'putHost' && one.macs?.length === 0 ? { ...one, macs: undefined } : one,
  );
}
