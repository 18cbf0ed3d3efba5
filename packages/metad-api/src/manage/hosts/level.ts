import type { ContentCommand, StateView } from '@metad/kv-store';
import { HOSTS_LEVEL, MACS_LEVEL, namesMac } from '@metad/kv-store/internal';
import { type Checked, ok, type Problem, refuse } from '../../http/problem.ts';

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

const MACS_TOO_LOW: Problem = {
  reason: 'conflict',
  message: `MAC addresses need feature level ${MACS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

/**
 * Returns the operations for a cluster below `MACS_LEVEL`, whose leader may be unable to read a write with MAC addresses.
 * No host has one there, so an empty `macs` says nothing and is left out.
 */
export function withoutMacs(operations: readonly ContentCommand[]): Checked<ContentCommand[]> {
  const older = operations.map((one) =>
    one.type === 'putHost' && one.macs?.length === 0 ? { ...one, macs: undefined } : one,
  );
  return older.some(namesMac) ? refuse(MACS_TOO_LOW) : ok(older);
}
