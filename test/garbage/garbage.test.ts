import { execFileSync } from 'node:child_process';
import net from 'node:net';
import { Worker } from 'node:worker_threads';
import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../harness/cluster.ts';
import { send } from '../harness/http.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong, SEED } from '../runner/effort.ts';
import type { ThreadJob, ThreadReport } from './client-thread.ts';
import { CONTENT, PORT_NAMES } from './known-requests.ts';
import { ValidClients } from './valid-clients.ts';

// A node must survive any input, and still answer valid requests correctly. `npm run garbage` sends more
// requests.

const isByHand = process.env.GARBAGE_REQUESTS !== undefined;
const requests = Number(process.env.GARBAGE_REQUESTS ?? (isLong ? 50_000 : 1_500));
const seed = Number(process.env.GARBAGE_SEED ?? SEED);
/** Applies only to `npm run garbage`, on an otherwise idle machine. Other runs check only that no request hangs. */
const MAX_ANSWER_MS = 250;
/** Applies to the long tests too. A short run ends before the caches are full. */
const MAX_GROWTH_MIB = 64;
const MAX_MS_PER_REQUEST = 10;

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await cluster.client().data.merge('/', CONTENT);
  await cluster.client().rules.set({ '127.0.0.1': [{ path: '/', mode: 1 }] });
});

test.each(PORT_NAMES)(
  `${requests} requests of all kinds to the %s port, seed ${seed}`,
  async (name) => {
    const { ports } = cluster.node(1);
    const memoryMib = [residentMib()];
    const validClients = new ValidClients(ports);
    const startedMs = performance.now();
    const report = await runThread({ name, port: ports[name], requests, seed }, () => {
      memoryMib.push(residentMib());
    });
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    await validClients.stop();
    memoryMib.push(residentMib());
    if (isByHand) {
      console.info(
        [
          `${name} port: ${report.requests} requests on ${report.connections} connections in ${seconds} s`,
          `  answers  ${listed(Object.entries(report.statuses))}`,
          `  others   ${validClients.answers} valid requests; slowest answers in ms: ${listed(validClients.slowest)}`,
          `           longest delay of the clients themselves: ${Math.round(validClients.longestStallMs)} ms`,
          `  memory   ${memoryMib.join(', ')} MiB (start, middle, end)`,
        ].join('\n'),
      );
    }
    expect(cluster.process(1).exit).toBeNull();
    expect([...report.faults, ...validClients.faults]).toEqual([]);
    expect(validClients.answers).toBeGreaterThan(0);
    expect(cluster.process(1).log).not.toMatch(/^\{"level":"(?:error|fatal)"/m);
    if (!isByHand && !isLong) return;
    // Memory may grow during the first half, while caches fill.
    const [, half = 0, end = 0] = memoryMib;
    expect(end - half, `MiB at the start, middle and end: ${memoryMib}`).toBeLessThan(MAX_GROWTH_MIB);
    if (!isByHand) return;
    expect(Math.max(...validClients.slowest.values())).toBeLessThan(
      MAX_ANSWER_MS + validClients.longestStallMs,
    );
  },
  150_000 + requests * MAX_MS_PER_REQUEST,
);

test('a wait ends when its client disconnects, even with more requests behind it', async () => {
  const { metadata, manage } = cluster.node(1).ports;
  const waiting = async (): Promise<number> => {
    const { text } = await send({ port: manage, path: '/metrics' });
    return Number(/^metad_waiters (\d+)$/m.exec(text)?.[1]);
  };
  const client = net.connect({ host: '127.0.0.1', port: metadata });
  client.write(
    'GET /kept?wait=true&timeout=600 HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n',
  );
  await waitUntil(async () => (await waiting()) === 1, 'a held request');
  client.destroy();
  await waitUntil(async () => (await waiting()) === 0, 'no held request');
});

function listed(counts: Iterable<readonly [string, number]>): string {
  return [...counts].map(([name, count]) => `${name}: ${Math.round(count)}`).join(', ');
}

function runThread(job: ThreadJob, onHalfDone: () => void): Promise<ThreadReport> {
  return new Promise((resolve, reject) => {
    new Worker(new URL('client-thread.ts', import.meta.url), { workerData: job })
      .on('message', (message: ThreadReport | string) => {
        if (typeof message === 'string') onHalfDone();
        else resolve(message);
      })
      .once('error', reject);
  });
}

function residentMib(): number {
  const pid = String(cluster.process(1).pid);
  return Math.round(Number(execFileSync('ps', ['-o', 'rss=', '-p', pid], { encoding: 'utf8' })) / 1024);
}
