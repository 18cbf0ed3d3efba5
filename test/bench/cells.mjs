import { setTimeout as sleep } from 'node:timers/promises';
import { runJob, startJob } from './processes.mjs';

/**
 * @typedef {{
 *   ports: { port: number }[],
 *   connections: number,
 *   seconds?: number,
 *   warmUpSeconds: number,
 *   request: { method: string, path: string, headers?: string, body?: string },
 *   keys?: number,
 *   rate?: number,
 * }} Job A job for programs/load.mjs. Without `seconds`, it runs until its input ends. Path, headers and body may
 * contain the placeholders of programs/http-messages.mjs. `rate`: maximum requests per second.
 *
 * @typedef {{ name: string, connections: number, job?: Job, run: () => Promise<object> }} Cell One
 * measurement, which is repeated in each pass.
 */

/** Before each measurement, as a share of its length. */
const CELL_WARM_UP_SHARE = 0.25;

/** Measures one kind of request. {@link Job} describes the other options. */
export function loadCell({ name, ports, seconds, ...rest }) {
  const warmUpSeconds = seconds * CELL_WARM_UP_SHARE;
  const job = { ports: ports.map((port) => ({ port })), seconds, warmUpSeconds, ...rest };
  return { name, connections: job.connections, job, run: () => runJob('load.mjs', job) };
}

/** Writes data that no other client reads, `rate` times per second, until `finish` is called. */
export function startWrites(leader, rate) {
  const { job } = loadCell({
    ports: [leader.manage],
    connections: 16,
    seconds: 1,
    rate,
    request: { method: 'PUT', path: '/v1/data/elsewhere/{c}/k', body: '"{n}"' },
  });
  return startJob('load.mjs', { ...job, seconds: undefined });
}

/** Runs the same load on everything that is compared, so that code is compiled and caches are filled. */
export async function warmUp(cells, seconds) {
  for (const { job } of cells)
    await runJob('load.mjs', { ...job, connections: 64, warmUpSeconds: 0, seconds });
}

/**
 * Runs all measurements one after another, and repeats that for each pass. Returns the median of each, by
 * rate. Short disturbances then have little effect, and compared measurements are close in time.
 */
export async function measure(cells, passes) {
  const results = cells.map(() => []);
  for (let pass = 0; pass < passes; pass += 1) {
    for (const [i, { run }] of cells.entries()) results[i].push(await run());
  }
  return cells.map(({ name, connections }, i) => {
    const failed = results[i].reduce((sum, result) => sum + result.failed, 0);
    const { firstFailure } = results[i].find((result) => result.firstFailure !== null) ?? {
      firstFailure: null,
    };
    return { name, connections, ...middle(results[i]), failed, firstFailure };
  });
}

/** The median result, by rate. */
function middle(results) {
  return results.toSorted((a, b) => a.perSecond - b.perSecond)[results.length >> 1];
}

export function median(values) {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}

/** Repeats `look` until it returns a true value. */
export async function until(look, { limitMs = 120_000, everyMs = 10, what }) {
  for (const deadline = Date.now() + limitMs; Date.now() < deadline; await sleep(everyMs)) {
    const found = await look();
    if (found) return found;
  }
  throw new Error(`${what}: not within ${limitMs} ms`);
}
