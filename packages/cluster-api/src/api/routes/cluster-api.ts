import type { RequestListener } from 'node:http';
import { StoreError } from '@metad/kv-store';
import { isFull } from '@metad/kv-store/internal';
import { type Result, Transfers } from '@metad/metad-api/internal';
import type { Logger } from 'pino';
import { GUARDED_PORTS } from '../../config/exposures.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { redactedConfig } from '../../config/redacted-config.ts';
import type { MetricRegistry } from '../../node/metrics/metric-registry.ts';
import { auditLog } from '../../process/audit-log.ts';
import { diagnoseThread } from '../../process/thread-diagnostics.ts';
import type { Connections } from '../ports/connections.ts';
import { RequestMetrics, sampleHttpBudgets } from '../ports/metrics.ts';
import type { ClusterParts } from './cluster-app.ts';
import type { InvitationTask, InvitationTaskDeps } from './invitation-tasks.ts';
import type { DebugTask, NodeTask } from './operator-routes.ts';

export interface ClusterApiParts
  extends Omit<
      ClusterParts,
      'currentConfig' | 'transfers' | 'isOwnName' | 'onRequest' | 'onAudit' | 'onError'
    >,
    Omit<InvitationTaskDeps, 'node'> {
  readonly config: NodeConfig;
  readonly logger: Logger;
  /** The state can't be read. The process must exit with this reason. */
  readonly onFault: (error: unknown) => void;
}

/**
 * The KV and cluster API of a running node, in the consensus thread. It serves the cluster port, and carries out the
 * operator tasks that arrive on the manage port.
 *
 * Loading the routes would take a third of the node's startup time, so they are imported on demand.
 */
export class ClusterApi {
  readonly #parts: ClusterApiParts & Pick<ClusterParts, 'currentConfig'>;
  readonly #transfers: Transfers;
  readonly requests = new RequestMetrics('metad_cluster_http');
  #listener: RequestListener | null = null;
  #loading: Promise<RequestListener> | null = null;
  #config: NodeConfig;

  constructor(parts: ClusterApiParts) {
    this.#config = parts.config;
    this.#parts = { ...parts, currentConfig: () => this.#config };
    this.#transfers = new Transfers({ maxReceivedBytes: parts.config.limits.maxUncommittedBytes });
  }

  readonly handle: RequestListener = (request, response) => {
    if (this.#listener !== null) this.#listener(request, response);
    else void this.load().then((listener) => listener(request, response));
  };

  /**
   * Applies reloaded tokens and certificates, so that the status reports unprotected ports correctly. A port that has
   * started without TLS remains without TLS.
   */
  reload({
    manageTokens,
    clusterTokens,
    neutronSecrets,
    tls,
  }: Pick<NodeConfig, 'manageTokens' | 'clusterTokens' | 'neutronSecrets' | 'tls'>): void {
    const startConfig = this.#parts.config;
    const ports = { ...tls.ports };
    for (const port of GUARDED_PORTS)
      if (startConfig.tls.ports[port].mode === 'off') ports[port] = startConfig.tls.ports[port];
    this.#config = { ...startConfig, manageTokens, clusterTokens, neutronSecrets, tls: { ...tls, ports } };
  }

  /** Loads the routes now. Otherwise they are loaded by the first request. If that fails, the process ends. */
  load(): Promise<RequestListener> {
    this.#loading ??= this.#open();
    return this.#loading;
  }

  /** Adds gauges for the limits of the cluster port and their current usage. */
  sampleBudgets(sample: MetricRegistry, connections: Connections): void {
    sampleHttpBudgets(sample, 'metad_cluster_http', this.#transfers, [[{}, connections]]);
  }

  async sampleExpiriesAndBackup(sample: MetricRegistry): Promise<void> {
    const [{ expiriesOf }, { sampleDueExpiries }, { readBackupRecords, sampleBackupRecords }] =
      await Promise.all([import('./node-status.ts'), import('./expiries.ts'), import('./last-backup.ts')]);
    const { node, now, state } = this.#parts;
    if (node.isStopped) return;
    const time = now() ?? Date.now();
    sampleDueExpiries(sample, expiriesOf(this.#parts, time));
    sampleBackupRecords(
      sample,
      state.read((view) => readBackupRecords(view, time, this.#parts.identity().cluster)),
    );
  }

  /** Carries out a task that came through the manage port. */
  async runTask(task: NodeTask | InvitationTask | DebugTask, signal?: AbortSignal): Promise<Result> {
    if (task.type === 'debug') {
      const { jsonAnswer } = await import('./openraft-json.ts');
      const consensus = await diagnoseThread(task.durationMs, signal);
      return jsonAnswer({ consensus, settings: redactedConfig(this.#config, this.#parts.logger.level) });
    }
    if (task.type === 'invitations') {
      const { runInvitationTask } = await import('./invitation-tasks.ts');
      return runInvitationTask(task, this.#parts);
    }
    const [{ nodeTaskDepsOf }, { runNodeTask }] = await Promise.all([
      import('./cluster-app.ts'),
      import('./node-tasks.ts'),
    ]);
    return runNodeTask(task, nodeTaskDepsOf(this.#parts), signal);
  }

  /**
   * Returns the status as JSON, for a voter that queries this node while it is an invited learner. Returns an empty
   * text if the node has stopped. This method loads little code, because voters query all their learners at once.
   */
  async statusText(): Promise<string> {
    const [{ statusOf }, { statusAnswer, stringifyBigJson }] = await Promise.all([
      import('./node-status.ts'),
      import('./openraft-json.ts'),
    ]);
    return this.#parts.node.isStopped ? '' : stringifyBigJson(statusAnswer(statusOf(this.#parts)));
  }

  async #open(): Promise<RequestListener> {
    const { clusterAppOf } = await import('./cluster-app.ts');
    const { node, config, dataChecks, logger, onFault } = this.#parts;
    const allowedHosts = new Set(config.allowedHosts);
    const { listener } = clusterAppOf({
      ...this.#parts,
      transfers: this.#transfers,
      isOwnName: (name) => allowedHosts.has(name) || node.memberHosts.has(name),
      onRequest: (request) => this.requests.observe(request),
      onAudit: auditLog(logger),
      onError: (err, requestId) => {
        if (err instanceof StoreError && !isFull(err)) {
          if (dataChecks.survives(err, 'other')) return;
          // A damaged copy, such as a snapshot, does not affect the state.
          if (err.code !== 'damaged') return onFault(err);
        }
        logger.error({ err, requestId }, 'a request on the cluster port failed');
        dataChecks.comparisons.noteDoubt();
      },
    });
    this.#listener = listener;
    return listener;
  }
}
