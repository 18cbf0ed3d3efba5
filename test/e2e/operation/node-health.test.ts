import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const cluster = useCluster();

/** Blocks the HTTP thread while the file `BLOCK_FILE` exists, and starts the count of dropped log lines at 7. */
const BLOCKER = `
  const dropped = new BigInt64Array(new SharedArrayBuffer(8)).fill(7n);
  require('node:worker_threads').setEnvironmentData('metad.dropped', dropped.buffer);
  setInterval(() => {
    while (/http-worker/.test(process.argv[1]) && require('node:fs').existsSync(process.env.BLOCK_FILE))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  }, 50).unref();
`;

/** The output of `check health` once no test fails. A node on a busy machine may be stale for a moment. */
function checkWhenHealthy(...flags: readonly string[]): Promise<string> {
  return waitUntil(() => metadctlOk('check', 'health', ...flags), 'a healthy node');
}

test('a stuck HTTP thread fails /health of the cluster port, and check health', async () => {
  const folder = cluster.scratch('blocker');
  const [script, block] = [join(folder, 'blocker.cjs'), join(folder, 'block')];
  writeFileSync(script, BLOCKER);
  cluster.setEnvironment(1, { NODE_OPTIONS: `--require ${script}`, BLOCK_FILE: block });
  await cluster.form(2);
  const health = async () => (await send({ port: cluster.node(1).ports.cluster, path: '/health' })).status;
  writeFileSync(block, '');
  await waitUntil(async () => (await health()) === 503, 'a failing /health');
  const stuckFirst = [1, 2].map((id) => cluster.endpoints(id)[1]).join(',');
  const { output } = await metadctl('check', 'health', '--endpoints', stuckFirst);
  expect(output).toMatch(/^FAILED +threads: a thread of node 1 is stuck/m);
  expect(output).toMatch(/^WARNING +log: node 1: 7 log lines were dropped/m);
  expect(await metadctlOk('status', ...cluster.endpoints(2))).toMatch(
    /^1 .* http thread stuck, 7 log lines dropped$/m,
  );
  rmSync(block);
  await waitUntil(async () => (await health()) === 200, 'a recovery');
  await cluster.kill9(1, 2);
});

test('check health warns of a port without a token until a credential closes it', async () => {
  const tokenFile = join(cluster.scratch('token'), 'token');
  writeFileSync(tokenFile, 'a-long-enough-manage-token', { mode: 0o600 });
  await cluster.add(3, '--manage_token_file', tokenFile);
  await cluster.start(3);
  const flags = ['--token_file', tokenFile, ...cluster.endpoints(3)];
  const check = () => checkWhenHealthy(...flags);
  expect(await check()).toMatch(/^WARNING +security: node 3: the cluster port .* has no token/m);
  expect((await cluster.post(3, '/write', { Put: { key: 'a', value: 'b' } })).status).toBe(401);
  await metadctlOk('token', 'create', 'reader', '--scope', 'read', ...flags);
  expect(await check()).not.toContain('WARNING');
  await cluster.kill9(3);
});

describe('two nodes with credentials and no cluster token', () => {
  const two = useCluster();

  test('are told why they know nothing of each other', async () => {
    const token = 'a-long-enough-manage-token';
    const tokenFile = join(two.scratch('token'), 'token');
    writeFileSync(tokenFile, token, { mode: 0o600 });
    await two.form(2, '--manage_token_file', tokenFile);
    const follower = 3 - (await two.leader());
    const flags = ['--token_file', tokenFile, ...two.endpoints(follower)];
    await metadctlOk('token', 'create', 'reader', '--scope', 'read', ...flags);
    const output = await waitUntil(async () => {
      const ran = await metadctl('check', 'health', ...flags);
      return ran.output.includes('credentials but no cluster token') && ran.output;
    }, 'the warning');
    expect(output).not.toContain('nothing can be written');

    const endpoints = [follower, 3 - follower].map((id) => two.endpoints(id)[1]).join(',');
    const status = await metadctlOk('status', '--wait', '--token_file', tokenFile, '--endpoints', endpoints);
    expect(status.match(/ (leader|follower) .* \d+\.\d+\.\d+/g)).toHaveLength(2);
  });
});

test('a token that is added by a reload ends the warning', async () => {
  const folder = cluster.scratch('reload');
  const [config, tokenFile] = [join(folder, 'metad.yaml'), join(folder, 'token')];
  writeFileSync(tokenFile, 'a-long-enough-shared-token', { mode: 0o600 });
  writeFileSync(config, 'log_level: info');
  await cluster.add(4, '--config', config, '--cluster_token_file', tokenFile);
  await cluster.start(4);
  const flags = cluster.endpoints(4);
  expect(await checkWhenHealthy(...flags)).toMatch(/^WARNING +security: node 4: the manage port/m);
  writeFileSync(config, `manage_token_file: ${tokenFile}`);
  cluster.process(4).signal('SIGHUP');
  await waitUntil(async () => (await cluster.manage(4, 'GET', '/v1/data')).status === 401, 'the reload');
  expect(await checkWhenHealthy(...flags, '--token_file', tokenFile)).not.toContain('WARNING');
});
