import { rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { Finding } from '../../integrations/operator-shared/src/health.ts';
import { type Cluster, useCluster } from '../harness/cluster.ts';
import { metadctl } from '../harness/metadctl.ts';
import { METAD, METADCTL, ScriptProcess } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { skipFor } from '../runner/skips.ts';
import { compilePreload } from './causes/preload.ts';

// What check health says of real nodes. integrations/operator-shared/test/health.test.ts has the table of all cases.

/** A node is stale after five election timeouts. */
const QUICK = ['--election_timeout', '600ms'];

const preload = compilePreload('failing-disk');
const WITH_PRELOAD = skipFor('missing' in preload ? preload.missing : null);

async function ok(...args: readonly string[]): Promise<string> {
  const { code, output } = await metadctl(...args);
  expect(code, output).toBe(0);
  return output;
}

/** The fault and the remedy of each failed test, as this node sees them. */
async function failures(cluster: Cluster, id: number): Promise<Record<string, string>> {
  const { output } = await metadctl('check', 'health', '-o', 'json', ...cluster.endpoints(id));
  const findings: Finding[] = JSON.parse(output.slice(0, output.lastIndexOf(']') + 1));
  const failed = findings.filter(({ passed }) => !passed);
  return Object.fromEntries(failed.map(({ test, fault, remedy }) => [test, `${fault} => ${remedy}`]));
}

/** Repeats the check with pauses, because each one makes work for all nodes. */
function expectFailures(cluster: Cluster, id: number) {
  return expect.poll(() => failures(cluster, id), { interval: 500, timeout: 60_000 });
}

function logs(cluster: Cluster, id: number, line: RegExp): Promise<unknown> {
  return waitUntil(() => line.test(cluster.process(id).log), `${line} in the log of node ${id}`);
}

describe('three voters and a learner', () => {
  const cluster = useCluster();
  const trigger = join(cluster.scratch('trigger'), 'fault');
  const hang = (id: number) =>
    writeFileSync(trigger, `hang ${constants.errno.EIO} ${cluster.node(id).dataDir}/log.db`);
  const recovered = () => expectFailures(cluster, 1).toEqual({});

  beforeAll(async () => {
    for (const id of [1, 2, 3, 4]) {
      await cluster.add(id, ...QUICK);
      if ('library' in preload)
        cluster.setEnvironment(id, { LD_PRELOAD: preload.library, FAULT_TRIGGER: trigger });
    }
    cluster.launch(4, '--standby');
    await cluster.form(3);
    await cluster.listening(4);
    await ok('member', 'add', '4', cluster.node(4).addr, '--learner', ...cluster.endpoints(1));
  });

  test('pass through each node, and the check makes no version', async () => {
    const version = await cluster.version(1);
    for (const id of cluster.ids) await expectFailures(cluster, id).toEqual({});
    expect(await cluster.version(1)).toBe(version);
  });

  test('a learner whose fsync hangs fails, and warns in its log', WITH_PRELOAD, async () => {
    hang(4);
    await cluster.write(1, 'key', 'value');
    for (const id of [1, 4])
      await expectFailures(cluster, id).toEqual({
        current: expect.stringMatching(/^node 4 is stale.* => .*disk of node 4/),
        disks: expect.stringMatching(/node 4: an fsync .* => .*disk of node 4/),
      });
    await logs(cluster, 4, /"warn".*this node is stale/);
    await logs(cluster, 4, /"warn".*an fsync/);
    rmSync(trigger);
    await recovered();
    await logs(cluster, 4, /this node is current again/);
  });

  test('a voter whose fsync hangs is named, even if nothing is written', WITH_PRELOAD, async () => {
    hang(3);
    await expectFailures(cluster, 1).toMatchObject({
      disks: expect.stringMatching(/node 3: an fsync/),
      failures: expect.stringMatching(/ => follow the advice for node 3/),
    });
    rmSync(trigger);
    await recovered();
  });

  test('a dead learner is named by status --wait and health, and is replaced at its address', async () => {
    const { addr, dataDir } = cluster.node(4);
    await cluster.kill9(4);
    await expectFailures(cluster, 1).toEqual({
      connections: expect.stringMatching(/can't reach node 4 => .*metadctl member remove 4/),
    });
    const waiting = new ScriptProcess(METADCTL, ['status', '--wait', ...cluster.endpoints(1)]);
    await waitUntil(() => /waiting for node 4.*member remove 4/s.test(waiting.log), 'the reason of the wait');

    rmSync(dataDir, { recursive: true });
    const changes: Record<string, string> = { '--id': '5' };
    const flags = cluster.args(4).map((word, at, all) => changes[all[at - 1] ?? ''] ?? word);
    const successor = new ScriptProcess(METAD, [...flags, '--standby']);
    try {
      await waitUntil(async () => (await cluster.manage(4, 'GET', '/health')).status === 200, 'node 5');
      const replace = `member replace 4 5 ${addr} --learner`;
      await expectFailures(cluster, 1).toEqual({ connections: expect.stringContaining(replace) });
      const refused = await metadctl('member', 'add', '5', addr, '--learner', ...cluster.endpoints(1));
      expect(refused).toEqual({ code: 1, output: expect.stringContaining(replace) });
      expect(await ok(...replace.split(' '), ...cluster.endpoints(1))).toContain(
        'node 5 has replaced node 4',
      );
      expect(await waiting.exited).toEqual({ code: 0, signal: null });
      await ok('member', 'remove', '5', ...cluster.endpoints(1));
    } finally {
      await successor.end('SIGKILL');
    }
  });

  test('without two of three voters the cluster has stopped', async () => {
    await cluster.kill9(2, 3);
    const found = await failures(cluster, 1);
    expect(found.writes).toMatch(/only 1 of 3 voters.* => start node 2, node 3/);
    expect(JSON.stringify(found)).not.toContain('if another voter fails');
    const status = await metadctl('status', ...cluster.endpoints(1));
    expect(status).toEqual({ code: 1, output: expect.not.stringContaining('if another voter fails') });
  });
});

describe('a voter and a learner', () => {
  const cluster = useCluster();

  beforeAll(async () => {
    await cluster.add(1, ...QUICK, '--max_state_size', '1MiB');
    await cluster.add(2, ...QUICK);
    cluster.launch(2, '--standby');
    await cluster.form(1);
    await cluster.listening(2);
    await ok('member', 'add', '2', cluster.node(2).addr, '--learner', ...cluster.endpoints(1));
  });

  test('a full state fails', async () => {
    const put = (at: number) => cluster.manage(1, 'PUT', `/v1/data/bulk/${at}`, 'x'.repeat(128 * 1024));
    for (let at = 0; (await put(at)).status === 200;) at += 1;
    await expectFailures(cluster, 2).toEqual({
      writes: expect.stringMatching(/state is full.*node 1.* => delete data/),
    });
    await cluster.manage(1, 'DELETE', '/v1/data/bulk');
    await expectFailures(cluster, 2).toEqual({});
  });

  test('a learner that a restore has left behind stops serving, and all name the remedy', async () => {
    const [voter, learner] = [cluster.node(1), cluster.node(2)];
    const backup = join(cluster.scratch('backup'), 'metad.backup');
    await ok('backup', backup, ...cluster.endpoints(1));
    await cluster.stop(1);
    rmSync(voter.dataDir, { recursive: true });
    const flags = ['--data_dir', voter.dataDir, '--id', '1', '--advertise_cluster', voter.addr];
    await ok('restore', backup, '--trust_backup', ...flags);
    await cluster.start(1);

    const remedy =
      /--standby \(instead of initial_cluster\) and a new, empty data directory.*metadctl member add 2 /;
    await expectFailures(cluster, 1).toEqual({ strays: expect.stringMatching(remedy) });
    await expectFailures(cluster, 2).toMatchObject({ leader: expect.stringMatching(remedy) });
    await logs(cluster, 2, remedy);
    await logs(
      cluster,
      2,
      /"warn".*this node is stale: most voters in this node's membership list belong to another cluster/,
    );
    expect(cluster.process(2).log).not.toContain('member remove 1');
    expect((await cluster.manage(2, 'GET', '/ready')).text).toMatch(remedy);
    await expect(cluster.metadata(2, '/', '10.0.0.1')).rejects.toMatchObject({
      code: expect.stringMatching(/^ECONN(REFUSED|RESET)$/),
    });

    // It remembers that, even if it cannot reach the new cluster after a restart.
    await cluster.stop(2);
    cluster.pause(1);
    cluster.launch(2);
    await logs(cluster, 2, /most voters in this node's membership list belong to another cluster/);
    cluster.resume(1);

    await cluster.stop(2);
    rmSync(learner.dataDir, { recursive: true });
    cluster.launch(2, '--standby');
    await cluster.listening(2);
    await ok('member', 'add', '2', learner.addr, '--learner', ...cluster.endpoints(1));
    await expectFailures(cluster, 1).toEqual({});
  });
});

describe('with credentials and no cluster token', () => {
  const cluster = useCluster();

  test('member commands work through a follower, and health names the remedy', async () => {
    const file = join(cluster.scratch('token'), 'token');
    writeFileSync(file, 'a-long-enough-manage-token', { mode: 0o600 });
    await cluster.form(2, '--manage_token_file', file);
    const leader = await cluster.leader();
    const through = (id: number) => ['--token_file', file, ...cluster.endpoints(id)];
    const follower = through(3 - leader);
    await ok('token', 'create', 'reader', '--scope', 'read', ...follower);
    const { addr } = await cluster.add(3);
    cluster.launch(3, '--standby');
    await cluster.listening(3);
    expect(await ok('member', 'add', '3', addr, ...follower)).toContain('node 3 votes');
    expect(await ok('member', 'remove', '3', ...follower)).toContain('removed node 3');
    // The cluster port closes up to a second after the first credential.
    await expect
      .poll(async () => (await metadctl('check', 'health', ...follower)).output)
      .toMatch(/^FAILED +leader: .*no cluster token\n +To repair it, set cluster_token_file/m);
  });
});
