import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  buildPreviousRelease,
  PREVIOUS_RELEASE,
  whyNoPreviousRelease,
} from '../../harness/previous-release.ts';
import { etcdVersion } from '../etcd.mjs';
import { killNodes } from '../failover/faults.ts';
import { Load } from '../failover/load.ts';
import { etcd, metad, metadOf, type Node, type Product, untilSettled } from '../failover/products.ts';
import { Proxies } from '../failover/proxies.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { end, start } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const DURATION_MS = 600_000;
const MAX_FLAP_MS = 2500;
const LOOPS_PER_CORE = 20;

interface Trouble {
  readonly name: string;
  /** They run in this process, so they must not carry the traffic of an overloaded machine. */
  readonly needsProxies?: true;
  /** Starts what troubles all clusters of this machine. */
  readonly processes?: () => ReturnType<typeof start>[];
  /** Troubles one cluster for a moment. */
  step(nodes: readonly Node[], leader: Node, proxies: Proxies): Promise<unknown>;
}

const TROUBLES: readonly Trouble[] = [
  {
    name: 'a flapping link',
    needsProxies: true,
    async step(nodes, leader, proxies) {
      proxies.cutBetween(leader, nodes.find((node) => node !== leader) ?? leader);
      await sleep(Math.random() * MAX_FLAP_MS);
      if (Math.random() < 0.5) proxies.reset();
      proxies.heal();
      await sleep(Math.random() * MAX_FLAP_MS);
    },
  },
  {
    name: 'busy loops',
    processes: () =>
      Array.from({ length: LOOPS_PER_CORE * availableParallelism() }, () =>
        start('sh', ['-c', 'while :; do :; done']),
      ),
    step: () => sleep(1000),
  },
];

/** Counts the elections that troubles cause although the leader works. Compares with the last release and etcd. */
export async function measureElections({ dir, scale }: SuiteOptions): Promise<void> {
  const durationMs = DURATION_MS * scale;
  const products = {
    metad,
    ...(whyNoPreviousRelease() === null && {
      [PREVIOUS_RELEASE.version]: metadOf(buildPreviousRelease().metad),
    }),
    ...(etcdVersion() !== null && { etcd }),
  };
  console.log(`New terms in ${digits(durationMs / 1000, 0)} s, under writes. All products run at once.\n`);
  const lines: string[][] = [];
  for (const [index, trouble] of TROUBLES.entries()) {
    const clusters: Cluster[] = [];
    for (const [name, product] of Object.entries(products))
      clusters.push(await startCluster(product, trouble, join(dir, `${name}-${index}`)));
    const processes = trouble.processes?.() ?? [];
    await Promise.all(clusters.map((cluster) => suffer(cluster, trouble, durationMs)));
    await Promise.all(processes.map((child) => end(child, 'SIGKILL')));
    const terms = await Promise.all(clusters.map(countNewTerms));
    lines.push([trouble.name, ...terms.map(String)]);
  }
  printTable(['elections', ...Object.keys(products)], lines);
}

interface Cluster {
  readonly nodes: readonly Node[];
  readonly leader: Node;
  readonly proxies: Proxies;
  readonly firstTerm: number;
}

async function startCluster(product: Product, trouble: Trouble, dir: string): Promise<Cluster> {
  const proxies = new Proxies();
  const nodes = await product(dir, trouble.needsProxies && ((port) => proxies.route(port)));
  const leader = await untilSettled(nodes);
  return { nodes, leader, proxies, firstTerm: (await leader.status()).term };
}

async function suffer({ nodes, leader, proxies }: Cluster, trouble: Trouble, ms: number): Promise<void> {
  const load = new Load(nodes);
  const endAt = performance.now() + ms;
  while (performance.now() < endAt) await trouble.step(nodes, leader, proxies);
  await load.stop();
}

/** Ends the cluster. */
async function countNewTerms({ nodes, proxies, firstTerm }: Cluster): Promise<number> {
  const { term } = await (await untilSettled(nodes)).status();
  await killNodes(nodes);
  proxies.close();
  return term - firstTerm;
}
