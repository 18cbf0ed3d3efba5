import {
  type CallOptions,
  type ClusterStatus,
  type ManagedCluster,
  MetadError,
} from '@metad/metad-api/client';
import { type ClusterView, viewOf } from '../../../operator-shared/src/cluster-view.ts';
import { findUpgradeFault } from '../../../operator-shared/src/health.ts';
import { CommandError, conflict, unavailable } from '../framework/command-error.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';
import { type ClusterSplit, type EndpointStatus, findSplit } from '../framework/same-cluster-check.ts';

/** Reading the status takes a moment. An operator should not wait longer to learn that no node responds. */
const ANSWER_TIMEOUT_MS = 10_000;
/** Longer than a node waits for the other members. It leaves time for the next endpoint if a node hangs. */
const ATTEMPT_TIMEOUT_MS = 4_000;
/** How long a member may take to start, while only empty nodes respond. */
const START_PATIENCE_MS = 60_000;

/** Queries one node for the members. Throws a CommandError when no responding node belongs to a cluster. */
export async function readCluster(cluster: ManagedCluster, options: CallOptions): Promise<ClusterView> {
  return expectCluster(await readView(cluster, options));
}

/**
 * Like `readCluster`, but waits while only empty nodes respond, and another endpoint may be a member that is starting.
 * After a restore, the empty nodes are often up before the restored one. With `waitsForBootstrap`, it also waits if
 * all endpoints are empty, because they may be about to form a cluster.
 */
export async function readStartingCluster(
  { client, signal, probeEndpoints }: ManageSession,
  { waitsForBootstrap = false } = {},
): Promise<ClusterView> {
  const deadline = performance.now() + START_PATIENCE_MS;
  const read = async () => {
    const view = await readView(client.cluster, { signal });
    const awaited = view.members.length > 0 ? [] : (await probeEndpoints()).filter((one) => !isEmpty(one));
    return { view, awaited: awaited.map(({ host }) => host).join(', ') };
  };
  const { view } = await waitUntil(
    read,
    ({ view, awaited }) => {
      if (awaited !== '') return `waiting for ${awaited}`;
      const mayForm = waitsForBootstrap && view.members.length === 0 && performance.now() < deadline;
      return mayForm ? `waiting for node ${view.asked.id} to join a cluster` : null;
    },
    {
      signal,
      patienceMs: START_PATIENCE_MS,
      giveUp: (obstacle) =>
        unavailable(
          `no reachable node belongs to a cluster, after ${START_PATIENCE_MS / 1000} s of ${obstacle}; start a node that is a member of the cluster`,
        ),
    },
  );
  return expectCluster(view);
}

async function readView(cluster: ManagedCluster, options: CallOptions): Promise<ClusterView> {
  const read = async (): Promise<ClusterView> => {
    const { asked, others } = await cluster
      .members({ timeoutMs: ANSWER_TIMEOUT_MS, attemptTimeoutMs: ATTEMPT_TIMEOUT_MS, ...options })
      .catch(explainNotFound);
    return viewOf(asked, others);
  };
  const first = await read();
  // A busy member may time out once. So the cluster is read again: only a member that hangs times out twice.
  const hasMemberTimedOut = first.members.some(
    ({ isConnected, noAnswer }) => isConnected && noAnswer?.cause === 'timeout',
  );
  return hasMemberTimedOut ? await read() : first;
}

function expectCluster(view: ClusterView): ClusterView {
  if (view.members.length > 0) return view;
  const { id, waits_for } = view.asked;
  throw new CommandError(`node ${id} has no cluster: ${waits_for ?? 'it is waiting to be added to one'}`);
}

/** Throws a CommandError if a node of this release could not work with the members. */
export function refuseOldCluster(view: ClusterView): void {
  const found = findUpgradeFault(view);
  if (found !== null) throw conflict(`nothing was changed, because ${found.fault}; ${found.remedy}`);
}

function isEmpty({ status }: EndpointStatus): boolean {
  return status !== null && Object.keys(status.membership_config.membership.nodes).length === 0;
}

export interface EndpointsView extends ClusterView {
  /** Set if other endpoints belong to other clusters. */
  readonly split: ClusterSplit | null;
  /** The ids of the endpoints that run without a cluster, and are no members. */
  readonly standbys: readonly number[];
  /** The statuses that the endpoints gave directly. */
  readonly probed: readonly ClusterStatus[];
}

/**
 * Adds what the other endpoints say to a view. The view must be read first: reading it may wait for nodes to start, and
 * an earlier probe would miss those nodes.
 */
export async function compareEndpoints(view: ClusterView, session: ManageSession): Promise<EndpointsView> {
  const endpoints = await session.probeEndpoints();
  const standbys = endpoints
    .filter(isEmpty)
    .flatMap(({ status }) => status?.id ?? [])
    .filter((id) => ![...view.members, ...view.invited].some((member) => member.id === id));
  return {
    ...view,
    split: findSplit(endpoints),
    standbys,
    probed: endpoints.flatMap(({ status }) => status ?? []),
  };
}

/** Like `readCluster`, and also checks that all endpoints belong to one cluster. */
export async function readEndpoints(session: ManageSession): Promise<EndpointsView> {
  const { client, signal } = session;
  return compareEndpoints(await readCluster(client.cluster, { signal }), session);
}

function explainNotFound(error: unknown): never {
  if (!(error instanceof MetadError && error.kind === 'notFound')) throw error;
  throw new CommandError(
    'this is not a manage port; list only manage ports (9611 by default) in --endpoints',
  );
}
