/** Five minutes. */
export const MAX_SAMPLES = 150;
export const SAMPLE_MS = 2000;

/** The counters of one node at a moment. */
export interface Sample {
  readonly seconds: number;
  readonly reads: number;
  /** Each write makes one version, whichever node received it. */
  readonly writes: number;
  readonly waits: number;
}

export function sampleOf(metrics: string, seconds: number): Sample {
  const lines = metrics.split('\n');
  const sum = (series: RegExp): number =>
    lines
      .filter((line) => series.test(line))
      .reduce((total, line) => total + Number(line.slice(line.lastIndexOf(' '))), 0);
  return {
    seconds,
    reads: sum(/^metad_http_requests_total\{.*\bapp="metadata"/),
    writes: sum(/^metad_version[ {]/),
    waits: sum(/^metad_waiters[ {]/),
  };
}

/** The growth per second before each sample. Null for the first, and where a restart has reset the counter. */
export function ratesOf(samples: readonly Sample[], counter: 'reads' | 'writes'): (number | null)[] {
  return samples.map((sample, i) => {
    const before = samples[i - 1];
    if (before === undefined || sample[counter] < before[counter] || sample.seconds <= before.seconds)
      return null;
    return (sample[counter] - before[counter]) / (sample.seconds - before.seconds);
  });
}
