import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { spawnMetad } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();

beforeAll(() => cluster.form(3));

async function membership(through = 1): Promise<unknown> {
  return (await cluster.metrics(through)).Ok.membership_config.membership;
}

/** Asks node 1 to add a node that it must refuse. Returns the reason. */
async function refusal(id: number, addr: string, status = 409): Promise<string> {
  const before = await membership();
  const reply = await cluster.post(1, '/add-learner', [id, addr]);
  expect(reply.status, reply.text).toBe(status);
  expect(json(reply)).toEqual({ Err: { APIError: expect.anything() } });
  expect(await membership(), 'the membership is unchanged').toEqual(before);
  return reply.text;
}

describe('--initial_cluster', () => {
  test('forms the same cluster on every node', async () => {
    const nodes = Object.fromEntries(cluster.ids.map((id) => [id, { addr: cluster.node(id).addr }]));
    await cluster.converged();
    for (const id of cluster.ids) expect(await membership(id)).toEqual({ configs: [[1, 2, 3]], nodes });
  });

  test('has no effect on an existing cluster: a node restarts with or without it', async () => {
    const before = await membership();
    await cluster.stop(2);
    await cluster.start(2);
    await cluster.stop(3);
    const initial = cluster.ids.map((id) => `${id}=${cluster.node(id).addr}`).join(',');
    await cluster.start(3, '--initial_cluster', initial);
    await cluster.converged();
    expect(await membership(3)).toEqual(before);
  });
});

describe('--join', () => {
  test('a node that asks a follower is added as a learner and serves', async () => {
    const leader = await cluster.leader();
    const follower = cluster.ids.find((id) => id !== leader) ?? 0;
    await cluster.write(leader, 'before', 'joining');
    await cluster.add(4, '--join', cluster.node(follower).addr);
    await cluster.start(4);
    expect(await cluster.read(4, 'before')).toBe('joining');
    expect((await cluster.metrics(4)).Ok.state).toBe('Learner');
    expect(await membership()).toMatchObject({
      configs: [[1, 2, 3]],
      nodes: { 4: { addr: cluster.node(4).addr } },
    });
  });

  test('its data directory is refused under another node id', async () => {
    await cluster.stop(4);
    const args = cluster.args(4).map((word, index, words) => (words[index - 1] === '--id' ? '7' : word));
    const process = spawnMetad(args);
    const { code } = await process.exited;
    expect(code, process.log).toBe(1);
    expect(process.log).toMatch(/\b4\b/);
    expect(process.log).toContain(cluster.node(4).dataDir);
  });

  test('it restarts with the same flags', async () => {
    await cluster.start(4);
    expect(await cluster.read(4, 'before')).toBe('joining');
  });
});

describe('a voter that comes back with an empty disk', () => {
  test('is refused with instructions, and they work', async () => {
    const words = cluster.ids.filter((id) => id <= 3).map((id) => `${id}=${cluster.node(id).addr}`);
    await cluster.stop(3);
    rmSync(cluster.node(3).dataDir, { recursive: true });
    // The empty disk has forgotten the node's votes and acknowledgements.
    const returned = cluster.launch(3, '--initial_cluster', words.join(','));
    await cluster.listening(3);
    const logs = (): string => [1, 2, 3].map((id) => cluster.process(id).log).join('');
    await waitUntil(
      () => /node 3 .*different data directory.*remove/.test(logs()),
      'a message that says what to do',
    );
    expect((await cluster.manage(3, 'GET', '/ready')).status).toBe(503);
    await returned.end('SIGKILL');

    await cluster.write(1, 'while', 'two are left');
    expect(await cluster.changeMembership(1, [1, 2])).toMatchObject({
      Ok: { membership: { configs: [[1, 2]] } },
    });
    rmSync(cluster.node(3).dataDir, { recursive: true });
    cluster.launch(3, '--standby');
    await cluster.listening(3);
    expect(await refusal(9, cluster.node(3).addr), 'under another id').toMatch(/\b3\b/);
    expect(await cluster.addLearner(1, 3)).toHaveProperty('Ok');
    expect(await cluster.changeMembership(2, [1, 2, 3])).toMatchObject({
      Ok: { membership: { configs: [[1, 2, 3]] } },
    });
    await cluster.ready(3);
    expect(await cluster.read(3, 'while')).toBe('two are left');
  });
});

describe('adding is refused', () => {
  test('a node that belongs to another cluster', async () => {
    await cluster.add(5);
    await cluster.start(5);
    await cluster.write(5, 'own', 'data');
    expect(await refusal(5, cluster.node(5).addr)).toMatch(
      /another cluster|other cluster|different cluster/i,
    );
    expect(await cluster.read(5, 'own')).toBe('data');
    await cluster.stop(5);
  });

  test('a node at the address of another member', async () => {
    expect(await refusal(9, cluster.node(2).addr)).toMatch(/address|127\.0\.0\.1/);
  });

  test('an address where nothing listens', async () => {
    const [port = 0] = await cluster.ports(1);
    expect(await refusal(9, `127.0.0.1:${port}`, 503)).toContain(`127.0.0.1:${port}`);
  });
});

describe('a cluster with a token', () => {
  const withToken = useCluster();

  function tokenFile(token: string): string {
    const file = join(withToken.scratch('token'), 'token');
    writeFileSync(file, `${token}\n`);
    return file;
  }

  const file = tokenFile('a-token-of-the-cluster');

  beforeAll(() => withToken.form(1, '--cluster_token_file', file));

  test('a node with the token becomes a learner, and no log contains the token', async () => {
    await withToken.add(
      2,
      '--join',
      withToken.node(1).addr,
      '--cluster_token_file',
      file,
      '--log_level',
      'debug',
    );
    await withToken.start(2);
    await waitUntil(
      () => withToken.process(2).log.includes('added as a learner'),
      'the log line about the new learner',
    );
    for (const id of [1, 2]) expect(withToken.process(id).log).not.toContain('a-token-of-the-cluster');
  });

  test('a node with another token is refused with the reason', async () => {
    const other = tokenFile('another-token');
    await withToken.add(3, '--join', withToken.node(1).addr, '--cluster_token_file', other);
    const process = withToken.launch(3);
    await waitUntil(
      () => /not been added to the cluster yet.*|cluster token is missing or wrong/.test(process.log),
      'the reason in the log',
    );
    await expect.poll(() => process.log).toContain('start both nodes with the same cluster_token');
    expect((await withToken.manage(3, 'GET', '/ready')).status).toBe(503);
  });
});
