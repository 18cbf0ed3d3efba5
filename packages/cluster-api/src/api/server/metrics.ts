import { monitorEventLoopDelay } from 'node:perf_hooks';
import {
  type BudgetsInUse,
  type BudgetUse,
  isHeldRoute,
  type ReadsWithoutToken,
  type RequestReport,
  type TransfersInUse,
} from '@metad/metad-api';
import type { TlsConfig } from '../../base/config/tls.ts';
import { Distribution, histogramText } from '../../node/metrics/distribution.ts';

/** The connections of a port. */
type PortUse = { readonly budget: BudgetUse; readonly pipelined: { readonly size: number } };

/** The Prometheus metrics of the HTTP thread. */
export class HttpMetrics {
  readonly contentType = 'text/plain; version=0.0.4; charset=utf-8';
  readonly #requests = new RequestTally('metad_http');
  readonly #delay = monitorEventLoopDelay();

  constructor() {
    this.#delay.enable();
  }

  observe(report: RequestReport): void {
    this.#requests.add(report);
  }

  text(
    { waits, queue, transfers }: BudgetsInUse,
    connections: Readonly<Record<'metadata' | 'manage', PortUse>>,
  ): string {
    const lagSeconds = this.#delay.percentile(99) / 1e9;
    this.#delay.reset();
    return [
      this.#requests.text(),
      budgetText('metad_waiters', 'Waits and streams that are open.', { '': waits }),
      budgetText('metad_large_answers_queued', 'Requests that wait until a large answer can begin.', {
        '': queue,
      }),
      httpBudgetText('metad_http', transfers, {
        '{port="metadata"}': connections.metadata,
        '{port="manage"}': connections.manage,
      }),
      gaugeText(
        'metad_http_thread_eventloop_lag_seconds',
        'Event loop delay of the HTTP thread: 99th percentile since the last scrape.',
        { '': lagSeconds },
      ),
    ].join('');
  }
}

/** When the certificates of the ports expire. */
export function expiryText({ ports }: Pick<TlsConfig, 'ports'>): string {
  const expiries = Object.entries(ports).flatMap(([port, { mode, certificate }]) =>
    mode === 'off' || certificate === null ? [] : [[`{port="${port}"}`, certificate.expiresAt / 1000]],
  );
  return gaugeText(
    'metad_tls_certificate_expiry_timestamp_seconds',
    'When the certificate of a port expires, in seconds since 1970.',
    Object.fromEntries(expiries),
  );
}

/** The limits of request bodies, answers and connections, and their use. `connections` has the label of each port. */
export function httpBudgetText(
  prefix: 'metad_http' | 'metad_cluster_http',
  { received, sent }: TransfersInUse,
  connections: Readonly<Record<string, PortUse>>,
): string {
  return (
    budgetText(`${prefix}_request_body_bytes`, 'Bytes of large request bodies in progress.', {
      '': received,
    }) +
    budgetText(`${prefix}_answer_body_bytes`, 'Bytes of large answers that clients have not read yet.', {
      '': sent,
    }) +
    budgetText(
      `${prefix}_connections`,
      'Open connections.',
      mapValues(connections, ({ budget }) => budget),
    ) +
    gaugeText(
      `${prefix}_connections_ahead`,
      'Connections with pipelined requests, which wait for an earlier answer.',
      mapValues(connections, ({ pipelined }) => pipelined.size),
    )
  );
}

/** For the metadata port. The mode says whether they were answered (`reported`) or refused (`required`). */
export function sessionText(reads: ReadsWithoutToken): string {
  const name = 'metad_reads_without_token_total';
  const lines = Object.entries(reads).map(([mode, count]) => `${name}{mode="${mode}"} ${count}\n`);
  return `# HELP ${name} Reads without a valid session token, by mode.\n# TYPE ${name} counter\n${lines.join('')}`;
}

/** A gauge with the used part of each budget, and a gauge with its limit. */
function budgetText(name: string, help: string, byLabel: Readonly<Record<string, BudgetUse>>): string {
  // The unit must be the last part of a name.
  const limitName = name.replace(/(?=_bytes$)|$/, '_limit');
  const limits = mapValues(byLabel, ({ limit }) => limit);
  return (
    gaugeText(
      name,
      help,
      mapValues(byLabel, ({ used }) => used),
    ) + gaugeText(limitName, `Limit of ${name}.`, limits)
  );
}

/** A gauge with one value for each label. The label of a single value is empty. */
function gaugeText(name: string, help: string, byLabel: Readonly<Record<string, number>>): string {
  const lines = Object.entries(byLabel).map(([label, value]) => `${name}${label} ${value}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${lines.join('')}`;
}

function mapValues<T, U>(record: Readonly<Record<string, T>>, map: (value: T) => U): Record<string, U> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, map(value)]));
}

const BOUNDS_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5, 60];

/** The answered requests of one route. */
interface RouteTally {
  /** Null for waits and streams: their time depends on the client, not on this node. */
  readonly seconds: Distribution | null;
  /** By method, then by status. */
  readonly counts: Map<string, Map<number, number>>;
}

/**
 * Counts requests and their times for Prometheus. The labels are composed only when the metrics are read: a metrics library
 * composes them for each request, which costs more than parsing the JSON of a write.
 */
export class RequestTally {
  readonly #apps: Readonly<Record<RequestReport['app'], Map<string, RouteTally>>> = {
    metadata: new Map(),
    manage: new Map(),
    cluster: new Map(),
  };
  readonly #prefix: string;

  /** The two threads need different prefixes, because their metrics appear on the same page. */
  constructor(prefix: 'metad_http' | 'metad_cluster_http') {
    this.#prefix = prefix;
  }

  add({ app, method, route, status, seconds }: RequestReport): void {
    const tally = orNew(this.#apps[app], route, () => newTally(route));
    tally.seconds?.observe(seconds);
    const counts = orNew(tally.counts, method, newCounts);
    counts.set(status, (counts.get(status) ?? 0) + 1);
  }

  /** Returns the metrics in the text format of Prometheus. */
  text(): string {
    const [requests, duration] = [`${this.#prefix}_requests_total`, `${this.#prefix}_request_seconds`];
    const counted: string[] = [];
    const timed: string[] = [];
    for (const [app, routes] of Object.entries(this.#apps)) {
      for (const [route, { seconds, counts }] of routes) {
        const labels = `app="${app}",route="${route}"`;
        timed.push(...(seconds?.lines(duration, labels) ?? []));
        for (const [method, byStatus] of counts) {
          for (const [status, count] of byStatus)
            counted.push(`${requests}{${labels},method="${method}",status="${status}"} ${count}`);
        }
      }
    }
    const help = 'Time from a request to its answer, without waits and streams.';
    const head = `# HELP ${requests} Answered requests.\n# TYPE ${requests} counter`;
    return `${[head, ...counted, ''].join('\n')}${histogramText({ name: duration, help, lines: timed })}`;
  }
}

function newTally(route: string): RouteTally {
  return { seconds: isHeldRoute(route) ? null : new Distribution(BOUNDS_SECONDS), counts: new Map() };
}

function newCounts(): Map<number, number> {
  return new Map();
}

function orNew<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}
