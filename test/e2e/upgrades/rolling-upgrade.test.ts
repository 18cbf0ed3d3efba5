import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PACKAGE_VERSION } from '../../../packages/cluster-api/src/process/program.ts';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { agreedState, Cluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { metadctl, metadctlOk } from '../../harness/metadctl.ts';
import { type Description, strictAnswerOf } from '../../harness/openapi.ts';
import {
  buildPreviousRelease,
  PREVIOUS_RELEASE,
  whyNoPreviousRelease,
} from '../../harness/previous-release.ts';
import { METAD, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { isLong, isShortPass } from '../../runner/effort.ts';
import { LONG_RUN, skipFor } from '../../runner/skips.ts';

// A cluster of the previous release is upgraded under load, one node at a time, and is rolled back.

const ROLLING = {
  ...skipFor(isLong || isShortPass ? whyNoPreviousRelease() : LONG_RUN),
  timeout: 20 * 60_000,
};
let cluster: Cluster;

beforeEach(() => {
  cluster = new Cluster();
});

afterEach(({ task }) => {
  if (task.result?.state === 'fail') cluster.printLogs();
  return cluster.close();
});

async function replace(id: number, metad: string, ...flags: string[]): Promise<void> {
  await cluster.stop(id);
  cluster.install(id, metad);
  await cluster.start(id, ...flags);
}

async function lead(id: number): Promise<void> {
  await waitUntil(async () => {
    await cluster.post(id, '/transfer-leader', id);
    return (await cluster.leader()) === id;
  }, `node ${id} to lead`);
}

const MANY = Object.fromEntries(Array.from({ length: 11_000 }, (_, i) => [i, `${i}`]));

/** Sends every kind of write to one node, and repeats it at another one. */
async function writeEveryKind(name: string, nodes: readonly [first: number, second: number]): Promise<void> {
  const path = `/v1/data/${name}`;
  const writes: [status: number, method: string, path: string, body?: unknown, headers?: object][] = [
    [200, 'PUT', path, { z: 'é', 2: [1, true], b: { c: '2' }, many: MANY }, { 'If-None-Match': '*' }],
    [412, 'PUT', path, 'again', { 'If-None-Match': '*' }],
    [200, 'POST', `${path}/b`, { d: '3' }, { 'If-Match': '*' }],
    [200, 'DELETE', `${path}/many`],
    [200, 'PUT', '/v1/mapping', { '10.0.0.1': { [name]: `/${name}`, gone: '/old' } }],
    [200, 'DELETE', '/v1/mapping/10.0.0.1?subs=gone'],
    [200, 'PUT', '/v1/rule', { '10.0.0.2': [], '10.0.0.1': [{ path: `/${name}`, mode: 1 }] }],
    [200, 'DELETE', '/v1/rule?hosts=10.0.0.2'],
    [200, 'POST', '/v1/batch', { if: [{ path: `/${name}/z`, equals: 'é' }], do: [{ delete: `${path}/z` }] }],
    [200, 'POST', '/v1/batch', { do: [{ put: `${path}/z`, value: 'no change' }, { delete: `${path}/z` }] }],
  ];
  for (const [i, [status, method, path, body, more]] of writes.entries()) {
    const headers = { 'Idempotency-Key': `${name}-${i}`, ...more };
    const sendTo = (id: number) =>
      send({ port: cluster.node(id).ports.manage, method, path, headers, body: JSON.stringify(body) });
    const [reply, repeated] = [await sendTo(nodes[0]), await sendTo(nodes[1])];
    expect([reply.status, repeated.status], `${method} ${path}: ${repeated.text}`).toEqual([status, status]);
    if (status === 200) expect(versionOf(repeated)).toBe(versionOf(reply));
  }
}

async function download(id: number): Promise<string> {
  const file = join(cluster.scratch('backup'), 'backup.db');
  const answer = await fetch(`http://${cluster.node(id).addr}/backup`);
  writeFileSync(file, new Uint8Array(await answer.arrayBuffer()));
  return file;
}

/** Hashes the rows of a node's backup, apart from its place in the log: each backup begins with a comparison. */
async function rowsOf(id: number): Promise<string[]> {
  using db = new DatabaseSync(await download(id), { readOnly: true });
  const position =
    '(SELECT version, membership, feature_level, time, version_floor, history_start FROM state)';
  return ['data', 'mapping', 'rules', 'registry', 'history', 'requests', position].map((table) => {
    const rows = db.prepare(`SELECT * FROM ${table} ORDER BY 1, 2`).all();
    return `${table} ${hash('sha256', JSON.stringify(rows))}`;
  });
}

/** Node 1 is new. Its OpenAPI document must describe the statuses of the old nodes too. */
async function checkMemberStatuses(): Promise<void> {
  const read = async (path: string) => json(await cluster.manage(1, 'GET', path));
  const schema = strictAnswerOf((await read('/openapi.json')) as Description, '/v1/cluster/members');
  expect(schema.parse(await read('/v1/cluster/members'))).toHaveProperty('Ok.0.id', 1);
}

/** Node 1 is new, and node 2 is old. Each must understand what the other knows of its guests. */
async function followRollouts(): Promise<void> {
  const [manage, hosts] = [cluster.client([1]), ['10.0.7.1', '10.0.7.2']];
  for (const [i, address] of hosts.entries())
    await manage.hosts.put(`web-${i}`, { addresses: [address], mapping: { role: '/roles/web' } });
  const readAll = (version: number) =>
    Promise.all(hosts.map((address, i) => cluster.metadata(i + 1, `/self?min_version=${version}`, address)));
  const countsAt = async (id: number, version: number) =>
    (await cluster.client([id]).audience.rollout(version)).counts;
  const guestsAt = async (id: number) => json(await cluster.manage(id, 'GET', '/v1/guests'));
  const change = async (port: string) => (await manage.data.merge('/roles/web', { port })).version;
  await readAll(await change('80'));
  const version = await change('81');
  for (const id of [1, 2]) expect(await countsAt(id, version)).toMatchObject({ behind: 2, unknown: 0 });
  await readAll(version);
  for (const id of [1, 2]) expect(await countsAt(id, version)).toMatchObject({ delivered: 2 });
  const missed = await change('82');
  await readAll(await change('83'));
  for (const id of [1, 2]) {
    expect(await countsAt(id, missed)).toMatchObject({ delivered: 0, behind: 2, unknown: 0 });
    expect(await guestsAt(id)).toMatchObject({ networks: [{ served: 2, refused: 0 }], silent: [] });
  }
  // Both guests were failing before.
  const fail = (at: number) =>
    Promise.all(
      hosts.map((address, i) =>
        cluster.metadata(i + 1, `/self?min_version=${at}&failed=${at}&step=check`, address),
      ),
    );
  await fail(await change('84'));
  const last = await change('85');
  await fail(last);
  const gate = (id: number) => ['rollout', `${last}`, '--applied', '--wait', ...cluster.endpoints(id)];
  for (const id of [1, 2])
    expect((await metadctl(...gate(id))).output).toContain('2 failed (2 failing before), 0 delivered');
  const older = new ScriptProcess(buildPreviousRelease().metadctl, gate(1));
  expect([(await older.exited).code, older.log]).toEqual([
    1,
    expect.stringContaining('failing before it: web-0 at the step'),
  ]);
}

/** A backup from before the end of the upgrade becomes a cluster, which records its own backups. */
async function restoreAndBackUp(folder: string): Promise<void> {
  const restored = new Cluster();
  try {
    const { dataDir, addr } = await restored.add(1);
    await metadctlOk('restore', folder, '--data_dir', dataDir, '--advertise_cluster', addr);
    await restored.form(1);
    await untilHighestLevel(restored);
    expect(await restored.read(1, 'old/b/c')).toBe('2');
    for (const one of [restored, cluster])
      expect(await metadctlOk('backup', folder, ...one.endpoints(1))).toContain(
        'recorded it in the cluster, for the place',
      );
  } finally {
    await restored.close();
  }
  for (const id of [2, 3])
    await waitUntil(
      async () => (await cluster.client([id]).cluster.lastBackup()).backup_places?.[0],
      'the record',
    );
}

/** Changes hosts with this release's metadctl. A dry run must not write on either release. */
async function leaseAddress(id: number): Promise<void> {
  const run = (line: string) => metadctlOk(...line.split(' '), ...cluster.endpoints(id));
  const [name, red, blue] = [`leased-${id}`, `10.0.0.${id}@red`, `10.0.0.${id}@blue`];
  for (const line of [
    `host add ${name} ${blue} ${red} --path role=/roles/web`,
    `host edit ${red} --forbid /roles/web/secret`,
    `host release ${name} ${red}`,
    `host bind ${name} ${red}`,
    `host add ${name}-2 ${blue} --take-over`,
  ]) {
    const version = await cluster.version(id);
    await run(`${line} --dry-run`);
    expect(await cluster.version(id), line).toBe(version);
    await run(line);
  }
  const { rules } = await cluster.client([id]).rules.get({ hosts: [red] });
  expect(rules[red]).toContainEqual({ path: '/roles/web/secret', mode: 0 });
  await run(`undo ${await cluster.version(id)} --yes`);
}

/** Runs the previous release's metadctl against an upgraded node. */
async function usePreviousMetadctl(): Promise<void> {
  const manage = cluster.client([1]);
  await manage.networks.put('red', { maxLag: 5, holdUnregistered: true });
  await manage.profiles.put('web', { cloudInit: { 'user-data': '#cloud-config\nweb: 1\n' } });
  await manage.hosts.put('shared', {
    addresses: ['10.0.8.1'],
    macs: ['52:54:00:00:00:13@red'],
    profiles: ['web'],
  });
  const folder = cluster.scratch('older-tool');
  writeFileSync(join(folder, 'meta-data'), 'role: web\n');
  writeFileSync(join(folder, 'hosts.csv'), 'name,address\nlisted,10.0.8.3\n');
  for (const line of [
    'status',
    'host show shared',
    `host edit shared --path role=/roles/web --cloud-init ${folder}/meta-data`,
    'host add shared 10.0.8.2',
    'host remove 10.0.8.2',
    'host list',
    'network set red --proxies 10.0.9.1',
    `apply ${folder}/hosts.csv --yes`,
    'history',
    `export ${folder}/export`,
    `backup ${folder}/backup`,
  ]) {
    const tool = new ScriptProcess(buildPreviousRelease().metadctl, [
      ...line.split(' '),
      ...cluster.endpoints(1),
    ]);
    expect((await tool.exited).code, `${line}: ${tool.log}`).toBe(0);
  }
  expect(await manage.hosts.get('shared')).toMatchObject({
    value: { macs: ['52:54:00:00:00:13@red'], profiles: ['web'], files: ['meta-data'] },
  });
  expect(await manage.networks.get('red')).toMatchObject({
    value: { maxLag: 5, holdUnregistered: true, proxies: ['10.0.9.1'] },
  });
  await cluster.converged();
  expect((await cluster.metadata(3, '/nocloud/user-data', '10.0.8.1')).text).toContain('web: 1');
}

/** Node 1 is new, and the others are old. A grant keeps exactly the tenants that it reaches when they are upgraded. */
async function upgradeTenants(): Promise<void> {
  const run = (id: number, line: string) => metadctl(...line.split(' '), ...cluster.endpoints(id));
  const add = (tenant: string, address: string) =>
    cluster
      .client([1])
      .hosts.put(`${tenant}-db`, { addresses: [address], tenant, data: { key: `of-${tenant}` } });
  const seenBy = async (id: number, address: string) => {
    await cluster.converged();
    return (await cluster.metadata(id, '/nodes', address)).text.match(/of-\w+/g);
  };
  await add('shop', '10.0.9.11');
  await add('bank', '10.0.9.12');
  const monitor = 'host add monitor 10.0.9.13 --tenant shop --allow /nodes';
  for (const id of [1, 2]) expect((await run(id, monitor)).output).toContain('of the tenant "bank"');
  expect((await run(2, `${monitor} --expose`)).code).toBe(0);
  for (const id of [2, 3]) {
    for (const at of cluster.ids) expect(await seenBy(at, '10.0.9.13')).toEqual(['of-bank', 'of-shop']);
    await replace(id, METAD);
  }
  await untilHighestLevel(cluster);
  await add('club', '10.0.9.14');
  for (const id of cluster.ids) expect(await seenBy(id, '10.0.9.13')).toEqual(['of-bank', 'of-shop']);
  expect((await run(1, 'check health')).output).toMatch(/WARNING +exposures: .*: monitor\n/);
  expect((await run(2, 'exposure confirm monitor')).code).toBe(0);
  await cluster.converged();
  expect((await run(1, 'check health')).output).not.toContain('exposures');
  expect((await run(3, 'exposure remove monitor')).code).toBe(0);
  expect(await seenBy(1, '10.0.9.13')).toEqual(['of-shop']);
  await expectNoFalseAlarm(cluster);
}

test(
  'a cluster of the previous release is upgraded and rolled back without losing a write',
  ROLLING,
  async () => {
    const old = buildPreviousRelease().metad;
    const small = ['--snapshot_log_entries', '200', '--snapshot_keep_entries', '20'];
    for (const id of [1, 2, 3]) {
      // A busy machine needs more than the default time for the large writes.
      await cluster.add(id, ...small, '--propose_timeout', '25s');
      cluster.install(id, old);
    }
    await cluster.form(3);
    expect((await cluster.manage(1, 'PUT', '/v1/data/old', { a: '1', b: { c: '2' } })).status).toBe(200);
    const stream = new WriteStream(cluster, 'upgrade');
    const served = async () => {
      const enough = stream.acknowledged.length + 50;
      await waitUntil(() => stream.acknowledged.length >= enough, '50 more writes');
    };
    /** Stops a node until the leader has compacted the entries that it needs. */
    const needSnapshot = async (id: number) => {
      await cluster.stop(id);
      const leader = await cluster.leader();
      const stoppedAt = (await cluster.metrics(leader)).Ok.last_log_index ?? 0;
      const compacted = async () => (await cluster.metrics(leader)).Ok.purged?.index ?? 0;
      await waitUntil(async () => (await compacted()) > stoppedAt, 'a compacted log');
      await cluster.start(id);
    };
    await served();

    await replace(1, METAD);
    await needSnapshot(1);
    // Each release leads the other one.
    for (const id of [1, 2]) {
      await lead(id);
      await served();
      await writeEveryKind(`new-to-${id}`, [1, 3]);
      await writeEveryKind(`old-to-${id}`, [3, 1]);
    }
    const status = await metadctlOk('status', '--wait', ...cluster.endpoints(1));
    expect(status.split('\n').filter((line) => /^\d/.test(line))).toEqual(
      [PACKAGE_VERSION, PREVIOUS_RELEASE.version, PREVIOUS_RELEASE.version].map((one) =>
        expect.stringContaining(` ${one} `),
      ),
    );
    await checkMemberStatuses();
    const folder = cluster.scratch('backups');
    for (const id of [1, 2])
      expect(await metadctlOk('backup', folder, ...cluster.endpoints(id))).toContain(
        'recorded it in the cluster, for the place',
      );
    await followRollouts();
    await metadctlOk('status', '--wait', ...cluster.endpoints(2));
    for (const [writer, undoer] of [
      [1, 3],
      [3, 1],
    ] as const) {
      const version = versionOf(await cluster.manage(writer, 'PUT', '/v1/data/mistake', 'x'));
      expect((await cluster.manage(undoer, 'POST', '/v1/undo', { version })).status).toBe(200);
    }

    await replace(1, old);
    await writeEveryKind('back', [1, 2]);
    await replace(1, METAD);
    await replace(2, METAD);
    await lead(1);
    await needSnapshot(3);
    await writeEveryKind('after-snapshot', [3, 2]);

    // One node holds the feature level, so that the whole cluster can be rolled back.
    await replace(3, METAD, '--max_feature_level', '10');
    await served();
    await restoreAndBackUp(folder);
    await stream.stop();
    const { content } = await agreedState(cluster);
    expect(findLoss(stream.writes, content)).toEqual([]);
    for (const id of [2, 3]) expect(await rowsOf(id)).toEqual(await rowsOf(1));
    expect((await cluster.manage(2, 'POST', '/v1/undo', { version: 1 })).status).toBe(200);
    await expectNoFalseAlarm(cluster);

    expect((await cluster.metrics(1)).Ok.feature_level).toBe(10);
    for (const id of [1, 2, 3]) await replace(id, old);
    await writeEveryKind('all-back', [1, 2]);
    expect(findLoss(stream.writes, (await agreedState(cluster)).content)).toEqual([]);

    for (const id of [1, 2, 3]) await replace(id, METAD);
    await untilHighestLevel(cluster);
    expect((await cluster.metrics(1)).Ok.feature_level).toBe(11);
    await writeEveryKind('again', [1, 2]);
    expect(findLoss(stream.writes, (await agreedState(cluster)).content)).toEqual([]);
    await expectNoFalseAlarm(cluster);
  },
);

test(
  'both releases of metadctl change hosts, and nodes of both releases store the same rows',
  ROLLING,
  async () => {
    for (const id of [2, 3]) cluster.install(id, buildPreviousRelease().metad);
    await cluster.form(3);
    for (const id of [1, 2]) {
      await lead(id);
      await leaseAddress(id);
    }
    await usePreviousMetadctl();
    expect(await rowsOf(1)).toEqual(await rowsOf(2));
    await upgradeTenants();
  },
);

test.for(isLong ? ['--manage_token', '--cluster_token'] : ['--manage_token'])(
  'a cluster with only %s is healthy after each node is upgraded',
  ROLLING,
  async (flag) => {
    const token = '0f8fad5bd9cb469fa16570867728950e';
    for (const id of [1, 2, 3]) {
      await cluster.add(id, flag, token);
      cluster.install(id, buildPreviousRelease().metad);
    }
    await cluster.form(3);
    cluster.useToken(token);
    for (const id of cluster.ids) {
      await replace(id, METAD);
      await waitUntil(() => cluster.write(id, 'upgraded', `${id}`).then(() => true), 'a write');
      for (const asked of cluster.ids) {
        const { cluster: nodes } = cluster.client([asked], { token });
        await waitUntil(async () => (await nodes.members()).others.length === 2, 'the status of all members');
      }
    }
    expect((await send({ port: cluster.node(1).ports.cluster, path: '/read-all' })).status).toBe(401);
  },
);

test(
  "a credential's retry is applied once, at nodes of both releases and after the upgrade",
  ROLLING,
  async () => {
    const admin = '0f8fad5bd9cb469fa16570867728950e';
    for (const id of [1, 2, 3]) {
      await cluster.add(id, '--manage_token', admin, '--cluster_token', admin);
      cluster.install(id, buildPreviousRelease().metad);
    }
    await cluster.form(3);
    cluster.useToken(admin);
    const create = async (name: string) => {
      const reply = await cluster.manage(1, 'PUT', `/v1/credentials/${name}`, { scopes: { write: true } });
      return (json(reply) as { token: string }).token;
    };
    const [ann, bob] = [await create('ann'), await create('bob')];
    const put = (id: number, token: string, key: string, value = key) =>
      send({
        port: cluster.node(id).ports.manage,
        method: 'PUT',
        path: '/v1/data/keyed',
        headers: { Authorization: `Bearer ${token}`, 'Idempotency-Key': key },
        body: JSON.stringify(value),
      });
    const versions = new Map<string, number>();
    /** Writes through each node, then retries all writes so far at each node. A second apply would undo the last write. */
    const writeAndRetry = async (phase: string) => {
      await cluster.converged();
      for (const id of cluster.ids)
        versions.set(`${phase}-${id}`, versionOf(await put(id, ann, `${phase}-${id}`)));
      const last = versionOf(await cluster.manage(1, 'PUT', '/v1/data/keyed', 'last'));
      for (const id of cluster.ids) {
        for (const [key, version] of versions) {
          const retry = await put(id, ann, key);
          const seen = [retry.status, retry.headers['idempotency-replayed'], versionOf(retry)];
          expect(seen, `${key} at node ${id}, ${phase}`).toEqual([200, 'true', version]);
        }
        const read = await cluster.manage(id, 'GET', '/v1/data/keyed');
        expect([json(read), versionOf(read)]).toEqual(['last', last]);
      }
    };
    await writeAndRetry('before');

    await replace(1, METAD);
    for (const leader of [1, 2]) {
      await lead(leader);
      await writeAndRetry(`leader-${leader}`);
    }

    for (const id of [2, 3]) await replace(id, METAD);
    // Each credential has its own keys.
    expect((await put(1, bob, 'leader-1-1', 'other')).status).toBe(200);
    await writeAndRetry('after');
  },
);
