import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { nodeId } from '@metad/raft-core';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { issueAuthority, issueNode } from '../../../integrations/metadctl/src/certificates/issue.ts';
import { type Cluster, useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, testEnvironment } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { WriteStream } from '../../harness/write-stream.ts';

const BASIC_FILES = ['health.json', 'members.json', 'metrics.txt', 'status.json'];
const HTTP_FILES = ['heap.json', 'http.cpuprofile', 'log.jsonl', 'process.json'];
const ALL_FILES = [...BASIC_FILES, ...HTTP_FILES, 'consensus.cpuprofile', 'settings.json'].sort();

/** Runs `metadctl debug`, and unpacks the bundle with the system's tar. */
async function debug(cluster: Cluster, ...flags: string[]) {
  const cwd = cluster.scratch('bundle');
  const file = `${cwd}.tar.gz`;
  const ran = await metadctl('debug', file, '--duration', '100ms', ...flags);
  if (ran.code === 0) execFileSync('tar', ['-xzf', file, '--strip-components=1'], { cwd });
  else expect(existsSync(file)).toBe(false);
  const read = (path: string) => readFileSync(join(cwd, path), 'utf8');
  const filesOf = (id: number) => globSync('*', { cwd: join(cwd, `node-${id}`) }).sort();
  return { ...ran, file, read, filesOf, text: globSync('**/*.*', { cwd }).map(read).join('\n') };
}

describe('a node with secrets', () => {
  const cluster = useCluster();
  const secrets: string[] = [];
  /** Secrets look like ordinary words, so that their format cannot give them away. */
  const plant = (length = 16): string => {
    const secret = String.fromCharCode(...randomBytes(length).map((byte) => 97 + (byte % 26)));
    secrets.push(secret);
    return secret;
  };
  const save = (text: string): string => {
    const file = join(cluster.scratch('secrets'), plant());
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  };
  const token = plant(40);
  const as = (secret: string) => [...cluster.endpoints(1), '--token_file', save(secret)];
  const createToken = async (scopes: object): Promise<string> => {
    const reply = await cluster.manage(1, 'PUT', `/v1/credentials/${plant()}`, { scopes });
    expect(reply.status, reply.text).toBe(200);
    return (json(reply) as { token: string }).token;
  };
  let config = '';

  beforeAll(async () => {
    const authority = await issueAuthority({ name: 'test', days: 1 });
    const issued = await issueNode(authority, { id: nodeId(1), addresses: [], days: 1 });
    const pem = issued.key.export({ type: 'pkcs8', format: 'pem' }).toString();
    const [key, cert] = [save(pem), save(issued.certificate.toString())];
    secrets.push(...pem.split('\n').filter((line) => line.length === 64));
    config = save(`neutron_secret: ${plant(40)}\nlog_level: trace\n`);
    cluster.setEnvironment(1, { METAD_CLUSTER_TOKEN: plant(40), AWS_SECRET_ACCESS_KEY: plant() });
    cluster.useToken(token);
    await cluster.form(
      1,
      ...['--config', config, '--manage_token', token, '--access_log', '--pid_file', save('')],
      ...['--tls_manage', 'both', '--tls_manage_cert', cert, '--tls_manage_key', key],
    );
    await waitUntil(async () => {
      const status = await cluster.client([1], { token }).cluster.status();
      return status.feature_level === status.max_feature_level;
    }, 'the feature level');
  });

  test('the bundle contains none of the planted secrets', async () => {
    const client = cluster.client([1], { token }).cluster;
    const admin = await createToken({ admin: true });
    const { invitation } = await client.invite();
    secrets.push(admin, invitation);
    await cluster.addInvited(2, invitation);
    await cluster.start(2);
    await metadctlOk('put', `/${plant()}`, plant(), ...as(admin));
    const [boot, password] = [cluster.scratch('boot'), plant()];
    writeFileSync(join(boot, 'user-data'), `#cloud-config\npassword: ${password}\n`);
    await metadctlOk('host', 'add', plant(), '10.0.0.7', '--cloud-init', boot, ...as(admin));
    expect((await cluster.metadata(1, '/latest/user-data', '10.0.0.7')).text).toContain(password);
    const [wait, path, setting] = [plant(), plant(), plant()];
    const queries = [
      `wait=${wait}`,
      `wait=true&timeout=1&prev_version=${plant()}`,
      `failed=1&step=${plant()}`,
    ];
    for (const query of queries)
      await cluster.metadata(1, `/self/${plant()}?${query}`, '10.0.0.7', { 'User-Agent': plant() });
    await cluster.metadata(1, '/self', plant());
    const { ports } = cluster.node(1);
    const headers = { Authorization: `Bearer ${plant()}` };
    for (const port of Object.values(ports))
      await send({ port, path: `/v1/data/${path}?token=${plant()}`, headers });
    const backup = await cluster.manage(1, 'POST', '/v1/cluster/last-backup', {
      ...{ cluster: (await client.status()).cluster, version: 1, bytes: 1, checksum: 'a'.repeat(64) },
      ...{ location: `s3://ann:${plant()}@bucket/a`, encrypted: false, every_seconds: 1 },
      place: { name: plant(), scheduled: true, checked: false },
    });
    expect(backup.status, backup.text).toBe(200);
    await waitUntil(async () => (await client.status()).last_backup?.overdue, 'an overdue backup');
    writeFileSync(config, `log_level: ${setting}\n`);
    cluster.process(1).signal('SIGHUP');
    await waitUntil(
      () => [wait, path, setting].every((secret) => cluster.process(1).log.includes(secret)),
      "the secrets in the node's own log",
    );

    // The second endpoint is a mistake: the cluster port returns the unredacted status for /metrics.
    const endpoints = `127.0.0.1:${ports.manage},127.0.0.1:${ports.cluster}`;
    const bundle = await debug(cluster, ...as(admin), '--endpoints', endpoints);
    expect(bundle.filesOf(1), bundle.output).toEqual(ALL_FILES);
    const leaks = bundle.text.split('\n').filter((line) => secrets.some((secret) => line.includes(secret)));
    expect(leaks).toEqual([]);
    expect(bundle.read('node-1/log.jsonl')).toMatch(/metad is up.*ignored wait.*cannot reload the settings/s);
    expect(bundle.read('node-1/health.json')).toContain('"backups"');
    expect(bundle.read('node-1/metrics.txt')).toContain('\nmetad_http_requests_total{');
    expect(JSON.parse(bundle.read('node-1/members.json'))).toMatchObject([{ id: cluster.idOf(2) }]);
    expect(JSON.parse(bundle.read('node-1/settings.json'))).toMatchObject({ logLevel: 'trace', xff: true });
    expect(statSync(bundle.file).mode & 0o777).toBe(0o600);
    await waitUntil(
      () => cluster.process(1).log.includes('/v1/cluster/debug","status":200'),
      'the audit line',
    );
  });

  test('the command needs the scope admin', async () => {
    const ran = await debug(cluster, ...as(await createToken({ metrics: true })));
    expect(ran).toMatchObject({ code: 1, output: expect.stringContaining('admin') });
  });

  test('a bundle can go to standard output', () => {
    const args = [METADCTL, 'debug', '-', '--duration', '100ms', ...as(token)];
    const input = execFileSync(process.execPath, args, { env: testEnvironment({}), stdio: 'pipe' });
    expect(execFileSync('tar', ['-tz'], { input, encoding: 'utf8' })).toContain('/node-1/process.json\n');
  });

  test('invalid arguments are refused', async () => {
    const existing = save('precious');
    for (const [code, text, ...args] of [
      [4, 'already exists', existing],
      [1, 'cannot write', `${existing}.missing/bundle.tar.gz`],
      [2, 'name of a file', 'folder/'],
      [2, '--duration', '--duration', '61s'],
    ] as const)
      expect(await metadctl('debug', ...args, ...as(token))).toEqual({
        code,
        output: expect.stringContaining(text),
      });
    expect(readFileSync(existing, 'utf8')).toBe('precious');
  });
});

describe('three voters', () => {
  const cluster = useCluster();
  const hostOf = (id: number) => `127.0.0.1:${cluster.node(id).ports.manage}`;
  const all = () => ['--endpoints', cluster.ids.map(hostOf).join(',')];

  beforeAll(async () => {
    // The nodes share their CPUs with other tests, which must not cause a new term. The election timeout is still
    // shorter than the profile, so a profiler that blocked the leader would be noticed.
    await cluster.form(3, '--avoid_slow_leader=false', '--election_timeout', '2s');
  });

  test('profiles under load name our functions, and cause no election', async () => {
    const terms = () =>
      Promise.all(cluster.ids.map(async (id) => (await cluster.metrics(id)).Ok.current_term));
    const load = new WriteStream(cluster, 'load');
    onTestFinished(() => load.stop());
    await waitUntil(() => load.acknowledged.length > 50, 'the load');
    const before = await terms();
    const bundle = await debug(cluster, ...all(), '--duration', '4s');
    expect(bundle.output).toMatch(/^Wrote .* 3 of 3 endpoints/);
    expect(await terms()).toEqual(before);
    for (const id of cluster.ids) expect(bundle.filesOf(id)).toEqual(ALL_FILES);
    for (const id of cluster.ids) expect(JSON.parse(bundle.read(`node-${id}/members.json`))).toHaveLength(2);
    // A new metric label must be added to the allowlist if its values are safe.
    for (const id of cluster.ids)
      expect(bundle.read(`node-${id}/metrics.txt`).match(/\w+="\[omitted/g)).toBeNull();
    const functionsOf = (thread: string) =>
      cluster.ids.flatMap((id) => {
        const { nodes }: Profiler.Profile = JSON.parse(bundle.read(`node-${id}/${thread}.cpuprofile`));
        return nodes.map(({ callFrame }) => callFrame.functionName);
      });
    expect(functionsOf('consensus')).toContain('#runTurn');
    expect(functionsOf('http')).toContainEqual(expect.stringMatching(/^(receive|propose|#takeBatch)$/));
  });

  test('a node records one profile at a time, and stops when the client disconnects', async () => {
    const client = new AbortController();
    const requests = [1, 2].map(() =>
      cluster
        .client([1])
        .cluster.debug(60_000, { signal: client.signal })
        .catch((error: unknown) => error),
    );
    expect(await Promise.race(requests)).toMatchObject({ status: 409 });
    client.abort();
    await waitUntil(
      () => cluster.process(1).log.includes('/v1/cluster/debug","status":503'),
      'the cancellation',
    );
    expect((await debug(cluster, ...cluster.endpoints(1))).filesOf(1)).toEqual(ALL_FILES);
    expect(cluster.process(1).log).not.toContain('"level":"error"');
  });

  test('a node that is listed twice is profiled once', async () => {
    const bundle = await debug(
      cluster,
      '--endpoints',
      `${hostOf(1)},localhost:${cluster.node(1).ports.manage}`,
    );
    expect(bundle.output).not.toContain('could not collect');
    expect(bundle.read('endpoint-2/http.cpuprofile')).toBe(bundle.read('node-1/http.cpuprofile'));
  });

  test('a node without the route provides its status, health and metrics', async () => {
    const [port] = await cluster.ports(1);
    const proxy = createServer(async ({ method, url = '' }, response) => {
      const { status, text } = await cluster.manage(1, 'GET', method === 'GET' ? url : '/v1/unknown');
      response.writeHead(status).end(text);
    }).listen(port, '127.0.0.1');
    onTestFinished(() => void proxy.close());
    await once(proxy, 'listening');
    const bundle = await debug(cluster, '--endpoints', `127.0.0.1:${port}`);
    expect(bundle.output).toContain('Check that this is a manage port');
    expect(bundle.filesOf(1)).toEqual(BASIC_FILES);
  });

  test('without a quorum, the bundle has the nodes that are not ready, and lists dead and hung nodes', async () => {
    await cluster.kill9(1, 2);
    expect(await debug(cluster, ...cluster.endpoints(2))).toMatchObject({ code: 5 });
    cluster.pause(3);
    await cluster.add(4, '--standby');
    for (const id of [1, 4]) cluster.launch(id);
    for (const id of [1, 4])
      await waitUntil(() => cluster.process(id).log.includes('metad is up'), `the start of node ${id}`);
    const bundle = await debug(cluster, ...all());
    expect([1, 2, 3, 4].map(bundle.filesOf), bundle.output).toEqual([ALL_FILES, [], [], ALL_FILES]);
    for (const text of [bundle.output, bundle.read('manifest.json')]) {
      expect(text).toContain('did not reach node 2, node 3');
      expect(text).not.toContain('Check that --endpoints');
      for (const id of [2, 3]) expect(text).toContain(`${hostOf(id)}: could not collect`);
    }
  });
});
