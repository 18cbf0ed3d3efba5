import { type CallOptions, type ManagedCluster, MetadError } from '@metad/metad-api/client';
import { type ClusterView, viewOf } from '../../shared/cluster-view.ts';
import { CommandError } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ClusterSplit } from '../framework/same-cluster-check.ts';

/** Reading the status takes a moment. An operator should not wait longer to learn that no node answers. */
const ANSWER_TIMEOUT_MS = 10_000;
/** Longer than a node waits for the other members. It leaves time for the next endpoint if a node hangs. */
const ATTEMPT_TIMEOUT_MS = 4_000;

/** Asks one node for the members. Throws a CommandError when the node has no cluster yet. */
export async function readCluster(cluster: ManagedCluster, options: CallOptions): Promise<ClusterView> {
  const read = async (): Promise<ClusterView> => {
    const { asked, others } = await cluster
      .members({ timeoutMs: ANSWER_TIMEOUT_MS, attemptTimeoutMs: ATTEMPT_TIMEOUT_MS, ...options })
      .catch(explainNotFound);
    return viewOf(asked, others);
  };
  const first = await read();
  // A busy member may miss one answer. So the cluster is read again: only a member that hangs misses both.
  const hasMemberTimedOut = first.members.some(
    ({ isConnected, noAnswer }) => isConnected && noAnswer?.cause === 'timeout',
  );
  const view = hasMemberTimedOut ? await read() : first;
  const { asked } = view;
  if (view.members.length === 0)
    throw new CommandError(
      `node ${asked.id} has no cluster: ${asked.waits_for ?? 'it waits to be added to one'}`,
    );
  return view;
}

export interface EndpointsView extends ClusterView {
  /** Set if other endpoints belong to other clusters. */
  readonly split: ClusterSplit | null;
}

/**
 * Like `readCluster`, and also checks that all endpoints belong to one cluster. The check comes second: `readCluster`
 * may wait for nodes to start, and an earlier check would miss those nodes.
 */
export async function readEndpoints({ client, signal, findSplit }: ManageSession): Promise<EndpointsView> {
  const view = await readCluster(client.cluster, { signal });
  return { ...view, split: await findSplit() };
}

function explainNotFound(error: unknown): never {
  if (!(error instanceof MetadError && error.kind === 'notFound')) throw error;
  throw new CommandError(
    'this is not a manage port, or the node runs release 0.1.0; name only manage ports of upgraded nodes in --endpoints',
  );
}
