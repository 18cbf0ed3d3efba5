import { reasonOf } from '@metad/cluster-api/internal';
import type { ClusterStatus } from '@metad/metad-api/client';
import { printable } from '../../../operator-shared/src/text.ts';
import type { ClusterRecord, RecordedNode } from '../access/cluster-record.ts';
import { type CommandError, conflict, unavailable } from '../framework/command-error.ts';
import { type ProgramOptions, withConnection } from '../framework/manage-command.ts';
import { waitUntil } from '../framework/progress.ts';
import { isTooOldError } from '../framework/same-cluster-check.ts';
import type { KeyDirectory } from './key-directory.ts';
import { endpointOf } from './node-settings.ts';

// The steps of `init` that talk to the nodes' manage ports.

const ANSWER_TIMEOUT_MS = 5_000;
const PATIENCE_MS = 30_000;
const OPEN_PORTS =
  'Check that this machine can reach the nodes on port 9611, and that the nodes can reach each other on port 21001. Then run this command again.';

export interface Access {
  readonly keys: KeyDirectory;
  readonly options: ProgramOptions;
}

export interface Plan {
  readonly record: ClusterRecord;
  /** The nodes that the command line names. */
  readonly nodes: readonly RecordedNode[];
  /** Whether an earlier run has seen the cluster. Otherwise an empty node may still be joining it. */
  readonly wasReady: boolean;
  /** Whether a member of the cluster responded before the machines were set up. */
  readonly hasMember: boolean;
}

export function connectionTo(endpoints: readonly string[], keys: KeyDirectory) {
  return { endpoints: endpoints.join(), ca: keys.authorityFile, token_file: keys.tokenFile };
}

/**
 * Queries each endpoint once. For an endpoint that returns no status, the result is a string with the reason. Throws a
 * CommandError if a node is too old.
 */
export function askEach(
  endpoints: readonly string[],
  { keys, options }: Access,
): Promise<(ClusterStatus | string)[]> {
  if (endpoints.length === 0) return Promise.resolve([]);
  return withConnection(connectionTo(endpoints, keys), options, async ({ eachNode, signal }) => {
    const answers = await Promise.all(
      eachNode({ retries: false }).map(({ client }) =>
        client.cluster.status({ signal, timeoutMs: ANSWER_TIMEOUT_MS }).catch((error) => {
          if (isTooOldError(error)) throw error;
          return printable(reasonOf(error));
        }),
      ),
    );
    signal.throwIfAborted();
    return answers;
  });
}

export async function waitForNodes(
  nodes: readonly RecordedNode[],
  access: Access,
  findObstacle: (statuses: readonly ClusterStatus[]) => string | null = () => null,
): Promise<ClusterStatus[]> {
  const answers = await waitUntil(
    () => askEach(nodes.map(endpointOf), access),
    (found) => findSilence(nodes, found) ?? findObstacle(found.filter(isStatus)),
    {
      signal: access.options.interruption(),
      patienceMs: PATIENCE_MS,
      giveUp: (obstacle) => unreachable(obstacle),
    },
  );
  return answers.filter(isStatus);
}

export function unreachable(reason: string): CommandError {
  return unavailable(`${reason}\n${OPEN_PORTS}`);
}

export function isStatus(answer: ClusterStatus | string): answer is ClusterStatus {
  return typeof answer !== 'string';
}

export function findSilence(
  nodes: readonly RecordedNode[],
  answers: readonly (ClusterStatus | string)[],
): string | null {
  for (const [at, { id, address }] of nodes.entries()) {
    const answer = answers[at] ?? '';
    if (!isStatus(answer)) return `node ${id} does not respond: ${answer}`;
    if (answer.id !== id) throw conflict(`${address} runs node ${answer.id}, not node ${id}`);
  }
  return null;
}

/** Bootstraps the cluster unless there has been one, and waits until it serves. Returns the record with its id. */
export async function formCluster(
  { nodes, record, wasReady, hasMember }: Plan,
  access: Access,
): Promise<ClusterRecord> {
  const { keys, options } = access;
  const before = await waitForNodes(nodes, access);
  const empty = nodes.filter((_, at) => before[at]?.cluster === null);
  if (wasReady && empty[0] !== undefined)
    throw hasMember || empty.length < nodes.length ? emptyNode(empty[0]) : noSecondCluster();
  let latest = record;
  if (record.cluster === undefined && empty.length === nodes.length) {
    const instances = before.map(instanceOf).sort();
    if (record.founded_on !== undefined && record.founded_on.join() !== instances.join())
      throw noSecondCluster();
    latest = { ...record, founded_on: instances };
    keys.save(latest);
    await found(nodes, access);
  }
  const [status] = await waitForNodes(nodes, access, findUnready);
  latest = { ...latest, cluster: status?.cluster ?? undefined };
  keys.save(latest);
  const voters = status?.membership_config.membership.configs.at(-1) ?? [];
  options.print(
    `the cluster ${latest.cluster} is ready, with ${voters.length} ${voters.length === 1 ? 'voter' : 'voters'}`,
  );
  return latest;
}

/** The id of a node's data directory. An empty one gets a new id at each start, until its node agrees to a cluster. */
function instanceOf(status: ClusterStatus): string {
  return 'instance' in status ? String(status.instance) : '';
}

async function found(nodes: readonly RecordedNode[], access: Access): Promise<void> {
  const endpoints = nodes.map(endpointOf);
  try {
    await withConnection(connectionTo(endpoints, access.keys), access.options, ({ client, signal }) =>
      client.cluster.found({ signal }),
    );
  } catch (error) {
    // The request of an interrupted run may have taken effect just now.
    const answers = await askEach(endpoints, access);
    if (!answers.some((answer) => isStatus(answer) && answer.cluster !== null)) throw error;
  }
}

function findUnready(statuses: readonly ClusterStatus[]): string | null {
  const empty = statuses.find(({ cluster }) => cluster === null);
  if (empty !== undefined)
    return printable(
      `node ${empty.id} has no cluster: ${empty.waits_for ?? 'it is waiting for the other nodes'}`,
    );
  if (new Set(statuses.map(({ cluster }) => cluster)).size > 1)
    throw conflict('the nodes belong to different clusters; run metadctl check health');
  const leaderless = statuses.find(({ current_leader }) => current_leader === null);
  return leaderless === undefined ? null : `node ${leaderless.id} has no leader`;
}

/** The node's disk may just be unmounted, so metadctl does not replace the node by itself. */
export function emptyNode(node: RecordedNode): CommandError {
  return conflict(
    `node ${node.id} has an empty data directory. Check whether its disk is mounted. ` +
      `If the data is lost, run metadctl cluster replace ${node.id}`,
  );
}

function noSecondCluster(): CommandError {
  return conflict(
    'a cluster was already bootstrapped with these keys, but no node with its data responds. Check that all nodes are running and that ' +
      'their disks are mounted. If all data is lost, run metadctl cluster restore. To bootstrap a new, empty cluster instead, run metadctl member bootstrap',
  );
}
