import { beforeAll, describe, expect, test } from 'vitest';
import type { Cluster } from '../harness/cluster.ts';
import { expectNoFalseAlarm } from '../harness/comparison.ts';
import { buildPreviousRelease, PREVIOUS_RELEASE, whyNoPreviousRelease } from '../harness/previous-release.ts';
import { METAD } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { FAULT_ROUNDS, isShortPass, SEED } from '../runner/effort.ts';
import { LONG_RUN, skipFor } from '../runner/skips.ts';
import type { Fault } from './causes/faults.ts';
import type { PeerNetwork } from './causes/peer-network.ts';
import { ROUND_LIMIT_MS, useFaultyCluster } from './faulty-cluster.ts';
import { untilHighestLevel } from './feature-level.ts';
import { KillLoop } from './kill-loop.ts';
import { LEARNER } from './load/learner-guests.ts';

// The kill loop in the middle of a rolling upgrade: two of its four nodes run the previous release. Runs in the short pass,
// and by `npm run faults -- --mixed`.

/** These voters keep their release in both halves. */
const [EARLIER, CURRENT] = [1, 3];
const HALVES: readonly { name: string; earlier: number[]; without: Fault[] }[] = [
  { name: 'two voters', earlier: [EARLIER, 2], without: [] },
  // Replacing the only earlier voter would let the feature level rise, and the voter could not return.
  { name: 'a voter and the learner', earlier: [EARLIER, LEARNER], without: ['loseDisk', 'setBackDisk'] },
];

const seed = Number(process.env.FAULTS_SEED ?? SEED);
const rounds = isShortPass ? 2 : FAULT_ROUNDS;
const halves = isShortPass ? HALVES.slice(0, 1) : HALVES;
const BUILD_LIMIT_MS = 15 * 60_000;

async function lead(cluster: Cluster, id: number): Promise<void> {
  await waitUntil(async () => {
    await cluster.post(id, '/transfer-leader', id);
    return (await cluster.leader()) === id;
  }, `node ${id} to lead`);
}

/** Cuts a follower off until it needs a snapshot. Returns false if another leader may have sent it. Needs writes. */
async function sendSnapshot(
  { cluster, network }: { cluster: Cluster; network: PeerNetwork },
  { from, to }: { from: number; to: number },
): Promise<boolean> {
  const metrics = async (id: number) => (await cluster.metrics(id)).Ok;
  const installed = () => cluster.process(to).log.split('"installed a snapshot"').length;
  const before = { leader: await metrics(from), installed: installed() };
  network.part(
    [to],
    cluster.ids.filter((id) => id !== to),
  );
  await waitUntil(async () => {
    await cluster.post(from, '/snapshot', null);
    return ((await metrics(from)).purged?.index ?? 0) > ((await metrics(to)).last_log_index ?? 0);
  }, `node ${from} to compact entries that node ${to} lacks`);
  // The entries that the proxy has held back would make the snapshot unnecessary.
  for (const id of cluster.ids) if (id !== to) network.reset(id, to);
  network.heal();
  const { index = 0 } = (await metrics(from)).last_applied ?? {};
  await waitUntil(
    async () => ((await metrics(to)).last_applied?.index ?? 0) >= index,
    `node ${to} to catch up`,
  );
  const { state, current_term: term } = before.leader;
  return installed() > before.installed && state === 'Leader' && (await metrics(to)).current_term === term;
}

for (const { name, earlier, without } of halves) {
  describe(
    `with ${name} of ${PREVIOUS_RELEASE.version}`,
    skipFor(rounds > 0 ? whyNoPreviousRelease() : LONG_RUN),
    () => {
      beforeAll(() => void buildPreviousRelease(), BUILD_LIMIT_MS);
      const started = useFaultyCluster(
        () => new Map(earlier.map((id) => [id, buildPreviousRelease().metad])),
      );

      test(`${rounds} rounds of faults under load, seed ${seed}`, {
        timeout: rounds * ROUND_LIMIT_MS,
      }, async () => {
        const options = started();
        const { cluster, kinds } = options;
        const loop = new KillLoop({
          ...options,
          rounds,
          seed,
          kinds: kinds.filter((kind) => !without.includes(kind)),
          // The releases lead in turn. In two of four rounds, the leader first sends a snapshot to the other release.
          beforeFault: async (round) => {
            const [from, to] = round % 2 === 1 ? [EARLIER, CURRENT] : [CURRENT, EARLIER];
            do await lead(cluster, from);
            while ((round - 1) % 4 < 2 && !(await sendSnapshot(options, { from, to })));
          },
        });
        const tally = await loop.run().finally(() => console.info(`seed ${seed}, ${loop.tally}`));
        expect(tally.rounds).toBe(rounds);
        expect(tally.errors).toEqual([]);
        const { Ok: previous } = await cluster.metrics(EARLIER);
        expect(previous).toMatchObject({ release: PREVIOUS_RELEASE.version });
        expect((await cluster.metrics(CURRENT)).Ok.feature_level).toBe(previous.max_feature_level);
        for (const id of earlier) {
          const nodes = id === LEARNER ? options.guests.cluster : cluster;
          await nodes.stop(id);
          nodes.install(id, METAD);
          await nodes.start(id);
        }
        await untilHighestLevel(cluster);
        await expectNoFalseAlarm(cluster);
      });
    },
  );
}
