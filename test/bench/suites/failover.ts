import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../cells.mjs';
import { etcdVersion } from '../etcd.mjs';
import { FAULTS, type Fault, killNodes } from '../failover/faults.ts';
import { GRACE_MS, Load, PAUSE_MS, PROBE_EVERY_MS, WRITERS } from '../failover/load.ts';
import { etcd, metad, type Node, type Product, untilSettled } from '../failover/products.ts';
import { Proxies } from '../failover/proxies.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';

const ROUNDS = 15;
const WARM_UP_MS = 500;
/** The range of the random delay before a fault. It spans several heartbeats of both products. */
const PHASE_MS = 500;

interface Result {
  readonly medianMs: number;
  readonly worstMs: number;
  /** Null if no node survives the fault. */
  readonly failed: number | null;
}

/** Measures how long three nodes acknowledge no write after a fault. Compares with etcd, if it is on the PATH. */
export async function measureFailover({ dir, passes, scale }: SuiteOptions): Promise<void> {
  const rounds = Math.ceil(Math.max(ROUNDS, passes) * scale);
  const version: string | null = etcdVersion();
  console.log(
    `Time from a fault to the first acknowledgement of a write sent after it. A restart counts from the start of the processes.\n` +
      `${WRITERS} connections write through the followers (restart: all nodes) and pause ${PAUSE_MS} ms after each response.\n` +
      `During the outage, a probe write is sent every ${PROBE_EVERY_MS} ms. A write has failed if it gets a status other than 2xx,\n` +
      `a connection error, or no response until ${GRACE_MS} ms after the outage. Failed writes include probes and are summed over all rounds.\n\n` +
      `${version ?? 'No etcd on the PATH'}. Rounds per fault and product: ${rounds}.\n`,
  );
  const cells = (result: Result | null): string[] =>
    [result?.medianMs, result?.worstMs, result?.failed].map((value) => digits(value, 0));
  const lines: string[][] = [];
  for (const [index, fault] of FAULTS.entries()) {
    const own = await measureFault(metad, fault, join(dir, `metad-${index}`), rounds);
    const other =
      version === null ? null : await measureFault(etcd, fault, join(dir, `etcd-${index}`), rounds);
    lines.push([
      fault.name,
      ...cells(own),
      ...cells(other),
      digits(other && own.medianMs / other.medianMs, 2),
    ]);
  }
  const head = (product: string): string[] => [`${product}: median ms`, 'worst ms', 'failed'];
  printTable(['fault', ...head('metad'), ...head('etcd'), 'metad / etcd'], lines);
}

async function measureFault(product: Product, fault: Fault, dir: string, rounds: number): Promise<Result> {
  const proxies = new Proxies();
  try {
    const nodes = await product(dir, fault.needsProxies && ((port) => proxies.route(port)));
    const times: number[] = [];
    let failed = 0;
    for (let round = 0; round < rounds; round += 1) {
      const outage = await runRound(fault, nodes, proxies);
      times.push(outage.ms);
      failed += outage.failed;
    }
    await killNodes(nodes);
    return { medianMs: median(times), worstMs: Math.max(...times), failed: fault.killsAll ? null : failed };
  } finally {
    proxies.close();
  }
}

export async function runRound(
  fault: Fault,
  nodes: Node[],
  proxies: Proxies,
): Promise<{ ms: number; failed: number }> {
  const leader = await untilSettled(nodes);
  const scene = { nodes, leader, proxies };
  const load = new Load(nodes.filter((node) => fault.killsAll || node !== leader));
  let ms: number | undefined;
  let failed: number;
  try {
    await sleep(WARM_UP_MS + Math.random() * PHASE_MS);
    // After an unplanned election, the fault would hit a follower and cause no outage.
    if ((await leader.status()).leader === leader.id) {
      await fault.prepare?.(scene);
      const faultAt = performance.now();
      await fault.inject(scene);
      ms = (await load.probe()) - faultAt;
    }
  } finally {
    // The fault lasts until here, so that the old leader cannot rescue open requests.
    failed = await load.stop();
  }
  if (ms === undefined) return runRound(fault, nodes, proxies);
  await fault.heal?.(scene);
  return { ms, failed };
}
