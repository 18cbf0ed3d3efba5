import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { missingGo } from '../../harness/agent.ts';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { GO_LIMIT_MS } from '../../harness/go.ts';
import { Ordinals } from '../../harness/ordinals.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong, SEED } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';
import { causeFault, type Fault, SLOW_FAULTS } from '../causes/faults.ts';
import { addBehind, PeerNetwork } from '../causes/peer-network.ts';
import { usePowerLoss, whyNoPowerLoss } from '../causes/power-loss.ts';
import { SlowNodes, whyNoSlowDisks } from '../causes/slow-nodes.ts';
import { untilHighestLevel } from '../feature-level.ts';
import { SHORT_LOG } from '../kill-loop.ts';
import { allowReader } from '../load/requests.ts';
import { Totals } from '../load/totals.ts';
import { buildChecker, check } from './checker.ts';
import { TreeClients } from './clients.ts';
import { READ_ALL, readTree } from './workload.ts';

type Step = Fault | 'powerOne' | 'powerLeader' | 'powerAll' | 'brieflySlowDisk';

const MIXED: readonly Step[] = ['leader', 'cutLeader', 'pauseFollower', 'brieflySlowDisk', 'powerAll'];
/** Each scenario has its own cluster and history, which keeps a visualization small enough for a browser. */
const SCENARIOS: Record<string, readonly Step[]> = {
  'mixed faults': MIXED,
  ...(isLong && {
    crashes: ['leader', 'follower', 'again', 'two', 'all', 'stopLeader'],
    partitions: [
      'cutLeader',
      'cutFollower',
      'deafLeader',
      'muteLeader',
      'cutAll',
      'pauseLeader',
      'pauseFollower',
    ],
    'slow nodes': SLOW_FAULTS,
    'power loss': ['powerOne', 'powerOne', 'powerLeader', 'powerLeader', 'powerAll', 'powerAll', 'powerAll'],
  }),
};
const VERSIONS_BETWEEN_FAULTS = 20;
const OPTIONS = { ...skipFor(missingGo ?? whyNoPowerLoss() ?? whyNoSlowDisks()), timeout: 300_000 };

function useNetwork(): PeerNetwork {
  const network = new PeerNetwork();
  afterAll(() => network.close());
  return network;
}

/** Starts the nodes, and returns the version at which the history begins. */
async function start(cluster: Cluster): Promise<number> {
  await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  await untilHighestLevel(cluster);
  await allowReader(cluster.node(1));
  return cluster.version(1);
}

async function expectLinearizable(
  cluster: Cluster,
  firstVersion: number,
  { history }: TreeClients,
): Promise<void> {
  const ordinals = new Ordinals();
  for (const id of cluster.runningIds) ordinals.update(cluster, id);
  const operations = history.map(({ input, output, ...operation }) => ({
    ...operation,
    input: {
      ...ordinals.in(input),
      ...(input.conditions && { conditions: input.conditions.map(ordinals.in) }),
    },
    output: ordinals.in(output),
  }));
  const { result, folder } = await check(firstVersion, operations);
  expect(result, `see ${folder}/visualization.html`).toBe('Ok');
}

describe('Porcupine', OPTIONS, () => {
  beforeAll(buildChecker, GO_LIMIT_MS);

  describe.for(Object.entries(SCENARIOS))('with %s', ([name, steps]) => {
    const [cluster, network] = [useCluster(), useNetwork()];
    const power = usePowerLoss(cluster);

    test(`accepts the history (seed ${SEED})`, async () => {
      const random = new Random(SEED + Object.keys(SCENARIOS).indexOf(name));
      const slow = new SlowNodes(cluster, network);
      const faultOptions = { cluster, network, slow, random, tally: new Totals(), maxFaultMs: 4000 };
      const cutPower = async (ids: readonly number[]) => {
        await power.cut(ids, random);
        for (const id of random.shuffled(ids)) cluster.launch(id);
      };
      const cause = async (step: Step) => {
        if (step === 'powerAll') return cutPower(cluster.ids);
        if (step === 'powerLeader') return cutPower([await cluster.leader()]);
        if (step === 'powerOne') return cutPower(random.shuffled(cluster.ids).slice(0, 1));
        if (step !== 'brieflySlowDisk') return causeFault(step, faultOptions);
        slow.slowDown(await cluster.leader(), 'disk');
        await sleep(2000);
        slow.heal();
      };
      await addBehind(cluster, network, ...SHORT_LOG);
      for (const id of cluster.ids) power.attach(id, id === 2 ? 'xfs' : 'ext4');
      const firstVersion = await start(cluster);
      const clients = new TreeClients(cluster, random.below(2 ** 31), firstVersion);
      try {
        await clients.during(cluster.ids, async () => {
          await clients.waitForVersions(VERSIONS_BETWEEN_FAULTS);
          for (const step of random.shuffled(steps)) {
            await cause(step);
            for (const id of cluster.ids) await cluster.ready(id);
            await clients.waitForVersions(VERSIONS_BETWEEN_FAULTS);
          }
        });
        for (const id of cluster.ids)
          await waitUntil(() => clients.perform(READ_ALL, [id]), `a read at node ${id}`);
      } finally {
        // A violation may be the reason why the scenario has failed.
        await expectLinearizable(cluster, firstVersion, clients);
      }
      const statuses = clients.history.map(({ output }) => output.status);
      expect(statuses).toEqual(expect.arrayContaining(['ok', 'replayed', 'conditionFailed']));
      expect(faultOptions.tally.errors).toEqual([]);
      const unknown = statuses.filter((status) => status === 'unknown').length;
      console.info(
        `${name}: ${statuses.length} operations, ${clients.retriedWrites} retried writes, ${unknown} unknown outcomes`,
      );
    });
  });

  describe('with local reads at a partitioned follower', () => {
    const [cluster, network] = [useCluster(), useNetwork()];

    test('rejects the history, and leaves a visualization', async () => {
      await addBehind(cluster, network);
      const firstVersion = await start(cluster);
      const leader = await cluster.leader();
      const minority = cluster.ids.filter((id) => id !== leader).slice(0, 1);
      const majority = cluster.ids.filter((id) => !minority.includes(id));
      network.part(minority, majority);
      const clients = new TreeClients(cluster, SEED, firstVersion);
      await clients.during(majority, () => clients.waitForVersions(VERSIONS_BETWEEN_FAULTS));
      await expectLinearizable(cluster, firstVersion, clients);

      await waitUntil(() => clients.perform(readTree('', '?consistency=local'), minority), 'a local read');
      const { result, folder } = await check(firstVersion, clients.history);
      expect(result).toBe('Illegal');
      expect(readFileSync(join(folder, 'visualization.html'), 'utf8')).toContain('consistency=local');
      rmSync(folder, { recursive: true });
    });
  });
});
