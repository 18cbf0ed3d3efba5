import type { ClusterStatus, ManageConnectionOptions, MetadManageClient } from '@metad/metad-api/client';
import { CommandError, statusOf, usageError } from './command-error.ts';

// Checks that all `--endpoints` belong to the same cluster. Restoring one backup on several nodes creates several
// clusters, and a write would then reach only one of them. The check runs before a command's first write, and in
// `status` and `check health`.

/** An unresponsive endpoint delays a write by this time. A refused connection does not delay it. */
const WRITE_PROBE_MS = 500;
/** `status` and `check health` look for problems, so they wait longer. */
const STATUS_PROBE_MS = 1_500;
/** The limit for `METADCTL_PROBE_MS`: the time limit of any other request. */
const MAX_PROBE_MS = 20_000;

export interface ProbeTimes {
  readonly writeMs: number;
  readonly statusMs: number;
}

/** `METADCTL_PROBE_MS` replaces both times, for endpoints that are slow or far away. Throws a CommandError if it is invalid. */
export function probeTimes(): ProbeTimes {
  const given = process.env.METADCTL_PROBE_MS;
  if (!given) return { writeMs: WRITE_PROBE_MS, statusMs: STATUS_PROBE_MS };
  const ms = Number(given);
  if (/^\d+$/.test(given) && ms >= 1 && ms <= MAX_PROBE_MS) return { writeMs: ms, statusMs: ms };
  throw usageError(
    `METADCTL_PROBE_MS: expected milliseconds from 1 to ${MAX_PROBE_MS}, not ${JSON.stringify(given)}`,
  );
}

interface ProbeOptions {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

export interface EndpointClient {
  readonly endpoint: string;
  readonly client: MetadManageClient;
}

/** The endpoints belong to several clusters. */
export interface ClusterSplit {
  readonly fault: string;
  readonly remedy: string;
}

const REMEDY =
  'list only the nodes of one cluster in --endpoints. If a backup was restored on several nodes, keep one of them: stop the ' +
  'others, move their data directories aside, start them with --standby, and run metadctl member add for each';

/** What one endpoint says of itself. */
export interface EndpointStatus {
  /** `HOST:PORT` */
  readonly host: string;
  /** Null: it gave none. */
  readonly status: ClusterStatus | null;
}

/** Queries all endpoints for their status. Returns an empty list for a single endpoint, which needs no comparison. */
export async function probeEndpoints(
  nodes: readonly EndpointClient[],
  options: ProbeOptions,
): Promise<EndpointStatus[]> {
  if (nodes.length < 2) return [];
  return await Promise.all(nodes.map((node) => askStatus(node, options)));
}

async function askStatus(
  { endpoint, client }: EndpointClient,
  options: ProbeOptions,
): Promise<EndpointStatus> {
  const [answer] = await Promise.allSettled([client.cluster.status(options)]);
  options.signal.throwIfAborted();
  if (answer.status === 'rejected' && isTooOldError(answer.reason)) throw answer.reason;
  return { host: new URL(endpoint).host, status: answer.status === 'fulfilled' ? answer.value : null };
}

/** Whether the client has rejected a node's status because of its release. That error has no HTTP status. */
export function isTooOldError(error: unknown): boolean {
  return Object(error).kind === 'invalid' && statusOf(error) === null;
}

/**
 * Throws a MetadError if the first endpoint that responds is too old, because such a node may silently ignore a part of
 * a request. Other failures prove nothing, and are left to the command's own requests.
 */
export async function refuseOldNode(nodes: readonly EndpointClient[], options: ProbeOptions): Promise<void> {
  for (const node of nodes) if ((await askStatus(node, options)).status !== null) return;
}

/** Compares the cluster ids of all endpoints. An endpoint without a response or without a cluster is ignored. */
export function findSplit(endpoints: readonly EndpointStatus[]): ClusterSplit | null {
  const known = endpoints.flatMap(({ host, status }) =>
    status?.cluster ? [{ host, cluster: status.cluster }] : [],
  );
  const { size } = new Set(known.map(({ cluster }) => cluster));
  if (size < 2) return findLeadingCopy(endpoints);
  const list = known.map(({ host, cluster }) => `${host} is in ${cluster}`).join(', ');
  return { fault: `the endpoints belong to ${size} different clusters (${list})`, remedy: REMEDY };
}

/** A copy of a sole voter keeps the cluster id, but leads a cluster of its own. */
function findLeadingCopy(endpoints: readonly EndpointStatus[]): ClusterSplit | null {
  const leaders = endpoints.filter(({ status }) => status?.state === 'Leader');
  for (const [id, same] of Map.groupBy(leaders, ({ status }) => status?.id)) {
    if (new Set(same.map(({ status }) => status?.run)).size < 2) continue;
    return {
      fault: `node ${id} is running more than once, and each process accepts its own writes (${same.map(({ host }) => host).join(', ')})`,
      remedy: 'keep the process whose data you need. Stop each copy, and remove it from --endpoints',
    };
  }
  return null;
}

export function describeSplit({ fault, remedy }: ClusterSplit): string {
  return `${fault}; ${remedy}`;
}

/** Returns the options with which a client refuses a write that would reach only one of several clusters. */
export function guardWrites(
  nodes: readonly EndpointClient[],
  signal: AbortSignal,
  { writeMs, statusMs }: ProbeTimes,
): Pick<ManageConnectionOptions, 'beforeWrite' | 'beforeWriteTo'> {
  let first: Promise<EndpointStatus[]> | undefined;
  const askAll = () => (first ??= probeEndpoints(nodes, { signal, timeoutMs: writeMs }));
  const askedAgain = new Map<EndpointClient, Promise<EndpointStatus>>();
  return {
    beforeWrite: async () => refuseSplit(await askAll(), 'nothing was changed'),
    // An endpoint that was too slow for the first comparison is compared before it gets a write. Another cluster does not
    // know the idempotency key, and would apply the write a second time.
    async beforeWriteTo(endpoint) {
      const known = await askAll();
      const node = nodes.find(
        (one, at) => known[at]?.status === null && new URL(one.endpoint).href === endpoint.href,
      );
      if (node === undefined) return;
      if (!askedAgain.has(node)) askedAgain.set(node, askStatus(node, { signal, timeoutMs: statusMs }));
      refuseSplit([...known, ...(await Promise.all(askedAgain.values()))], 'the write was not sent');
    },
  };
}

function refuseSplit(endpoints: readonly EndpointStatus[], effect: string): void {
  const split = findSplit(endpoints);
  if (split !== null) throw new CommandError(`${effect}: ${describeSplit(split)}`);
}
