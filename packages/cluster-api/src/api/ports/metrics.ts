import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { RequestReport } from '@metad/metad-api';
import {
  type BudgetsInUse,
  type BudgetUse,
  isHeldRoute,
  MALFORMED_ROUTE,
  type TransfersInUse,
  UNREGISTERED_ROUTE,
} from '@metad/metad-api/internal';
import { Counter, Histogram } from 'prom-client';
import type { TlsConfig } from '../../config/tls.ts';
import { MetricRegistry, metricsText } from '../../node/metrics/metric-registry.ts';

/**
 * The HTTP thread (metadata and manage port) and the consensus thread (cluster port) need different prefixes, because
 * their metrics appear on the same page.
 */
type Prefix = 'metad_http' | 'metad_cluster_http';

type PortUse = { readonly budget: BudgetUse; readonly pipelined: { readonly size: number } };

type Labels = { readonly port?: string };

const BUCKETS_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5, 60];

const BATCH_REQUESTS = 256;

/**
 * Counts and times completed requests. prom-client gets them in batches, and before each scrape. Calling prom-client
 * after each request took 5 µs, a tenth of a metadata read; in a loop it takes 0.7 µs.
 */
export class RequestMetrics extends MetricRegistry {
  readonly #count: Counter<'app' | 'route' | 'method' | 'status'>;
  readonly #seconds: Histogram<'app' | 'route'>;
  readonly #shedWrites: Counter<'route'>;
  readonly #batch: RequestReport[] = [];

  constructor(prefix: Prefix) {
    super();
    const common = { registers: [this], collect: () => this.#flush() };
    this.#count = new Counter({
      name: `${prefix}_requests_total`,
      help: 'Completed HTTP requests.',
      labelNames: ['app', 'route', 'method', 'status'],
      ...common,
    });
    this.#seconds = new Histogram({
      name: `${prefix}_request_seconds`,
      help: 'Request latency, excluding long polls and streams.',
      labelNames: ['app', 'route'],
      buckets: BUCKETS_SECONDS,
      ...common,
    });
    const help = 'Writes that were refused because this node or the leader was overloaded.';
    this.#shedWrites = this.counter(`${prefix}_writes_shed_total`, help, ['route']);
  }

  observe(report: RequestReport): void {
    if (report.isShed && report.app !== 'metadata') this.#shedWrites.inc({ route: report.route });
    if (this.#batch.push(report) >= BATCH_REQUESTS) this.#flush();
  }

  #flush(): void {
    const reports = this.#batch.splice(0);
    // Consecutive requests with equal labels are counted in one call.
    let runLength = 0;
    for (const [i, { app, route, method, status, seconds }] of reports.entries()) {
      const next = reports[i + 1];
      runLength += 1;
      if (next?.route !== route || next.status !== status || next.method !== method || next.app !== app) {
        this.#count.inc({ app, route, method, status }, runLength);
        runLength = 0;
      }
      // The time of a long poll or a stream depends on the client, not on this node.
      if (!isHeldRoute(route) && route !== MALFORMED_ROUTE) this.#seconds.observe({ app, route }, seconds);
    }
  }
}

export class HttpMetrics extends RequestMetrics {
  readonly ignoredForwards = this.counter(
    'metad_forwarded_for_ignored_total',
    'Forwarded requests that were refused with 403, because the sender is not a trusted proxy.',
  );
  readonly ignoredWaits = this.counter(
    'metad_wait_ignored_total',
    'Metadata reads that returned immediately because their wait parameter was neither true nor false.',
  );
  readonly #shedReads = this.counter(
    'metad_http_reads_shed_total',
    'Metadata reads that were refused because this node was overloaded.',
  );
  readonly #unregistered = this.counter(
    'metad_unregistered_requests_total',
    'Boot file requests that received 503 because the guest is not registered as a host and holdUnregistered is set for its network.',
  );
  readonly #lag = this.gauge(
    'metad_http_thread_eventloop_lag_seconds',
    'Event loop delay of the HTTP thread: 99th percentile since the last scrape.',
  );
  readonly #delay = monitorEventLoopDelay();

  constructor() {
    super('metad_http');
    this.#delay.enable();
  }

  /** A guest that waits for its registration must not fire an alert on the error rate of `metad_http_requests_total`. */
  override observe(report: RequestReport): void {
    if (report.isShed && report.app === 'metadata') this.#shedReads.inc();
    if (report.route === UNREGISTERED_ROUTE) this.#unregistered.inc();
    else super.observe(report);
  }

  text(
    { waits, queue, transfers }: BudgetsInUse,
    connections: Readonly<Record<'metadata' | 'manage', PortUse>>,
  ): Promise<string> {
    this.#lag.set(this.#delay.percentile(99) / 1e9);
    this.#delay.reset();
    const sample = new MetricRegistry();
    budgetGauges(sample, 'metad_waiters', 'Open long polls and streams.').set(waits);
    budgetGauges(
      sample,
      'metad_large_answers_queued',
      'Requests that are queued until the node has capacity to send another large response.',
    ).set(queue);
    sampleHttpBudgets(sample, 'metad_http', transfers, [
      [{ port: 'metadata' }, connections.metadata],
      [{ port: 'manage' }, connections.manage],
    ]);
    return metricsText(this, sample);
  }
}

/** Adds the times at which the certificates of the ports expire. */
export function sampleExpiries(sample: MetricRegistry, { ports }: Pick<TlsConfig, 'ports'>): void {
  const help = 'When the certificate of a port expires, in seconds since 1970.';
  const expiry = sample.gauge('metad_tls_certificate_expiry_timestamp_seconds', help, ['port']);
  for (const [port, { mode, certificate }] of Object.entries(ports))
    if (mode !== 'off' && certificate !== null) expiry.set({ port }, certificate.expiresAt / 1000);
}

/** Adds gauges for the limits and the current usage of request bodies, responses and connections. */
export function sampleHttpBudgets(
  sample: MetricRegistry,
  prefix: Prefix,
  { received, sent }: TransfersInUse,
  ports: readonly (readonly [Labels, PortUse])[],
): void {
  budgetGauges(sample, `${prefix}_request_body_bytes`, 'Bytes of large request bodies in progress.').set(
    received,
  );
  budgetGauges(
    sample,
    `${prefix}_answer_body_bytes`,
    'Bytes of large responses that clients have not read yet.',
  ).set(sent);
  const open = budgetGauges(sample, `${prefix}_connections`, 'Open connections.');
  const help = 'Connections with pipelined requests, which are waiting for an earlier response.';
  const ahead = sample.gauge(`${prefix}_connections_ahead`, help, ['port']);
  for (const [labels, port] of ports) {
    open.set(port.budget, labels);
    ahead.set(labels, port.pipelined.size);
  }
}

/** Creates two gauges for a limited resource: one with the used amount, and one with the limit. */
function budgetGauges(sample: MetricRegistry, name: string, help: string) {
  const used = sample.gauge(name, help, ['port']);
  // The unit must be the last part of a name.
  const limit = sample.gauge(name.replace(/(?=_bytes$)|$/, '_limit'), `Limit of ${name}.`, ['port']);
  return {
    set(use: BudgetUse, labels: Labels = {}): void {
      used.set(labels, use.used);
      limit.set(labels, use.limit);
    },
  };
}
