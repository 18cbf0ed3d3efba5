import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isShortPass } from '../runner/effort.ts';
import { LONG_ONLY, LONG_RUN, skipFor } from '../runner/skips.ts';
import { startInvited, startLearner } from './learner.ts';
import { largeBody, writeLarge } from './slow/large-write.ts';
import { metricOf, startVoters } from './slow/voters.ts';

const [LEARNER, INVITED] = [4, 11];
const BITS_PER_SECOND = 2_000_000;
/** Takes 6 s on each link, which is longer than any election timeout, and than the timeout of a write. */
const BODY = largeBody(1.5 * 1024 ** 2);
const POLL_MS = 200;

async function startNodes(...flags: string[]) {
  const voters = await startVoters(...flags);
  const { cluster, network } = voters;
  await Promise.all([
    startLearner(cluster, LEARNER, { network }),
    startInvited(cluster, INVITED, { flags: [], network }),
  ]);
  return voters;
}

/** Expects every node to keep its leader and its term until all nodes have the version that `write` returns. */
async function expectStableLeader(cluster: Cluster, write: () => Promise<number>): Promise<void> {
  const viewOf = async (id: number) => {
    const { text } = await cluster.manage(id, 'GET', '/metrics');
    return { id, metrics: text.match(/^metad_raft_(term|has_leader|leader_changes_total) .*/gm) };
  };
  const views = () => Promise.all(cluster.runningIds.map(viewOf));
  const before = await views();
  for (const { metrics } of before) expect(metrics).toContain('metad_raft_has_leader 1');
  let isOver = false;
  const replicate = async (): Promise<void> => {
    const version = await write();
    for (const id of cluster.runningIds)
      await waitUntil(async () => (await cluster.version(id)) >= version, `node ${id} to catch up`);
  };
  const watch = async (): Promise<void> => {
    while (!isOver) {
      await sleep(POLL_MS);
      expect(await views()).toEqual(before);
    }
  };
  await Promise.all([
    watch(),
    replicate().finally(() => {
      isOver = true;
    }),
  ]);
}

describe('voters and learners with narrow links keep their leader', LONG_ONLY, () => {
  for (const role of ['leader', 'follower'])
    test(
      `during a large write at a ${role}, which is applied once`,
      skipFor(isShortPass && role === 'follower' ? LONG_RUN : null),
      async () => {
        const { cluster, network, leader, followers } = await startNodes();
        const id = role === 'leader' ? leader : followers[0];
        await cluster.write(id, 'small', 'before');
        const before = await cluster.version(id);
        for (const one of cluster.ids) network.narrow(one, BITS_PER_SECOND);
        await expectStableLeader(
          cluster,
          async () => (await writeLarge(cluster.node(id).ports.manage, BODY)).version,
        );
        network.heal();
        await cluster.write(id, 'small', 'after');
        expect(await cluster.version(id)).toBe(before + 2);
      },
    );

  test(
    'during snapshots, also if the quorum needs the receiver',
    skipFor(isShortPass ? LONG_RUN : null),
    async () => {
      const {
        cluster,
        network,
        leader,
        followers: [behind, other],
      } = await startNodes('--snapshot_keep_entries', '0');
      const receivers = [behind, LEARNER, INVITED];
      await cluster.kill9(...receivers);
      const { version } = await writeLarge(cluster.node(leader).ports.manage, BODY);
      const index = await cluster.converged();
      await waitUntil(async () => {
        await cluster.write(leader, 'small', 'after');
        await cluster.post(leader, '/snapshot', null);
        return ((await cluster.metrics(leader)).Ok.purged?.index ?? 0) >= index;
      }, 'a compacted log');
      for (const id of receivers) {
        network.narrow(id, BITS_PER_SECOND);
        cluster.launch(id);
      }
      for (const id of receivers)
        await waitUntil(
          async () => (await metricOf(cluster, id, 'metad_raft_has_leader')) === 1,
          `a leader at node ${id}`,
        );
      await cluster.kill9(other);
      await expectStableLeader(cluster, async () => version);
      for (const id of receivers)
        await waitUntil(
          () => cluster.process(id).log.includes('installed a snapshot'),
          `a snapshot at node ${id}`,
        );
    },
  );
});
