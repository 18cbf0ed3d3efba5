// Requests a boot file and /current on new connections at a fixed rate, until its input ends. It has its own process, so
// that the work of the load generator does not add to the latencies.

import { request } from '../overload/clients.ts';

export interface BystanderJob {
  readonly port: number;
  readonly manage: number;
  readonly address: string;
}

export interface Latency {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly failed: number;
}

export type Latencies = Readonly<Record<'boot' | 'current', Latency>>;

const EVERY_MS = 100;
const LIMIT_MS = 30_000;

const { port, manage, address }: BystanderJob = JSON.parse(process.argv[2] ?? '');

async function sample(port: number, path: string): Promise<{ ms: number; isOk: boolean }> {
  const sentAt = performance.now();
  const { status } = await request({ port, path, address, signal: AbortSignal.timeout(LIMIT_MS) });
  return { ms: performance.now() - sentAt, isOk: status === 200 };
}

const sampleBoth = () => Promise.all([sample(port, '/nocloud/user-data'), sample(manage, '/current')]);

await sampleBoth();
process.stderr.write('ready\n');
// A request does not wait for the previous one, because a slow period would then have too few samples.
const pending = [sampleBoth()];
const timer = setInterval(() => pending.push(sampleBoth()), EVERY_MS);
await new Promise((resolve) => process.stdin.once('end', resolve).resume());
clearInterval(timer);
const samples = await Promise.all(pending);

function summarize(column: 0 | 1): Latency {
  const times = samples.map((both) => both[column].ms).sort((a, b) => a - b);
  const at = (share: number): number => times[Math.ceil(share * times.length) - 1] ?? 0;
  return { p50Ms: at(0.5), p99Ms: at(0.99), failed: samples.filter((both) => !both[column].isOk).length };
}

console.log(JSON.stringify({ boot: summarize(0), current: summarize(1) } satisfies Latencies));
