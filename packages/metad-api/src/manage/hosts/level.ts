import type { StateView } from '@metad/kv-store';
import { HOSTS_LEVEL } from '@metad/kv-store/internal';
import type { Problem } from '../../http/problem.ts';

const TOO_LOW: Problem = {
  reason: 'conflict',
  message: `hosts, ranges and networks need feature level ${HOSTS_LEVEL}: upgrade all nodes, and see metadctl status`,
};

/** For reads, which would otherwise say that there are no hosts. The leader refuses writes. */
export function findLevelProblem(view: Pick<StateView, 'featureLevel'>): Problem | null {
  return view.featureLevel() < HOSTS_LEVEL ? TOO_LOW : null;
}
