import { type Allowlist, OMITTED, redact } from '@metad/cluster-api/internal';
import { MetadError, type NodeDiagnostics } from '@metad/metad-api/client';
import { type ClusterView, viewOf } from '../../../operator-shared/src/cluster-view.ts';
import { testCluster, warningsOf } from '../../../operator-shared/src/health.ts';
import type { EndpointClient } from '../framework/same-cluster-check.ts';

const READ_TIMEOUT_MS = 10_000;

/** metadctl redacts the status itself, so that the bundle has only the fields that are known to be safe. */
const STATUS_FIELDS: Allowlist = {
  verbatim: [
    ...['state', 'release', 'cluster', 'instance', 'run', 'addr', 'host', 'stuck_threads'],
    // `text` holds the digits of an integer that is too large for a JavaScript number.
    ...['kind', 'cause', 'verdict', 'result', 'time', 'text'],
  ],
  messages: ['waits_for', 'sync_fault', 'damage', 'fault', 'remedy'],
};
/** A wrong endpoint may return something else for `/metrics`. For example, the cluster port returns its status. */
const METRIC_LINE = /^(?:# (?:HELP|TYPE) )?(?:metad|process|nodejs)_.*\n/gm;
const METRIC_LABEL = /(\w+)="(?:[^"\\]|\\.)*"/g;
/** The labels whose values are kept. `place` is not among them, because it holds the location of backups. */
const SHOWN_LABELS = new Set([
  ...['app', 'port', 'route', 'method', 'status', 'le', 'stage', 'outcome', 'result', 'event', 'kind'],
  ...['type', 'mode', 'state', 'cause', 'problem', 'unit', 'network', 'peer', 'algorithm'],
  ...['version', 'major', 'minor', 'patch', 'space'],
]);

/** The part of a support bundle that comes from one endpoint. */
export interface Collected {
  /** `HOST:PORT`, without any credentials or path from the URL. */
  readonly host: string;
  readonly id: number | null;
  readonly view: ClusterView | null;
  readonly diagnostics: NodeDiagnostics | null;
  readonly files: Readonly<Record<string, string>>;
  readonly failures: { readonly part: string; readonly error: MetadError }[];
}

/**
 * Collects whatever the nodes can provide. A failed request is recorded, and does not affect the other requests.
 * All statuses are read first, because a node pauses when its profiler starts, and would look unreachable to its peers.
 */
export async function collect(
  endpoints: readonly EndpointClient[],
  durationMs: number,
  signal: AbortSignal,
): Promise<Collected[]> {
  const nodes = await Promise.all(
    endpoints.map(async (one) => ({ ...one, ...(await readStatus(one, signal)) })),
  );
  // Two endpoints can lead to the same node, which records only one profile at a time.
  const profiles = new Map<string, Promise<NodeDiagnostics>>();
  return await Promise.all(
    nodes.map(async ({ endpoint, client, view, files, failures }) => {
      const key = view?.asked.cluster ? `${view.asked.cluster} ${view.asked.id}` : endpoint;
      const profile = profiles.getOrInsertComputed(key, () => client.cluster.debug(durationMs, { signal }));
      const diagnostics = await profile.catch(recordIn(failures, 'diagnostics'));
      return {
        host: new URL(endpoint).host,
        id: view?.asked.id ?? diagnostics?.id ?? null,
        view,
        diagnostics,
        files: { ...files, ...(diagnostics && filesOf(diagnostics)) },
        failures: failures.toSorted((a, b) => a.part.localeCompare(b.part)),
      };
    }),
  );
}

function recordIn(failures: Collected['failures'], part: string): (error: unknown) => null {
  return (error) => {
    if (!(error instanceof MetadError)) throw error;
    failures.push({ part, error });
    return null;
  };
}

async function readStatus(
  { client: { cluster } }: EndpointClient,
  signal: AbortSignal,
): Promise<Pick<Collected, 'view' | 'files' | 'failures'>> {
  const failures: Collected['failures'] = [];
  const limits = { signal, timeoutMs: READ_TIMEOUT_MS };
  const [members, metrics] = await Promise.all([
    cluster.members(limits).catch(recordIn(failures, 'status')),
    cluster.metrics(limits).catch(recordIn(failures, 'metrics')),
  ]);
  const statuses = redact(members, STATUS_FIELDS);
  // The health checks get only the redacted statuses, so their messages cannot quote anything that was omitted.
  const view = statuses && viewOf(statuses.asked, statuses.others);
  const files = {
    ...(statuses && { 'status.json': json(statuses.asked), 'members.json': json(statuses.others) }),
    ...(view && { 'health.json': json([...testCluster(view), ...warningsOf(view)]) }),
    ...(metrics && { 'metrics.txt': redactMetrics(metrics) }),
  };
  return { view, files, failures };
}

function redactMetrics(text: string): string {
  const lines = (text.match(METRIC_LINE) ?? []).join('');
  return lines.replace(METRIC_LABEL, (label, name) =>
    SHOWN_LABELS.has(name) ? label : `${name}="${OMITTED}"`,
  );
}

function filesOf({ process, settings, consensus, http }: NodeDiagnostics): Record<string, string> {
  const log = [...(consensus?.log ?? []), ...http.log];
  log.sort((a, b) => a.time.localeCompare(b.time));
  return {
    'process.json': json(process),
    'heap.json': json({ consensus: consensus?.heap, http: http.heap }),
    'log.jsonl': log.map((line) => `${JSON.stringify(line)}\n`).join(''),
    'http.cpuprofile': JSON.stringify(http.profile),
    ...(consensus && { 'consensus.cpuprofile': JSON.stringify(consensus.profile) }),
    ...(settings && { 'settings.json': json(settings) }),
  };
}

export function json(document: unknown): string {
  return `${JSON.stringify(document, null, 2)}\n`;
}
