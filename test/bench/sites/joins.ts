import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../cells.mjs';
import { type Node, untilSettled } from '../failover/products.ts';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { digits, printTable } from '../report.mjs';
import { Sampler } from '../slow/sampler.ts';
import { type SlowCluster, startSlowCluster } from '../slow/slow-cluster.ts';
import { Line, sendBare } from './line.ts';
import { type Learner, metricAt, type Store, stores } from './stores.ts';

const MB = 1e6;
const VALUE_BYTES = 100_000;
const BARE_BYTES = 25 * MB;
const JOIN_LIMIT_MS = 10 * 60_000;
const POLL_MS = 250;

/** The data that a learner receives. Cases with the same state share a cluster. */
interface State {
  write(store: Store, leader: Node, scale: number): Promise<void>;
}

const randomValues =
  (bytes: number): State['write'] =>
  async (store, leader, scale) => {
    for (let i = 0; i * VALUE_BYTES < bytes * scale; i++)
      await store.putRandom(leader, `random/${i}`, VALUE_BYTES);
  };

const SNAPSHOT: State = { write: randomValues(125 * MB) };
const HOSTS: State = {
  write: (store, leader, scale) => store.register(leader, Math.ceil(100_000 * scale)),
};

interface Join {
  readonly state: State;
  readonly megabits: number;
  readonly roundTripMs: number;
  readonly writesPerSecond?: number;
}

export const JOINS: Readonly<Record<string, Join>> = {
  'snapshot-20ms': { state: SNAPSHOT, megabits: 100, roundTripMs: 20 },
  'snapshot-100ms': { state: SNAPSHOT, megabits: 100, roundTripMs: 100 },
  'snapshot-300ms': { state: SNAPSHOT, megabits: 100, roundTripMs: 300 },
  'hosts-100mbit': { state: HOSTS, megabits: 100, roundTripMs: 100 },
  'hosts-10mbit-writes': { state: HOSTS, megabits: 10, roundTripMs: 100, writesPerSecond: 100 },
};

/** Adds a distant learner to three voters, once for each of these cases and each product. */
export async function measureJoins(names: string[], { dir, scale, seconds }: SuiteOptions): Promise<void> {
  const selection = Object.entries(JOINS).filter(([name]) => names.includes(name));
  const joins: string[][] = [];
  const writes: string[][] = [];
  for (const [state, cases] of Map.groupBy(selection, ([, one]) => one.state)) {
    if (state === SNAPSHOT) for (const [name, one] of cases) joins.push(await bareRow(name, one, scale));
    for (const store of stores()) {
      const folder = join(dir, `joins-${joins.length}`);
      const flags = store.snapshotFlags;
      await using cluster = await startSlowCluster(store.product, folder, { link: {} }, flags);
      await state.write(store, cluster.leader, scale);
      const leader = await untilSettled(cluster.nodes);
      for (const node of cluster.nodes) await store.compact(node);
      for (const [name, { megabits, roundTripMs, writesPerSecond = 0 }] of cases) {
        const title = `${name}, ${store.name}`;
        const run = async (): Promise<void> => {
          const line = new Line(megabits, roundTripMs);
          joins.push([title, ...(await joinCells(store, { ...cluster, leader }, folder, line))]);
        };
        const perSecond = Math.ceil(writesPerSecond * scale);
        if (perSecond === 0) await run();
        else
          for (const [phase, work] of Object.entries({ before: () => sleep(seconds * 2000), during: run }))
            writes.push([`${title}, ${phase}`, ...(await writeCells(leader, perSecond, work))]);
      }
    }
  }
  if (joins.length > 0)
    printTable(['a learner joins', 'line use, %', 'wire, MB', 'snapshot, MB', 'snapshots', 'join, s'], joins);
  if (writes.length > 0) printTable(["the voters' writes", 'p50 ms', 'p99 ms', 'max ms', 'failed'], writes);
}

async function bareRow(name: string, { megabits, roundTripMs }: Join, scale: number): Promise<string[]> {
  const line = new Line(megabits, roundTripMs);
  await sendBare(line, Math.ceil(BARE_BYTES * scale));
  return [`${name}, bare TCP`, digits(line.usedPercent, 0), digits(line.bytes / MB, 1), '-', '-', '-'];
}

async function joinCells(store: Store, cluster: SlowCluster, dir: string, line: Line): Promise<string[]> {
  const atLeader = (metric: string) => metricAt(cluster.leader.writePort, metric);
  const earlierSnapshots = await atLeader(store.metrics.snapshots);
  await using learner = await store.addLearner(cluster, dir, line);
  await untilCurrent(store, cluster.leader, learner);
  const joinMs = performance.now() - learner.addedAt;
  // The leader counts a snapshot when the learner's confirmation arrives.
  await sleep(POLL_MS);
  const snapshots = (await atLeader(store.metrics.snapshots)) - earlierSnapshots;
  return [
    digits(line.usedPercent, 0),
    digits(line.bytes / MB, 1),
    snapshots === 0 ? '-' : digits((await atLeader(store.metrics.snapshotBytes)) / MB, 1),
    String(snapshots),
    digits(joinMs / 1000, 1),
  ];
}

/** Waits until the learner has applied everything that the leader had applied `POLL_MS` earlier. */
async function untilCurrent({ metrics }: Store, leader: Node, learner: Learner): Promise<void> {
  const isCurrent = async (): Promise<boolean> => {
    const { applied } = await leader.status();
    await sleep(POLL_MS);
    return (await metricAt(learner.managePort, metrics.applied)) >= Number(applied);
  };
  await until(isCurrent, { limitMs: JOIN_LIMIT_MS, what: 'a learner that has caught up' });
}

async function writeCells(leader: Node, perSecond: number, work: () => Promise<void>): Promise<string[]> {
  const length = (perSecond * JOIN_LIMIT_MS) / 1000;
  const requests = Array.from({ length }, (_, i) => leader.write(`steady/${Date.now()}-${i}`));
  const sampler = new Sampler(perSecond, requests);
  await work().finally(() => sampler.stop());
  const sorted = sampler.samples.map(({ ms }) => ms).sort((a, b) => a - b);
  const latencies = [0.5, 0.99, 1].map((share) => digits(sorted[Math.ceil(share * sorted.length) - 1], 1));
  return [...latencies, String(sampler.failed)];
}
