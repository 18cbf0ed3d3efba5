import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { Random } from '../../../packages/raft-core/simulation/random.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, type Reply, send } from '../../harness/http.ts';
import { metadctlProcess } from '../../harness/metadctl.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { SEED } from '../../runner/effort.ts';
import { LINUX_ONLY, LONG_ONLY } from '../../runner/skips.ts';
import {
  LARGE_BRANCH,
  LARGEST_REQUESTS,
  type LargeRequest,
  put,
  READER,
  sendLarge,
  times,
  values,
} from './largest-requests.ts';

const cluster = useCluster();
const OPTIONS = { ...LINUX_ONLY, ...LONG_ONLY, timeout: 900_000 };
/** The readiness probe and the memory limit of the Helm chart. */
const PROBE = { periodMs: 2000, timeoutMs: 2000, failureThreshold: 3 };
const MEMORY_MIB = 768;
/** The mix leaves a state of about 800 MiB. This is what sizing.md recommends for less than a quarter of that. */
const MIX_MEMORY_MIB = 1024;

beforeAll(async () => {
  await cluster.form(3);
  await complete(1, put(`/v1/data${LARGE_BRANCH}`, values(100_000)));
  await complete(1, put('/v1/rule', { [READER]: [{ path: '/', mode: 1 }] }));
});

let keys = 0;

/** Repeats a request for as long as the node asks for that, or does not know the outcome. */
async function complete(id: number, request: LargeRequest): Promise<{ reply: Reply; refusals: Reply[] }> {
  const headers = { ...request.headers, 'Idempotency-Key': `flood-${++keys}` };
  const refusals: Reply[] = [];
  for (;;) {
    const reply = await sendLarge(cluster.node(id).ports, { ...request, headers });
    if (reply.status === 200 || request.mayGet?.includes(reply.status)) return { reply, refusals };
    expect([429, 503, 504], `${request.path}: ${reply.text}`).toContain(reply.status);
    if (reply.status === 504) continue;
    refusals.push(reply);
    expect(reply.headers['retry-after']).toBe('1');
    await sleep(1000);
  }
}

/** Returns the version of a new write. The latest version will not do: an undo would revert one of the small writes. */
async function writeRecent(id: number, n: number): Promise<number> {
  const { reply } = await complete(id, put(`/v1/data/recent/${n}`, values(1000)));
  return Number(reply.headers['x-metad-version']);
}

/** Probes like Kubernetes until `signal` is aborted. Returns the lowest number of ready pods. */
async function probePods(signal: AbortSignal): Promise<number> {
  let failures = cluster.ids.map(() => 0);
  let fewest = failures.length;
  while (!signal.aborted) {
    const period = sleep(PROBE.periodMs);
    const probes = await Promise.allSettled(
      cluster.ids.map((id) =>
        send({ port: cluster.node(id).ports.manage, path: '/current', timeoutMs: PROBE.timeoutMs }),
      ),
    );
    failures = probes.map((one, i) =>
      one.status === 'fulfilled' && one.value.status === 200 ? 0 : (failures[i] ?? 0) + 1,
    );
    fewest = Math.min(fewest, failures.filter((count) => count < PROBE.failureThreshold).length);
    await period;
  }
  return fewest;
}

function peakMemoryMib(id: number): number {
  const status = readFileSync(`/proc/${cluster.process(id).pid}/status`, 'utf8');
  return Math.round(Number(/^VmHWM:\s*(\d+)/m.exec(status)?.[1]) / 1024);
}

const terms = () => Promise.all(cluster.ids.map(async (id) => (await cluster.metrics(id)).Ok.current_term));

/** Runs `load` beside small writes and the probes, and checks what no load may break. */
async function expectToWithstand(
  name: string,
  load: () => Promise<unknown>,
  memoryMib = MEMORY_MIB,
): Promise<void> {
  await cluster.converged();
  const termsBefore = await terms();
  const ended = new AbortController();
  const pods = probePods(ended.signal);
  const small = new WriteStream(cluster, name, 2);
  await load().finally(() => {
    ended.abort();
    return small.stop();
  });
  const leader = await cluster.leader();
  const stored: [key: string, value: string][] = [];
  for (const { key } of small.writes) stored.push([key, await cluster.read(leader, key)]);
  const memory = cluster.ids.map(peakMemoryMib);
  console.info(`${name}: at least ${await pods} ready pods, peak memory ${memory.join(', ')} MiB`);
  expect(await terms()).toEqual(termsBefore);
  expect(await pods).toBeGreaterThan(0);
  expect(small.acknowledged.length).toBeGreaterThan(0);
  expect(findLoss(small.writes, new Map(stored.filter(([, value]) => value !== '')))).toEqual([]);
  expect(Math.max(...memory)).toBeLessThan(memoryMib);
}

test(
  'a flood of large writes is refused in part, and all of them and an import succeed in the end',
  OPTIONS,
  async () => {
    const count = 24;
    const file = join(cluster.scratch('import'), 'consul.json');
    writeFileSync(file, JSON.stringify(times(5000, (i) => ({ key: `imported/${i}`, value: btoa('x') }))));
    const body = values(90_000);
    await expectToWithstand('flood', async () => {
      // One node gets most of the writes, which tests its memory. Its limit does not cover the writes of the other nodes.
      const writes = times(count, (i) => complete(i < 4 ? 2 + (i % 2) : 1, put(`/v1/data/flood/${i}`, body)));
      const importing = metadctlProcess({}, 'import', 'consul', file, '--yes', ...cluster.endpoints(1));
      const [imported, outcomes] = await Promise.all([importing, Promise.all(writes)]);
      expect(imported).toMatchObject({ code: 0, output: expect.stringContaining('all are equal') });
      for (const refusal of outcomes.flatMap(({ refusals }) => refusals))
        expect(json(refusal)).toMatchObject({
          message: expect.stringContaining('nothing was written'),
          details: { remedy: 'retryLater' },
        });
    });
    expect((await cluster.manage(1, 'GET', '/metrics')).text).toMatch(
      /^metad_http_writes_shed_total\{route="\/v1\/data"\} [1-9]/m,
    );
    await expect.poll(() => cluster.process(1).log).toContain('refused a write because of overload');
    const leader = await cluster.leader();
    for (let i = 0; i < count; i += 1) expect(await cluster.read(leader, `flood/${i}/h8999/k9`)).toBe('v');
  },
);

test('reading all keys from the leader causes no election', OPTIONS, async () => {
  const { ports } = cluster.node(await cluster.leader());
  let text = '';
  await expectToWithstand('read-all', async () => {
    ({ text } = await send({ port: ports.cluster, path: '/read-all', timeoutMs: 600_000 }));
  });
  expect(JSON.parse(text).OK.length).toBeGreaterThan(100_000);
});

test('a mix of the largest requests on all ports does not disturb the cluster', OPTIONS, async () => {
  const random = new Random(SEED);
  const kinds = random.shuffled(Object.entries(LARGEST_REQUESTS));
  const clientOf = async () => {
    for (let kind = kinds.pop(); kind !== undefined; kind = kinds.pop()) {
      const [id, n] = [1 + random.below(3), kinds.length];
      const requests = kind[1](n, await writeRecent(id, n));
      const outcomes = await Promise.all(requests.map((request) => complete(id, request)));
      const refusals = outcomes.flatMap((outcome) => outcome.refusals).length;
      console.info(`${new Date().toISOString()} ${kind[0]}: done after ${refusals} refusals`);
    }
  };
  await expectToWithstand('mix', () => Promise.all(times(3, clientOf)), MIX_MEMORY_MIB);
});

test('a follower that applies nothing does not slow down large writes', OPTIONS, async () => {
  const leader = await cluster.leader();
  const follower = 1 + (leader % 3);
  cluster.pause(follower);
  try {
    for (let i = 0; i < 3; i += 1)
      expect(await complete(leader, put(`/v1/data/alone/${i}`, values(30_000)))).toMatchObject({
        refusals: [],
      });
  } finally {
    cluster.resume(follower);
  }
});
