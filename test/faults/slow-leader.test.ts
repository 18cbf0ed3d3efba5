import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { findLoss, WriteStream } from '../harness/write-stream.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { SLOW_CAUSES, whyNoSlowDisks } from './causes/slow-nodes.ts';
import { PATIENT } from './load/strict-load.ts';
import { metricOf, slowCause, startVoters } from './slow/voters.ts';

const TRANSFERS = 'metad_slow_leader_transfers_total';
/** With this timeout, a stall of the machine does not start an election. */
const NO_ELECTIONS = ['--election_timeout', '5s'];
/** Longer than a leader waits with a transfer once it considers itself slow. */
const OBSERVATION_MS = 6000;

function startWrites(cluster: Cluster): WriteStream {
  const stream = new WriteStream(cluster, 'load', 2);
  onTestFinished(() => stream.stop());
  return stream;
}

describe('a slow leader', skipFor(whyNoSlowDisks()), () => {
  for (const cause of SLOW_CAUSES)
    test(
      `transfers the leadership, and logs that its ${cause} is the cause`,
      cause === 'disk' ? {} : LONG_ONLY,
      async () => {
        const { cluster, slow, leader, followers } = await startVoters(...PATIENT, ...NO_ELECTIONS);
        const stream = startWrites(cluster);
        slow.slowDown(leader, cause);
        const successor = await cluster.leader(followers);
        const message = `transferring the leadership to node ${successor} because this node is slow`;
        const line = await waitUntil(
          () =>
            cluster
              .process(leader)
              .log.split('\n')
              .find((one) => one.includes(message)),
          'the reason in the log',
        );
        expect(JSON.parse(line)).toMatchObject({ level: 'warn', cause });
        expect(await metricOf(cluster, leader, TRANSFERS)).toBe(1);
        slow.heal();
        await stream.stop();
        expect(stream.acknowledged).toEqual(stream.writes);
        expect(findLoss(stream.writes, await cluster.readAll(leader))).toEqual([]);
      },
    );

  test('only reports its slowness with --avoid_slow_leader=false', async () => {
    const { cluster, slow, leader } = await startVoters('--avoid_slow_leader=false', ...NO_ELECTIONS);
    startWrites(cluster);
    slow.slowDown(leader, 'disk');
    await waitUntil(async () => (await slowCause(cluster, leader)) === 'disk', 'a slow disk in the metrics');
    await sleep(OBSERVATION_MS);
    expect(await metricOf(cluster, leader, TRANSFERS)).toBe(0);
    expect(await cluster.leader()).toBe(leader);
  });
});

describe('a follower with a slow disk', skipFor(whyNoSlowDisks()), () => {
  for (const position of [0, 1] as const)
    test(
      `forms a quorum after the leader's crash, with the ${position === 0 ? 'lower' : 'higher'} ID`,
      position === 0 ? {} : LONG_ONLY,
      async () => {
        const { cluster, slow, leader, followers } = await startVoters(...PATIENT);
        // Longer than the longest election timeout.
        slow.slowDown(followers[position], 'disk', 3000);
        await cluster.kill9(leader);
        const successor = await cluster.leader();
        await waitUntil(() => cluster.write(successor, 'key', 'committed').then(() => true), 'a commit');
        slow.heal();
        for (const id of followers) expect(await cluster.read(id, 'key')).toBe('committed');
      },
    );

  for (const end of ['stop', 'kill9'] as const)
    test(`does not succeed the leader after ${end}`, LONG_ONLY, async () => {
      const {
        cluster,
        slow,
        leader,
        followers: [lower, higher],
      } = await startVoters();
      const stream = startWrites(cluster);
      slow.slowDown(lower, 'disk');
      await waitUntil(() => slowCause(cluster, lower), 'a slow node in the metrics');
      // With equal logs, the lower ID would otherwise win.
      await stream.stop();
      await cluster.write(lower, 'key', 'last');
      await cluster.converged();
      await cluster[end](leader);
      expect(await cluster.leader()).toBe(higher);
    });
});
