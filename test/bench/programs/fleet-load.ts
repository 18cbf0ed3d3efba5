// A load generator whose requests come from many hosts. Its argument is a `FleetJob` as JSON. Prints a `FleetResult`.

import type { Block } from '../../../examples/learner-capacity/fleet.ts';
import { Connection, isSuccess, PROXY } from '../fleet/connection.ts';
import { type Question, requestsOf, sourceOf } from '../fleet/requests.ts';
import { cpuSeconds } from '../processes.mjs';

export interface FleetJob {
  readonly port: number;
  /** The server, whose CPU time is measured. */
  readonly pid: number;
  readonly connections: number;
  readonly hosts: Block;
  readonly question: Question;
  /** Random hosts ask for this long. Null: each host asks once, in random order. */
  readonly seconds: number | null;
}

export interface FleetResult {
  readonly perSecond: number;
  readonly perCpuSecond: number;
  readonly p99Ms: number;
  readonly failed: number;
  readonly firstFailure: string | null;
}

const job: FleetJob = JSON.parse(process.argv[2] ?? '');
const { port, hosts, question, seconds } = job;
const order = seconds === null ? shuffled(hosts) : [];
const latencies: number[] = [];
let failed = 0;
let firstFailure: string | null = null;

function shuffled({ from, count }: Block): number[] {
  const numbers: number[] = [];
  for (let i = 0; i < count; i += 1) {
    const other = Math.floor(Math.random() * (i + 1));
    numbers[i] = numbers[other] ?? 0;
    numbers[other] = from + i;
  }
  return numbers;
}

function nextHost(): number | undefined {
  if (seconds === null) return order.pop();
  const isOver = performance.now() - startedAt > seconds * 1000;
  return isOver ? undefined : hosts.from + Math.floor(Math.random() * hosts.count);
}

async function ask(connection: Connection, request: string): Promise<void> {
  const sentAt = performance.now();
  const response = await connection.ask(request);
  latencies.push(performance.now() - sentAt);
  if (isSuccess(response)) return;
  failed += 1;
  firstFailure ??= response.toString('latin1', 0, 300);
}

async function runClient(): Promise<void> {
  const isKept = question.type === 'read' ? question.connection !== 'new' : question.type === 'ranges';
  const kept = isKept ? new Connection(port) : null;
  for (let host = nextHost(); host !== undefined; host = nextHost()) {
    for (const request of requestsOf(question, host)) {
      const connection = kept ?? new Connection(port, question.type === 'crawl' ? sourceOf(host) : PROXY);
      await ask(connection, request);
      if (kept === null) connection.close();
    }
  }
  kept?.close();
}

const [startedAt, cpuBefore] = [performance.now(), cpuSeconds(job)];
await Promise.all(Array.from({ length: job.connections }, runClient));
const result: FleetResult = {
  perSecond: latencies.length / ((performance.now() - startedAt) / 1000),
  // The kernel counts in hundredths of a second.
  perCpuSecond: latencies.length / Math.max(cpuSeconds(job) - cpuBefore, 0.01),
  p99Ms: Float64Array.from(latencies).sort()[Math.floor(latencies.length * 0.99)] ?? 0,
  failed,
  firstFailure,
};
console.log(JSON.stringify(result));
