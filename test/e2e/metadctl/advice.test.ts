import { renameSync, writeFileSync } from 'node:fs';
import { beforeAll, expect, test, vi } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import { metadctl, metadctlFailure, metadctlOk, type Ran } from '../../harness/metadctl.ts';
import { SecretFiles } from '../../harness/secret-files.ts';
import { waitUntil } from '../../harness/wait-until.ts';

// Error messages give a next step, and that step works. The tests share one cluster, and run in order.

const cluster = useCluster();
const run = (...args: string[]) => metadctl(...args, ...cluster.endpoints(1));
const ok = (...args: string[]) => metadctlOk(...args, ...cluster.endpoints(1));
const ended = (code: number, text: RegExp): Ran => ({ code, output: expect.stringMatching(text) });

/** metadctl retries for 20 seconds or more, and has no flag for that. It runs in this process, so a fast clock shortens the wait. */
async function hurried(...args: string[]): Promise<Ran> {
  const now = performance.now.bind(performance);
  const start = now();
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => start + (now() - start) * 20);
  try {
    return await metadctl(...args);
  } finally {
    clock.mockRestore();
  }
}

beforeAll(async () => {
  await cluster.form(3);
  await ok('status', '--wait');
  await ok('put', '/a', 'kept');
});

test('a cluster port in --endpoints is recognized', async () => {
  expect(await metadctl('get', '/a', '--endpoints', cluster.node(1).addr)).toEqual(
    ended(3, /is a cluster port; use the manage port/),
  );
});

test('a wrong version or file is not reported as a certain restore or damage', async () => {
  const { status, text } = await cluster.manage(1, 'GET', '/v1/changes?from=999');
  expect([status, text]).toEqual([410, expect.stringContaining('either the number is wrong')]);
  const file = `${cluster.scratch('notes')}/notes.txt`;
  writeFileSync(file, 'some notes\n'.repeat(100));
  expect(await metadctlFailure('verify', file)).toContain('either this is not a metad backup');
});

test('network set says when it creates a record', async () => {
  expect(await ok('network', 'set', 'rde', '--max_lag', '5')).toContain('new network record for "rde"');
  expect(await ok('network', 'set', 'rde', '--max_lag', '6')).not.toContain('new network');
});

test('a guest without a session token is told the whole request for one', async () => {
  await ok('host', 'add', 'web', '127.0.0.1');
  await ok('put', '/nodes/web/role', 'web');
  await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'required' });
  expect((await cluster.manage(1, 'GET', '/v1/sessions')).text).toContain('"default":"required"');
  const port = cluster.node(1).ports.metadata;
  const message = (await send({ port, path: '/self' })).text.trim();
  expect(message.length, 'the limit of the request log').toBeLessThanOrEqual(160);
  const [, path = '', ttlHeader = '', ttl, tokenHeader = ''] =
    /PUT (\S+) \(header (\S+): (\d+)\) and send it as (\S+)/.exec(message) ?? [];
  const token = await send({ port, path, method: 'PUT', headers: { [ttlHeader]: ttl } });
  expect((await send({ port, path: '/self', headers: { [tokenHeader]: token.text } })).status).toBe(200);
  await cluster.manage(1, 'PUT', '/v1/sessions', { default: 'reported' });
  expect((await send({ port, path: '/self' })).status).toBe(200);
});

test('a failed transfer of the leadership identifies the node', async () => {
  await ok('transfer-leader', '1');
  cluster.pause(3);
  const transfer = await run('transfer-leader', '3', ...cluster.endpoints(1));
  expect(transfer).toEqual(ended(1, /node 3 can't become leader, because node 3 can't be reached/));
  expect(transfer.output).not.toContain('the write');
  expect((await run('status')).output).toMatch(/^3 .* voter +- /m);
});

test('a write without a quorum, a dead node and https:// on a plain port each get a next step', async () => {
  await cluster.kill9(2, 3);
  const put = await hurried('put', '/a', 'lost', ...cluster.endpoints(1));
  const dead = await hurried('get', '/a', ...cluster.endpoints(2));
  const plain = await hurried(
    'get',
    '/a',
    '--endpoints',
    `https://127.0.0.1:${cluster.node(1).ports.manage}`,
  );
  expect(put).toEqual(ended(5, /Nothing was written\. To find the cause, run metadctl check health/));
  expect(dead).toEqual(ended(5, /ECONNREFUSED \S+ Nothing is listening at that address; start the node/));
  expect(plain).toEqual(ended(5, /does not use TLS, write http:\/\//));
});

test('the advice for a lost majority recovers the data of the surviving node', async () => {
  const { output } = await run('check', 'health');
  expect(output).toContain('save the newest data with metadctl backup FILE --from-survivors URL...');
  expect(output).not.toMatch(/(member|cluster) replace/);
  const folder = cluster.scratch('backups');
  const file = `${folder}/survivor.backup`;
  expect(await ok('backup', `${file}.local`, '--local')).toContain('If the quorum is lost, this is expected');
  const url = `http://127.0.0.1:${cluster.node(1).ports.manage}`;
  expect(await ok('backup', file, '--from_survivors', url)).toContain('may be missing');
  expect(await metadctlFailure('cluster', 'restore', file, '--dir', folder)).toContain('metadctl restore');
  await cluster.stop(1);
  const { dataDir, addr } = cluster.node(1);
  renameSync(dataDir, `${folder}/old`);
  await metadctlOk('restore', file, '--data_dir', dataDir, '--id', '1', '--advertise_cluster', addr);
  await cluster.start(1);
  await ok('confirm-restore', '--yes');
  expect(await ok('get', '/a', '-o', 'value')).toBe('kept\n');
});

test('the first credential needs both port tokens, and a revoked token is a listed cause', async () => {
  const create = ['token', 'create', 'ci', '--scope', 'read', '-o', 'value'];
  expect((await run(...create)).output).toContain('--manage_token_file and --cluster_token_file');
  const flags = new SecretFiles(cluster).write(1, { manageToken: 'm'.repeat(32), token: 'c'.repeat(32) });
  const admin = ['--token_file', flags[1] ?? ''];
  await cluster.stop(1);
  await cluster.start(1, ...flags);
  const file = `${cluster.scratch('tokens')}/ci.token`;
  writeFileSync(file, await ok(...create, ...admin), { mode: 0o600 });
  await cluster.add(4);
  await cluster.start(4, '--join', cluster.node(1).addr, ...flags);
  await waitUntil(
    async () => /^4 +\S+ +\w+ +\d/m.test((await run('status', ...admin)).output),
    'the status of node 4',
  );
  await ok('token', 'revoke', 'ci', ...admin);
  expect(await run('get', '/a', '--token_file', file)).toEqual(ended(1, /expired or revoked/));
});
