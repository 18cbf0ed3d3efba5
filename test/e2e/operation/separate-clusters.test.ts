import { once } from 'node:events';
import { renameSync } from 'node:fs';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlOk, metadctlWith } from '../../harness/metadctl.ts';

const cluster = useCluster();
let endpoints: readonly string[];

beforeAll(async () => {
  await cluster.form(1);
  await cluster.write(1, 'kept', 'yes');
  const backup = join(cluster.scratch('backup'), 'backup');
  await metadctlOk('backup', backup, ...cluster.endpoints(1));
  await cluster.add(2);
  await cluster.start(2, '--trust_backup', '--restore', backup);
  // Node 3 never runs.
  await cluster.add(3);
  endpoints = ['--endpoints', [1, 2, 3].map((id) => cluster.endpoints(id)[1]).join(',')];
});

/** With the default, a node on a busy machine may answer too late to be compared. */
const PATIENT = { METADCTL_PROBE_MS: '20000' };

test.each(['status', 'status --wait', 'check health', 'put /new VERSION', 'member snapshot'])(
  '%s fails for endpoints of different clusters',
  async (command) => {
    const version = await cluster.version(1);
    const words = command.replace('VERSION', String(version)).split(' ');
    expect(await metadctlWith(PATIENT, ...words, ...endpoints)).toEqual({
      code: 1,
      output: expect.stringMatching(/2 different clusters.*--standby.*member add/s),
    });
    expect(await cluster.version(1)).toBe(version);
  },
);

test('a backup warns that it has only one of the clusters', async () => {
  expect(await metadctlWith(PATIENT, 'backup', join(cluster.scratch('one'), 'backup'), ...endpoints)).toEqual(
    {
      code: 0,
      output: expect.stringMatching(/warning: the backup covers only one cluster: .*2 different clusters/),
    },
  );
});

/** Starts a proxy for a node, which answers 502 by itself where `fails` says so. Returns its URL. */
async function proxyOf(id: number, fails: (path: string | undefined) => boolean): Promise<string> {
  const proxy = createServer((request, response) => {
    const { method, url: path, headers } = request;
    if (fails(path)) return void response.writeHead(502).end();
    const options = { host: '127.0.0.1', port: cluster.node(id).ports.manage, method, path, headers };
    const outgoing = forward({ ...options, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(outgoing.on('error', () => response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

test('an endpoint that has missed the comparison is compared before it gets a write', async () => {
  let statuses = 0;
  // The first query checks the node's release, and the second one compares the clusters.
  const late = await proxyOf(2, (path) => path === '/v1/cluster/status' && ++statuses <= 2);
  // It fails its probes, so the write goes to the late one, however slow that is.
  const other = await proxyOf(1, (path) => path === '/current');
  const version = await cluster.version(2);
  expect(await metadctlWith(PATIENT, 'put', '/new', 'x', '--endpoints', `${late},${other}`)).toEqual({
    code: 1,
    output: expect.stringContaining('the write was not sent: the endpoints belong to 2 different clusters'),
  });
  expect(await cluster.version(2)).toBe(version);
});

test('an invalid time for the comparison is refused', async () => {
  expect(await metadctlWith({ METADCTL_PROBE_MS: '2s' }, 'put', '/new', 'x', ...endpoints)).toEqual({
    code: 2,
    output: expect.stringContaining('METADCTL_PROBE_MS: expected milliseconds'),
  });
});

test('reads still work, and a silent endpoint does not prevent a write', async () => {
  expect(await metadctlOk('get', '/kept', ...endpoints)).toBe('yes\n');
  cluster.pause(2);
  await metadctlOk('put', '/later', 'written', ...endpoints);
});

test('the remedy makes one cluster', async () => {
  const { dataDir, addr } = cluster.node(2);
  await cluster.kill9(2);
  renameSync(dataDir, `${dataDir}.old`);
  cluster.launch(2, '--standby');
  await cluster.listening(2);
  await metadctlOk('member', 'add', '2', addr, ...endpoints);
  await metadctlOk('status', '--wait', ...endpoints);
  expect(await cluster.read(2, 'later')).toBe('written');
});
