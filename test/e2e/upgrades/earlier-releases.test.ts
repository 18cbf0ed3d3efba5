import { hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { MAX_FEATURE_LEVEL } from '@metad/kv-store';
import { BACKUP_PLACES_LEVEL, BACKUPS_LEVEL, PEER_QUERY_LEVEL } from '@metad/kv-store/internal';
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { PACKAGE_VERSION } from '../../../packages/cluster-api/src/common/process/program.ts';
import { isLong, isShortPass } from '../../effort.ts';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { agreedState, Cluster } from '../../harness/cluster.ts';
import { expectNoFalseAlarm } from '../../harness/comparison.ts';
import {
  buildMetadctl,
  buildRelease,
  RELEASES,
  type Release,
  whyNoReleases,
} from '../../harness/earlier-releases.ts';
import { json, send, versionOf } from '../../harness/http.ts';
import { metadctl, metadctlFailure, metadctlOk } from '../../harness/metadctl.ts';
import { type Description, strictAnswerOf } from '../../harness/openapi.ts';
import { METAD, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, WriteStream } from '../../harness/write-stream.ts';
import { LONG_RUN, skipFor } from '../../skips.ts';

// Clusters of earlier releases are upgraded under load, one node at a time, and go back on the way.

const ALL = Object.keys(RELEASES) as Release[];
/** The short pass takes only the last two releases, and the last one with a lower feature level. */
const lastBelow = ALL.findLastIndex((release) => RELEASES[release].level < MAX_FEATURE_LEVEL);
const releases = isShortPass ? ALL.filter((_, i) => i === lastBelow || i >= ALL.length - 2) : ALL;
const timeout = 20 * 60_000;
const WITH_RELEASES = { ...skipFor(isLong ? whyNoReleases() : LONG_RUN), timeout };
const ROLLING = { ...skipFor(isLong || isShortPass ? whyNoReleases() : LONG_RUN), timeout };
let cluster: Cluster;

beforeAll(() => {
  for (const release of releases) buildRelease(release);
}, 15 * 60_000);

beforeEach(() => {
  cluster = new Cluster();
});

afterEach(({ task }) => {
  if (task.result?.state === 'fail') cluster.printLogs();
  return cluster.close();
});

async function levels(): Promise<number[]> {
  const metrics = await Promise.all(cluster.runningIds.map((id) => cluster.metrics(id)));
  return metrics.map(({ Ok }) => Ok.feature_level);
}

async function highestLevel(): Promise<void> {
  const hasRisen = async () => (await levels()).every((level) => level === MAX_FEATURE_LEVEL);
  await waitUntil(hasRisen, `all nodes at level ${MAX_FEATURE_LEVEL}`);
}

async function replace(id: number, metad: string, ...flags: readonly string[]): Promise<void> {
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
async function followRollouts(release: Release): Promise<void> {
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
  if (release === '0.4.0') {
    // That release does not know what it has sent before its last response, and counts no guests.
    expect(await countsAt(1, missed)).toMatchObject({ delivered: 0, behind: 1, unknown: 1 });
    const silent = [2, 3].map((node) => ({ node, reason: 'its release is too old to count guests' }));
    expect(await guestsAt(1)).toMatchObject({ networks: [{ served: 1 }], silent });
    return;
  }
  for (const id of [1, 2]) {
    expect(await countsAt(id, missed)).toMatchObject({ delivered: 0, behind: 2, unknown: 0 });
    expect(await guestsAt(id)).toMatchObject({ networks: [{ served: 2, refused: 0 }], silent: [] });
  }
  // Both guests were failing before. Release 0.5.0 does not know that, but must read the new node's page all the same.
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
  const [atNew, atOld, verdict] =
    release === '0.5.0'
      ? ['2 failed (1 failing before)', '2 failed', 'failed on web-1 at the step check']
      : [
          '2 failed (2 failing before)',
          '2 failed (2 failing before)',
          'failing before it: web-0 at the step',
        ];
  expect((await metadctl(...gate(1))).output).toContain(`${atNew}, 0 delivered`);
  expect((await metadctl(...gate(2))).output).toContain(`${atOld}, 0 delivered`);
  const older = new ScriptProcess(buildMetadctl(release), gate(1));
  expect([(await older.exited).code, older.log]).toEqual([1, expect.stringContaining(verdict)]);
}

/** Node 1 is new, and node 2 is old. The cluster records their backups from level 5 on, and by place from 6 on. */
async function backUpEarly(folder: string, release: Release): Promise<void> {
  const backUp = (id: number, ...flags: string[]) =>
    metadctlOk('backup', folder, ...flags, ...cluster.endpoints(id));
  const hasPlaces = RELEASES[release].level >= BACKUP_PLACES_LEVEL;
  if (!hasPlaces) {
    const retire = ['backup-place', 'retire', 'any', ...cluster.endpoints(1)];
    expect(await metadctlFailure(...retire)).toContain('need feature level 6');
    await expect(cluster.client([1]).cluster.retireBackupPlace('any')).rejects.toThrow(
      'needs feature level 6',
    );
  }
  if (RELEASES[release].level >= BACKUPS_LEVEL) {
    for (const id of [1, 2])
      expect(await backUp(id)).toContain(`recorded it in the cluster${hasPlaces ? ', for the place' : '\n'}`);
    return;
  }
  expect(await backUp(1)).toContain(
    'not recorded in the cluster, so metadctl status does not show it: recording a backup needs feature level 5',
  );
  // That release has no backups on its manage port.
  if (release === '0.1.0') return;
  expect(await backUp(2, '--keep', '1')).toMatch(
    /not recorded in the cluster, so metadctl status does not show it: the node runs an earlier release.*older ones remain/s,
  );
  expect(await backUp(2, '--every', '366d')).toMatch(/^skipped/);
}

/** A backup from before the upgrade becomes a cluster, which rises to the level and records its own. */
async function backUpLate(folder: string): Promise<void> {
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

/** Node 1 is new, and node 2 is old. Neither takes a PATCH, which the old one would apply as a replacement. */
async function patchNetworkEarly(): Promise<void> {
  await cluster.client([1]).networks.put('red', { maxLag: 5, holdUnregistered: true });
  const patch = (id: number) => cluster.client([id]).networks.patch('red', { reports: true });
  await expect(patch(1)).rejects.toThrow('needs feature level 7');
  await expect(patch(2)).rejects.toThrow('upgrade it');
  expect(await cluster.client([2]).dryRun.networkPatch('red', { reports: true })).toBeNull();
}

/** All nodes are new. Concurrent patches keep each other's settings, and so does the old metadctl. */
async function patchNetworkLate(release: Release): Promise<void> {
  expect(await cluster.client([2]).dryRun.networkPatch('red', { reports: true })).toMatchObject({
    records: [{ after: { maxLag: 5, reports: true } }],
  });
  await Promise.all([
    cluster.client([1]).networks.patch('red', { reports: true }),
    cluster.client([3]).networks.patch('red', { session: 'reported' }),
  ]);
  const line = ['network', 'set', 'red', '--proxies', '10.0.9.1', ...cluster.endpoints(2)];
  const older = new ScriptProcess(buildMetadctl(release), line);
  expect((await older.exited).code, older.log).toBe(0);
  expect(await cluster.client([2]).networks.get('red')).toMatchObject({
    value: { maxLag: 5, holdUnregistered: true, reports: true, session: 'reported', proxies: ['10.0.9.1'] },
  });
}

/** Node 1 is new, and node 2 is old. */
async function useProfileEarly(): Promise<void> {
  await expect(cluster.client([1]).profiles.put('web', {})).rejects.toThrow('needs feature level 7');
  await cluster.client([1]).data.merge('/profiles/web', { port: '80' });
  await cluster.client([1]).hosts.put('shared', { addresses: ['10.0.8.1'], profiles: [] });
  for (const id of [1, 2]) expect((await cluster.metadata(id, '/self/profile', '10.0.8.1')).status).toBe(404);
}

/** All nodes are new. The old metadctl neither drops a host's profiles, nor copies their files into it. */
async function useProfileLate(release: Release): Promise<void> {
  const manage = cluster.client([1]);
  await manage.profiles.put('web', { cloudInit: { 'user-data': '#cloud-config\nweb: 1\n' } });
  await manage.hosts.patch('shared', { profiles: ['web'] });
  const folder = cluster.scratch('older-tool');
  writeFileSync(join(folder, 'meta-data'), 'role: web\n');
  writeFileSync(join(folder, 'hosts.csv'), 'name,address\nshared,10.0.8.1\n');
  const older = async (line: string) => {
    const tool = new ScriptProcess(buildMetadctl(release), [...line.split(' '), ...cluster.endpoints(2)]);
    return { code: (await tool.exited).code, log: tool.log };
  };
  for (const line of [
    'host show shared',
    `host edit shared --path role=/roles/web --cloud-init ${folder}/meta-data`,
    'host add shared 10.0.8.2',
    'host remove 10.0.8.2',
    `apply ${folder}/hosts.csv --yes`,
    'history',
  ])
    expect(await older(line), line).toMatchObject({ code: 0 });
  expect(await older(`export ${folder}/export`)).toEqual({
    code: 1,
    log: expect.stringContaining('profiles'),
  });
  expect(await manage.hosts.get('shared')).toMatchObject({
    value: { profiles: ['web'], files: ['meta-data'] },
  });
  await cluster.converged();
  expect((await cluster.metadata(3, '/nocloud/user-data', '10.0.8.1')).text).toContain('web: 1');
  expect((await cluster.metadata(3, '/self/profile/port', '10.0.8.1')).text).toContain('80');
}

test.for(releases)(
  'a cluster of release %s is upgraded, and can go back until the last node',
  ROLLING,
  async (release) => {
    const old = buildRelease(release);
    const level: number = RELEASES[release].level;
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
    expect(await levels()).toEqual([level, level, level]);
    const status = await metadctlOk('status', '--wait', ...cluster.endpoints(1));
    expect(status.split('\n').filter((line) => /^\d/.test(line))).toEqual(
      [PACKAGE_VERSION, release, release].map((one) => expect.stringContaining(` ${one} `)),
    );
    await checkMemberStatuses();
    const folder = cluster.scratch('backups');
    await backUpEarly(folder, release);
    if (release === '0.6.0') await patchNetworkEarly();
    const { silent } = await cluster.client([1]).audience.requests();
    if (level >= PEER_QUERY_LEVEL) await followRollouts(release);
    else {
      expect(silent).toEqual([2, 3].map((node) => ({ node, reason: 'its release has no request log' })));
      await expect(cluster.client([2]).audience.requests()).rejects.toThrow(
        'has no /v1/requests; upgrade it',
      );
    }
    if (release === '0.1.0') {
      expect(await metadctlFailure('status', ...cluster.endpoints(2))).toContain('release 0.1.0');
      const early = await cluster.manage(1, 'POST', '/v1/undo', { version: 1 });
      expect([early.status, early.text]).toEqual([409, expect.stringContaining('upgrade')]);
    } else {
      await metadctlOk('status', '--wait', ...cluster.endpoints(2));
      for (const [writer, undoer] of [
        [1, 3],
        [3, 1],
      ] as const) {
        const version = versionOf(await cluster.manage(writer, 'PUT', '/v1/data/mistake', 'x'));
        expect((await cluster.manage(undoer, 'POST', '/v1/undo', { version })).status).toBe(200);
      }
    }

    if (release === '0.6.0') await useProfileEarly();
    await replace(1, old);
    await writeEveryKind('back', [1, 2]);
    await replace(1, METAD);
    await replace(2, METAD);
    await lead(1);
    await needSnapshot(3);
    await writeEveryKind('after-snapshot', [3, 2]);
    expect(await levels()).toEqual([level, level, level]);

    await replace(3, METAD);
    await highestLevel();
    await served();
    if (release === '0.6.0') await patchNetworkLate(release);
    if (release === '0.6.0') await useProfileLate(release);
    await backUpLate(folder);
    await stream.stop();
    const { content } = await agreedState(cluster);
    expect(findLoss(stream.writes, content)).toEqual([]);
    for (const id of [2, 3]) expect(await rowsOf(id)).toEqual(await rowsOf(1));
    expect((await cluster.manage(2, 'POST', '/v1/undo', { version: 1 })).status).toBe(200);
    await expectNoFalseAlarm(cluster);

    if (level === MAX_FEATURE_LEVEL) {
      // The level has not risen, so the whole cluster can still go back.
      for (const id of [1, 2, 3]) await replace(id, old);
      await writeEveryKind('all-back', [1, 2]);
      expect(findLoss(stream.writes, (await agreedState(cluster)).content)).toEqual([]);
      return;
    }
    await cluster.stop(3);
    cluster.install(3, old);
    expect(await cluster.launch(3).exited).toMatchObject({ code: 1 });
    await expect
      .poll(() => cluster.process(3).log)
      .toMatch(new RegExp(`feature level ${MAX_FEATURE_LEVEL}, but .* up to ${level}`));
  },
);

test(
  'hosts change alike on nodes of 0.3.0 and new ones, and a dry run writes on neither',
  WITH_RELEASES,
  async () => {
    for (const id of [1, 2, 3]) {
      await cluster.add(id);
      cluster.install(id, buildRelease('0.3.0'));
    }
    await cluster.form(3);
    await replace(1, METAD);
    const run = (id: number, line: string) => metadctl(...line.split(' '), ...cluster.endpoints(id));
    const lease = async (id: number, name: string, last: number) => {
      const [red, blue] = [`10.0.0.${last}@red`, `10.0.0.${last}@blue`];
      for (const line of [
        `host add ${name} ${blue} ${red} --path role=/roles/web`,
        `host edit ${red} --forbid /roles/web/secret`,
        `host release ${name} ${red}`,
        `host bind ${name} ${red}`,
        `host add ${name}-2 ${blue} --take-over`,
      ]) {
        const version = await cluster.version(id);
        expect(await run(id, `${line} --dry-run`), line).toMatchObject({ code: 0 });
        expect(await cluster.version(id)).toBe(version);
        expect(await run(id, line), line).toMatchObject({ code: 0 });
      }
      const { rules } = await cluster.client([id]).rules.get({ hosts: [red] });
      const undone = await run(id, `undo ${await cluster.version(id)} --yes`);
      return { isRestricted: rules[red]?.some(({ mode }) => mode === 0), isUndone: undone.code === 0 };
    };
    for (const id of [1, 2]) {
      await lead(id);
      expect(await lease(id, `early-${id}`, id)).toEqual({ isRestricted: false, isUndone: false });
    }
    expect((await run(2, 'put /a 1 --dry-run')).output).toContain('release cannot preview writes');
    await cluster.converged();
    expect(await rowsOf(1)).toEqual(await rowsOf(2));

    for (const id of [2, 3]) await replace(id, METAD);
    await highestLevel();
    expect(await lease(2, 'late', 9)).toEqual({ isRestricted: true, isUndone: true });
    await cluster.converged();
    for (const id of [2, 3]) expect(await rowsOf(id)).toEqual(await rowsOf(1));
  },
);

test(
  "a credential's retry is applied once, at nodes of 0.2.0, at new nodes and after the upgrade",
  WITH_RELEASES,
  async () => {
    const admin = '0f8fad5bd9cb469fa16570867728950e';
    for (const id of [1, 2, 3]) {
      await cluster.add(id, '--manage_token', admin, '--cluster_token', admin);
      cluster.install(id, buildRelease('0.2.0'));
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
    // Credentials share their keys until the level rises.
    for (const id of cluster.ids) expect((await put(id, bob, 'leader-1-1', 'other')).status).toBe(422);

    for (const id of [2, 3]) await replace(id, METAD);
    await highestLevel();
    expect((await put(1, bob, 'leader-1-1', 'other')).status).toBe(200);
    await writeAndRetry('after');
  },
);

test(
  'nodes of 0.1.0 with a cluster token are upgraded with `tls_cluster: both`, and encrypt their links in the end',
  WITH_RELEASES,
  async () => {
    const ids = [11, 12, 13];
    const token = ['--cluster_token', 'p9XvQ2mNc7Lr4TzK8sWd'];
    for (const id of ids) {
      await cluster.add(id, ...token);
      cluster.install(id, buildRelease('0.1.0'));
    }
    const members = ids.map((id) => `${id}=${cluster.node(id).addr}`).join(',');
    for (const id of ids) cluster.launch(id, '--initial_cluster', members);
    for (const id of ids) await cluster.ready(id);
    await replace(11, METAD, '--tls_cluster', 'both');
    for (const leader of ['11', '12']) {
      await metadctlOk('transfer-leader', leader, ...cluster.endpoints(11));
      const health = await metadctl('check', 'health', '--output', 'value', ...cluster.endpoints(11));
      expect(health.output).toMatch(/^releases\n/);
      const status = await metadctlOk('status', '--wait', ...cluster.endpoints(11));
      expect(status.match(/ 0\.1\.0 /g)).toHaveLength(2);
    }
    for (const flags of [['--tls_cluster', 'both'], []]) {
      for (const id of ids) {
        await replace(id, METAD, ...flags);
        for (const writer of ids)
          expect((await cluster.manage(writer, 'PUT', `/v1/data/${writer}`, `${id}`)).status).toBe(200);
      }
    }
  },
);

test(
  'a backup of release 0.1.0 is verified and restored, and max_feature_level keeps the way back',
  WITH_RELEASES,
  async () => {
    for (const id of [21, 22]) await cluster.add(id);
    cluster.install(21, buildRelease('0.1.0'));
    await cluster.start(21);
    await cluster.write(21, 'a', '1');
    const backup = await download(21);
    expect(await metadctlOk('verify', backup)).toMatch(/leaves +1/);
    await cluster.start(22, '--restore', backup, '--max_feature_level', '1');
    await replace(22, buildRelease('0.1.0'));
    expect(await cluster.read(22, 'a')).toBe('1');
  },
);

test(
  'a new cluster warns that max_feature_level cannot keep it at the first level',
  WITH_RELEASES,
  async () => {
    await cluster.add(31);
    await cluster.start(31, '--max_feature_level', '1');
    await waitUntil(() => cluster.process(31).log.includes('already at feature level 2'), 'a warning');
  },
);
