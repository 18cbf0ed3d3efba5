import { type IncomingMessage, request } from 'node:http';
import { median } from './cells.mjs';
import type { SuiteOptions } from './fleet/comparison.ts';
import { digits } from './report.mjs';

/** The address for which `send` asks. */
export const CLIENT = '10.0.0.5';

/** The times of one contender, in ms. */
export interface Times {
  readonly p50: number;
  /** The count, the p50 and the p99, for a table. */
  readonly cells: readonly string[];
}

/** Repeats each round for `seconds`, in turns. A round resolves to its time. */
export async function sampleInTurns(
  rounds: readonly (() => Promise<number>)[],
  { seconds, passes }: Pick<SuiteOptions, 'seconds' | 'passes'>,
): Promise<Times[]> {
  const samples = rounds.map((): number[] => []);
  for (let pass = 0; pass < passes; pass += 1) {
    for (const [i, round] of rounds.entries()) {
      const end = performance.now() + seconds * 1000;
      do samples[i]?.push(await round());
      while (performance.now() < end);
    }
  }
  return samples.map((times) => {
    const [p50, p99] = [median(times), times.toSorted((a, b) => a - b)[Math.floor(times.length * 0.99)]];
    return { p50, cells: [String(times.length), digits(p50, 2), digits(p99, 2)] };
  });
}

/** The default agent keeps its connections. `fetch` would add as much time as a cluster needs. */
export function send(
  port: number | undefined,
  method: string,
  path: string,
  body?: unknown,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    request({ host: '127.0.0.1', port, method, path, headers: { 'X-Forwarded-For': CLIENT } }, resolve)
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}
