import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { buildPreviousRelease, whyNoPreviousRelease } from '../../harness/previous-release.ts';
import { METAD } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';
import { skipFor } from '../../runner/skips.ts';

// What a node serves in an outage, depending on whether it has caught up since it was last added. Pausing the only voter
// cuts off learners of all kinds. They have serve-stale, because they would otherwise refuse the guest in any case.

const GUEST = '10.0.0.5';
const LAST_STATE_MS = 200;
const FLAGS = ['--last_state_after', `${LAST_STATE_MS}ms`];
const [ADDED, JOINED, INVITED] = [2, 3, 4];
const LEARNERS = [ADDED, JOINED, INVITED];

/** Null if the node refuses. */
async function served(cluster: Cluster, id: number): Promise<unknown> {
  const reply = await cluster.metadata(id, '/self/node/secret', GUEST).catch(() => null);
  return reply === null || reply.status === 503 ? null : json(reply);
}

const rounds = fc.record({
  /** The voter is paused as soon as this learner receives data. */
  watched: fc.constantFrom(...LEARNERS),
  crashed: fc.subarray(LEARNERS, { minLength: 1, maxLength: 2 }),
  restartedWhileRemoved: fc.subarray([ADDED, JOINED]),
});

describe.for([
  // With much more data, a snapshot would be cheaper than the log.
  { by: 'log replay', seed: 1, flags: [], writes: 40, bytes: 45_000 },
  {
    by: 'a snapshot',
    seed: 2,
    flags: ['--snapshot_log_entries', '20', '--snapshot_keep_entries', '1', '--snapshot_rate_limit', '1MiB'],
    writes: 60,
    bytes: 10_000,
  },
])('learners that catch up by $by', ({ seed, flags, writes, bytes }) => {
  const cluster = useCluster();
  /** An invited learner has no status route. */
  async function gauge(id: number, name: string): Promise<number> {
    const { text } = await cluster.manage(id, 'GET', '/metrics');
    const value = new RegExp(`^metad_${name}(?:\\{.*\\})? (.*)$`, 'm').exec(text)?.[1];
    if (value === undefined) throw new Error(`node ${id} has no gauge ${name}`);
    return Number(value);
  }

  async function addAll(isFirst: boolean): Promise<void> {
    const { invitation } = await cluster.client([1]).cluster.invite();
    if (!isFirst) await cluster.kill9(INVITED);
    await cluster.addInvited(INVITED, invitation, ...FLAGS);
    if (isFirst) {
      await cluster.add(ADDED, '--standby', ...FLAGS);
      await cluster.add(JOINED, '--join', cluster.node(1).addr, ...FLAGS);
    }
    cluster.serveStale(...LEARNERS);
    for (const id of isFirst ? LEARNERS : [INVITED]) cluster.launch(id);
    for (const id of isFirst ? [ADDED] : [ADDED, JOINED]) {
      await cluster.listening(id);
      await cluster.client([1]).cluster.addLearner(id, cluster.node(id).addr);
    }
  }

  async function removeAll(restarted: readonly number[]): Promise<void> {
    for (const id of [ADDED, JOINED, cluster.idOf(INVITED)])
      await cluster.client([1]).cluster.removeLearner(id);
    for (const id of LEARNERS)
      await waitUntil(async () => (await gauge(id, 'removed')) === 1, `the removal of ${id}`);
    await cluster.kill9(...restarted);
    for (const id of restarted) cluster.launch(id);
  }

  test('never serve a secret that was replaced before their latest addition', {
    timeout: 900_000,
  }, async () => {
    await cluster.form(1, ...flags);
    const manage = cluster.client([1]);
    await manage.hosts.put('web', { addresses: [GUEST], data: { secret: 'first' } });
    for (const [round, plan] of (await fc.sample(rounds, { seed, numRuns: isLong ? 8 : 2 })).entries()) {
      if (round > 0) await removeAll(plan.restartedWhileRemoved);
      const before = round > 0 ? await waitUntil(() => gauge(plan.watched, 'version'), 'a version') : 0;
      for (let at = 0; at < writes; at += 1)
        await cluster.write(1, `filler/${at}`, randomBytes(bytes).toString('base64'));
      const secret = `secret ${round}`;
      await manage.data.merge('/nodes/web/secret', secret);

      const adding = addAll(round === 0);
      const isReceiving = async () =>
        (await manage.cluster.status()).snapshots_to?.length ||
        (await gauge(plan.watched, 'version')) !== before;
      while (!(await isReceiving().catch(() => false)))
        await Promise.race([adding.then(() => sleep(5)), sleep(5)]);
      cluster.pause(1);
      const expectNothingOld = async () => {
        for (const id of LEARNERS)
          await waitUntil(async () => (await gauge(id, 'raft_has_leader')) === 0, `no leader at ${id}`);
        // Only a wait can show that a node does not fall back to its last state.
        await sleep(3 * LAST_STATE_MS);
        for (const id of LEARNERS)
          expect([null, secret], `round ${round}, node ${id}`).toContain(await served(cluster, id));
      };
      await expectNothingOld();
      await cluster.kill9(...plan.crashed);
      // The data directory of a node that began to join with release 0.9.0 has no mark.
      for (const id of round === 0 ? plan.crashed : [])
        rmSync(join(cluster.node(id).dataDir, 'joining.txt'), { force: true });
      for (const id of plan.crashed) cluster.launch(id);
      await expectNothingOld();

      cluster.resume(1);
      await adding;
      for (const id of LEARNERS) await cluster.ready(id);
      for (const id of LEARNERS) expect(await served(cluster, id)).toBe(secret);
    }
  });

  test('serve their last state after a crash without a quorum, once they have caught up', async () => {
    const secret = await served(cluster, 1);
    await cluster.kill9(1, ...LEARNERS);
    for (const id of LEARNERS) cluster.launch(id);
    for (const id of LEARNERS)
      expect(await waitUntil(() => served(cluster, id), `data at ${id}`)).toBe(secret);
  });
});

describe('a directory of the previous release', () => {
  const cluster = useCluster();
  test('lets guests boot without a quorum directly after the upgrade, if serve-stale was set before', {
    ...skipFor(whyNoPreviousRelease()),
    timeout: 900_000,
  }, async () => {
    for (const id of [1, 2]) cluster.install(id, buildPreviousRelease().metad);
    await cluster.form(2);
    cluster.serveStale(2);
    await cluster.client().hosts.put('web', { addresses: [GUEST], cloudInit: { 'user-data': '#!boot' } });
    await cluster.converged();
    await cluster.kill9(1, 2);
    cluster.install(2, METAD);
    cluster.launch(2, ...FLAGS);
    const boot = () => cluster.metadata(2, '/openstack/latest/user_data', GUEST);
    await waitUntil(async () => (await boot()).status === 200, 'the last state');
    expect(await boot()).toMatchObject({ text: '#!boot', headers: { 'x-metad-stale': 'true' } });
  });
});
