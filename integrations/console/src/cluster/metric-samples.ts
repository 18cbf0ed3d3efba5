/** Five minutes of samples, at one per `SAMPLE_MS`. */
export const MAX_SAMPLES = 150;
export const SAMPLE_MS = 2000;

/** The metrics of one node at a moment. They are null in a sample that marks a gap. */
export interface Sample {
  readonly seconds: number;
  readonly reads: number | null;
  /** The applied log index, which counts the writes of the whole cluster. */
  readonly writes: number | null;
  /** The number of waiting requests, such as long polls. Unlike the other two, it is a gauge. */
  readonly waits: number | null;
}

/** Picks the charts' numbers out of a node's Prometheus text. `seconds` is the time of the scrape. */
export function sampleOf(metrics: string, seconds: number): Sample {
  const lines = metrics.split('\n');
  const sum = (series: RegExp): number =>
    lines
      .filter((line) => series.test(line))
      .reduce((total, line) => total + Number(line.slice(line.lastIndexOf(' '))), 0);
  return {
    seconds,
    reads: sum(/^metad_http_requests_total\{.*\bapp="metadata"/),
    writes: sum(/^metad_raft_applied_index[ {]/),
    waits: sum(/^metad_waiters[ {]/),
  };
}

/** Samples that are further apart have a gap between them, as after a visit to another page. */
const MAX_APART_SECONDS = (3 * SAMPLE_MS) / 1000;

/** Puts a sample without values into each gap, so that no line is drawn across it. */
export function withGaps(samples: readonly Sample[]): Sample[] {
  return samples.flatMap((sample, i) => {
    const { seconds: before } = samples[i - 1] ?? sample;
    if (sample.seconds - before <= MAX_APART_SECONDS) return sample;
    return [{ seconds: (before + sample.seconds) / 2, reads: null, writes: null, waits: null }, sample];
  });
}

/**
 * Returns a counter's growth per second up to each sample. Null for the first sample, around a gap, and where a restart
 * has reset the counter.
 */
export function ratesOf(samples: readonly Sample[], counter: 'reads' | 'writes'): (number | null)[] {
  return samples.map((sample, i) => {
    const before = samples[i - 1];
    const [from = null, to] = [before?.[counter], sample[counter]];
    if (before === undefined || from === null || to === null || to < from || sample.seconds <= before.seconds)
      return null;
    return (to - from) / (sample.seconds - before.seconds);
  });
}
