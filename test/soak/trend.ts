export interface Trend {
  readonly name: string;
  /** The mean in each quarter of the run. */
  readonly means: readonly number[];
  readonly peak: number;
  readonly isLevel: boolean;
}

const QUARTERS = [0, 1, 2, 3];
/** Garbage collection, compaction and open connections move each figure by this fraction, plus a few units. */
const TOLERANCE = { fraction: 0.05, units: 2 };

/** A figure is level if its mean in the last quarter is no higher than in the second or third, within the tolerance. */
export function trendOf(name: string, samples: readonly number[]): Trend {
  const means = QUARTERS.map((quarter) => {
    const part = samples.slice((quarter * samples.length) / 4, ((quarter + 1) * samples.length) / 4);
    return part.reduce((sum, value) => sum + value, 0) / part.length;
  });
  const [, second = 0, third = 0, last = 0] = means;
  const isLevel = last <= Math.max(second, third) * (1 + TOLERANCE.fraction) + TOLERANCE.units;
  return { name, means, peak: Math.max(...samples), isLevel };
}
