import { loadCell, measure, until, warmUp } from '../cells.mjs';
import { put, startCluster, untilReady } from '../cluster.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { cpuSeconds, runJob, startJob } from '../processes.mjs';
import { clientAddress } from '../programs/http-messages.mjs';
import { digits, printRates, printRatios, printTable } from '../report.mjs';

const ALGORITHMS = ['RS256', 'ES256'] as const;
const CONNECTIONS = 64;
/** So many that none reaches its limit. */
const HOSTS = 10_000;
const MIN_HOSTS = 1000;
const BATCH = 500;
const READS_PER_SECOND = 500;
/** Tokens are slower than reads, so V8 needs longer until it has compiled their path. */
const WARM_UP_SECONDS = 8;
const CLAIMS = {
  ...{
    iss: 'https://id.example.com',
    sub: `h-${'0'.repeat(24)}`,
    aud: 'vault',
    name: 'host-1000',
    network: 'default',
  },
  ...{ iat: 1_900_000_000, nbf: 1_900_000_000, exp: 1_900_000_300, role: 'web' },
};

interface BenchNode {
  readonly id: number;
  readonly metadata: number;
  readonly manage: number;
  readonly child: { readonly pid: number };
}

/** Measures identity tokens, compared with jose alone, and the latency of reads meanwhile. */
export async function measureIdentity({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  // The audit line is part of a token's cost.
  const cluster = await startCluster(dir, { logLevel: 'info' });
  const learner = (await cluster.addLearner()) as unknown as BenchNode;
  await untilReady(learner);
  const leader: BenchNode = await cluster.leader();
  const follower = cluster.nodes.find(({ id }) => id !== leader.id) as unknown as BenchNode;
  const hosts = Math.max(HOSTS * scale, MIN_HOSTS);
  await prepare(leader, hosts);

  const tokens = (algorithm: string, { metadata }: BenchNode, role: string) => {
    const headers = 'Content-Type: application/json\r\nX-Forwarded-For: {k}\r\n';
    const request = {
      method: 'POST',
      path: '/identity/token',
      headers,
      body: JSON.stringify({ audience: 'vault', algorithm }),
    };
    return loadCell({
      name: `${algorithm}, ${role}`,
      ports: [metadata],
      connections: CONNECTIONS,
      seconds,
      request,
      keys: hosts,
    });
  };
  const groups = ALGORITHMS.map((algorithm) => ({
    bare: {
      name: `${algorithm}, jose alone`,
      connections: CONNECTIONS,
      run: () => runJob('bare-jose.ts', { algorithm, claims: CLAIMS, connections: CONNECTIONS, seconds }),
    },
    nodes: [
      withCpu(tokens(algorithm, follower, 'a follower'), follower),
      tokens(algorithm, learner, 'a learner'),
    ],
  }));
  const reads = loadCell({
    name: 'without tokens',
    ports: [follower.metadata],
    connections: 8,
    seconds,
    rate: READS_PER_SECOND,
    request: { method: 'GET', path: '/self/node', headers: `X-Forwarded-For: ${clientAddress(1)}\r\n` },
  });
  const readsDuring = (algorithm: string) => ({
    ...reads,
    name: `during ${algorithm}`,
    async run() {
      const load = startJob('load.mjs', { ...tokens(algorithm, follower, '').job, seconds: undefined });
      return await reads.run().finally(load.finish);
    },
  });

  console.log(`Three voters and a learner, ${hosts} hosts. The nodes write their audit log to a pipe.\n`);
  await warmUp(
    groups.flatMap(({ nodes }) => nodes),
    Math.max(WARM_UP_SECONDS * scale, 0.2),
  );
  const rows = await measure(
    groups.flatMap(({ bare, nodes }) => [bare, ...nodes]),
    passes,
  );
  const readRows = await measure([reads, ...ALGORITHMS.map(readsDuring)], passes);
  await cluster.stop();

  const bareOf = (at: number): number => rows[at - (at % 3)].perSecond;
  printRates('identity tokens', rows, (row: object) => bareOf(rows.indexOf(row)));
  printTable(
    ['tokens per CPU-second of the process', 'jose alone', 'a follower', 'ratio'],
    ALGORITHMS.map((algorithm, i) => {
      const [bare, own] = [rows[3 * i].perCpuSecond, rows[3 * i + 1].perCpuSecond];
      return [algorithm, digits(bare, 0), digits(own, 0), digits(own / bare, 2)];
    }),
  );
  printRates('reads at the signing follower', readRows, () => READS_PER_SECOND);
  printRatios(
    ALGORITHMS.map((algorithm, i) => ({
      name: `${algorithm}: a follower / jose alone`,
      ratio: rows[3 * i + 1].perSecond / bareOf(3 * i),
    })),
  );
}

/** The rate per CPU-second leaves out the load generator and the other nodes, which share the cores. */
function withCpu(cell: ReturnType<typeof loadCell>, { child }: BenchNode): ReturnType<typeof loadCell> {
  return {
    ...cell,
    async run() {
      const before = cpuSeconds(child);
      const result = await cell.run();
      return { ...result, perCpuSecond: result.total / (cpuSeconds(child) - before) };
    },
  };
}

async function prepare(node: BenchNode, hosts: number): Promise<void> {
  const url = `http://127.0.0.1:${node.manage}`;
  await until(async () => (await fetch(`${url}/v1/identity`)).ok, { what: 'the feature level' });
  await put(node, 'identity', { issuer: CLAIMS.iss, algorithms: ALGORITHMS });
  const identity = { audiences: ['vault'], claims: { role: CLAIMS.role } };
  for (let first = 0; first < hosts; first += BATCH) {
    const operations = Array.from({ length: BATCH }, (_, i) => ({
      put: `/v1/hosts/host-${first + i}`,
      value: { addresses: [clientAddress(first + i)], data: { zone: 'a' }, identity },
    }));
    const answer = await fetch(`${url}/v1/batch`, {
      method: 'POST',
      body: JSON.stringify({ do: operations }),
    });
    if (!answer.ok) throw new Error(`POST /v1/batch: ${await answer.text()}`);
  }
  const countKeys = async () =>
    ((await (await fetch(`${url}/v1/identity`)).json()) as { keys: unknown[] }).keys.length;
  await until(async () => (await countKeys()) === 3 * ALGORITHMS.length, { what: 'the keys of all voters' });
}
