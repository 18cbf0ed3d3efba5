import { Counter, Gauge, Histogram, type HistogramConfiguration, Registry } from 'prom-client';

/** From 50 microseconds to 5 seconds. */
const LATENCY_BUCKETS = [
  0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5,
];

/**
 * A prom-client registry that creates its metrics. Events are counted in a long-lived registry. Values that are read at
 * a scrape go into a new registry, so that no series outlives its peer or its certificate.
 */
export class MetricRegistry extends Registry {
  counter<L extends string = never>(name: string, help: string, labelNames: readonly L[] = []): Counter<L> {
    return new Counter({ name, help, labelNames, registers: [this] });
  }

  gauge<L extends string = never>(name: string, help: string, labelNames: readonly L[] = []): Gauge<L> {
    return new Gauge({ name, help, labelNames, registers: [this] });
  }

  histogram<L extends string = never>(
    name: string,
    help: string,
    options: { readonly buckets?: number[]; readonly labelNames?: readonly L[] } = {},
  ): Histogram<L> {
    return new BatchedHistogram({ name, help, buckets: LATENCY_BUCKETS, ...options, registers: [this] });
  }
}

const BATCH_OBSERVATIONS = 256;

/**
 * Takes its observations in batches, and before each scrape. A single write makes ten observations. Between two writes
 * prom-client's code leaves the processor's cache, so the calls are cheaper in one loop.
 */
class BatchedHistogram<L extends string> extends Histogram<L> {
  constructor(configuration: HistogramConfiguration<L>) {
    const batch: unknown[][] = [];
    const flush = (): void => {
      for (const observation of batch.splice(0)) Reflect.apply(observe, this, observation);
    };
    super({ ...configuration, collect: flush });
    const { observe } = this;
    this.observe = (...observation: unknown[]): void => {
      if (batch.push(observation) >= BATCH_OBSERVATIONS) flush();
    };
  }
}

/** The metrics of all these registries, in the text format of Prometheus. */
export function metricsText(...registries: Registry[]): Promise<string> {
  return Registry.merge(registries).metrics();
}
