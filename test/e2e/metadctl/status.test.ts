import { beforeAll, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctl, type Ran } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess, spawnMetad } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// metadctl status and the manage port show what the asked node knows about each member. Another node at the address of a
// member is none. Both also change the cluster.

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(3);
  await waitUntil(async () => (await status()).code === 0, 'a status without a problem');
  await waitUntil(async () => (await links())?.every((line) => line.endsWith(' 1')), 'links to both peers');
  await cluster.stop(3);
  await waitUntil(async () => /stops if another/.test((await status()).output), 'the leader to miss node 3');
});

function status(): Promise<Ran> {
  return metadctl('status', ...cluster.endpoints(1));
}

async function links(): Promise<string[] | null> {
  return (await cluster.manage(1, 'GET', '/metrics')).text.match(/^metad_peer_link\{.*$/gm);
}

/** The flags of node 3, with an empty data directory and other changes. */
function words(changes: Readonly<Record<string, string>>): string[] {
  const all: Readonly<Record<string, string>> = { '--data_dir': cluster.scratch('foreign'), ...changes };
  return cluster.args(3).map((word, index, args) => all[args[index - 1] ?? ''] ?? word);
}

test('each peer has a gauge that says whether it is connected', async () => {
  await waitUntil(async () => (await links())?.includes('metad_peer_link{peer="3"} 0'), 'a lost link');
  expect(await links()).toEqual(['metad_peer_link{peer="2"} 1', 'metad_peer_link{peer="3"} 0']);
});

test.for([
  ['a node of another cluster', [], {}],
  ['another node', ['--standby'], { '--id': '9' }],
  ['another disk', ['--standby'], {}],
] as const)('%s at the address of a member', async ([, flags, changes]) => {
  const foreign = spawnMetad([...words(changes), ...flags]);
  try {
    await waitUntil(() => foreign.log.includes('metad is up'), 'the node to listen');
    const { code, output } = await status();
    expect(code, output).toBe(0);
    expect(output).toMatch(/^3 .* voter( +-){10} +node 1 is not connected to it$/m);
    expect(output).toMatch(/^the cluster stops if another voter fails$/m);
    expect(output.match(/^\d .* leader /gm), 'the rest is shown').toHaveLength(1);
  } finally {
    await foreign.end('SIGKILL');
  }
});

test('check health names a remedy for each failed test', async () => {
  const { code, output } = await metadctl('check', 'health', ...cluster.endpoints(1));
  expect(code).toBe(1);
  expect(output).toMatch(/^ok +leader$/m);
  expect(output).toMatch(
    /^FAILED +connections: node 1 can't reach node 3\n +To repair it, start .*member replace/m,
  );
  expect(output).toMatch(/^metadctl: 2 of 13 tests failed$/m);
});

test('status --wait waits for a member, and advises no repair during a restart', async () => {
  const waiting = new ScriptProcess(METADCTL, ['status', '--wait', ...cluster.endpoints(1)], {});
  await waitUntil(() => waiting.log.includes('waiting for node 3'), 'the reason');
  await cluster.start(3);
  const [{ code }, output] = [await waiting.exited, waiting.log];
  expect(output).not.toContain('repair');
  expect(output).toContain('the cluster can lose 1 more voter');
  expect([code, output.match(/^\d .* (leader|follower) /gm)?.length]).toEqual([0, 3]);
});

test('transfer-leader hands over to a voter', async () => {
  const next = (await cluster.leader()) === 1 ? 2 : 1;
  expect(await metadctl('transfer-leader', String(next), ...cluster.endpoints(3))).toEqual({
    code: 0,
    output: `node ${next} leads\n`,
  });
  expect(await cluster.leader()).toBe(next);
  expect((await metadctl('transfer-leader', ...cluster.endpoints(3))).output).not.toBe(
    `node ${next} leads\n`,
  );
  expect(await metadctl('transfer-leader', '9', ...cluster.endpoints(3))).toMatchObject({
    code: 1,
    output: expect.stringMatching(/node 9 can't become leader: it is not a voter/),
  });
  expect(await metadctl('check', 'health', ...cluster.endpoints(1))).toMatchObject({ code: 0 });
});

test('each manage port shows what its own node knows', async () => {
  const leader = await cluster.leader();
  for (const id of cluster.ids) {
    const status = json(await cluster.manage(id, 'GET', '/v1/cluster/status'));
    const { membership_config } = (await cluster.metrics(id)).Ok;
    expect(status).toMatchObject({ Ok: { id, current_leader: leader, membership_config } });
  }
});

test.for([1, 2, 3])('node %s shows the status of all members', async (id) => {
  const { asked, others } = await cluster.client([id]).cluster.members();
  expect(asked.id).toBe(id);
  expect([asked, ...others].map((member) => member.id).sort()).toEqual(cluster.ids);
});

test('a change through the manage port of any node reaches the leader', async () => {
  const leader = await cluster.leader();
  const next = cluster.ids.find((id) => id !== leader) ?? 0;
  await cluster.client([next]).cluster.transferLeader(next);
  expect(await cluster.leader()).toBe(next);
  const node = await cluster.add(4);
  cluster.launch(4, '--standby');
  await cluster.listening(4);
  const { cluster: managed } = cluster.client([leader]);
  await managed.addLearner(4, node.addr);
  expect((await managed.status()).membership_config.membership.nodes[4]?.addr).toBe(node.addr);
  await managed.setVoters([1, 2, 3, 4]);
  await expect(managed.removeLearner(4)).rejects.toMatchObject({ status: 409 });
  await managed.setVoters([1, 2, 3]);
  const { membership } = (await managed.status()).membership_config;
  expect(membership.configs).toEqual([[1, 2, 3]]);
});

test('gateway list answers soon without a quorum', async () => {
  await cluster.kill9(...cluster.runningIds.filter((id) => id !== 1));
  const startedAt = performance.now();
  expect(await metadctl('gateway', 'list', ...cluster.endpoints(1))).toEqual({
    code: 0,
    output: expect.stringContaining('no quorum has confirmed this list'),
  });
  expect(performance.now() - startedAt).toBeLessThan(10_000);
});
