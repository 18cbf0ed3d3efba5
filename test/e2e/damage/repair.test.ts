import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { verifyBackup } from '@metad/kv-store/internal';
import { beforeAll, describe, expect, test } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { compareAll, damage, repaired, replaceUnnoticed, statusOf, verdictsOf } from '../../harness/disks.ts';
import { json, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const [RIGHT, WRONG] = ['10.0.0.40', '10.0.0.41'];
const FAST = ['--drain_time', '0'];
const ON_REQUEST = [...FAST, '--compare_interval', '0'];
const flip = (file: string) => replaceUnnoticed(file, RIGHT, WRONG);

describe('three voters', () => {
  const cluster = useCluster();
  const backupOf = async (id: number) => {
    const reply = await fetch(`http://127.0.0.1:${cluster.node(id).ports.cluster}/backup`);
    const file = join(cluster.scratch('backup'), 'one.backup');
    writeFileSync(file, await reply.bytes());
    return { status: reply.status, file };
  };

  beforeAll(async () => {
    await cluster.form(3, ...ON_REQUEST);
    await cluster.write(1, 'dns', RIGHT);
  });

  test('a comparison of equal nodes makes no version, and confirms a backup', async () => {
    await cluster.converged();
    const version = await cluster.version(1);
    const comparison = await compareAll(cluster);
    expect([comparison.result, verdictsOf(comparison)]).toEqual([
      'equal',
      { 1: 'agrees', 2: 'agrees', 3: 'agrees' },
    ]);
    const { confirmedBy } = verifyBackup((await backupOf(2)).file);
    expect(confirmedBy).toContain(2);
    expect(confirmedBy.length).toBeGreaterThanOrEqual(2);
    expect(await cluster.version(1)).toBe(version);
  });

  test('a node compares by itself after its start, repairs a flipped bit, and keeps the replaced state', async () => {
    await damage(cluster, 1, flip, ...FAST, '--compare_interval', '1s');
    const { last_repair } = await repaired(cluster, 1);
    expect(last_repair?.reason).toMatch(
      /^its database rows at log index \d+ differ from those of nodes 2 and 3$/,
    );
    expect(await cluster.read(1, 'dns')).toBe(RIGHT);
    const kept = join(cluster.node(1).dataDir, 'damaged-state.db');
    await waitUntil(() => existsSync(kept), 'the kept state');
    expect(readFileSync(kept).includes(WRONG)).toBe(true);
    expect((await compareAll(cluster)).result).toBe('equal');
    for (const id of [2, 3]) expect((await statusOf(cluster, id)).last_repair).toBeNull();
    await cluster.stop(1);
    await cluster.start(1, ...ON_REQUEST);
  });

  test('a damaged leader gives no backup, ends its long polls, steps down, and repairs itself', async () => {
    await compareAll(cluster);
    await damage(cluster, 2, flip, ...ON_REQUEST);
    await cluster.ready(2);
    await waitUntil(async () => {
      await cluster.post(3, '/transfer-leader', 2);
      return (await cluster.leader()) === 2;
    }, 'node 2 as the leader');
    expect(await cluster.read(2, 'dns')).toBe(WRONG);
    await cluster.manage(2, 'PUT', '/v1/rule', { '10.0.0.5': [{ path: '/', mode: 1 }] });
    const version = await cluster.version(2);
    const poll = cluster.metadata(2, `/dns?wait=true&prev_version=${version}`, '10.0.0.5').catch(() => null);
    expect((await backupOf(2)).status).toBe(503);
    expect((await poll)?.text ?? '').not.toContain(WRONG);
    await repaired(cluster, 2);
    expect(await cluster.leader()).not.toBe(2);
    expect(json(await cluster.metadata(2, '/dns', '10.0.0.5'))).toBe(RIGHT);
  });

  test('a node with a truncated state keeps the quorum, and is repaired once a quorum confirms the rows', async () => {
    await cluster.converged();
    await cluster.stop(1);
    await damage(cluster, 3, (file) => truncateSync(file, 10_000), ...ON_REQUEST);
    await waitUntil(
      () => cluster.write(2, 'meanwhile', 'written').then(() => true),
      'a write with nodes 2 and 3',
    );
    expect(
      await waitUntil(async () => (await statusOf(cluster, 2)).repairing?.[0], 'a request for a repair'),
    ).toBe(3);
    const ask = (path: string) => send({ port: cluster.node(3).ports.manage, path });
    expect((await ask('/ready')).text).toContain('this node is waiting for a repair, because');
    // The placeholder has neither data nor credentials.
    expect([(await ask('/v1/data')).status, (await cluster.post(3, '/read', 'dns')).status]).toEqual([
      503, 503,
    ]);
    await cluster.start(1, ...ON_REQUEST);
    await repaired(cluster, 3);
    expect([await cluster.read(3, 'dns'), await cluster.read(3, 'meanwhile')]).toEqual([RIGHT, 'written']);
  });

  test('an erase removes the kept state', async () => {
    const kept = join(cluster.node(1).dataDir, 'damaged-state.db');
    expect(existsSync(kept)).toBe(true);
    await cluster.write(1, 'meanwhile', 'again');
    expect((await cluster.manage(1, 'POST', '/v1/erase', { path: '/meanwhile' })).status).toBe(200);
    await waitUntil(async () => (await statusOf(cluster, 1)).last_repair?.kept_file === null, 'the erase');
    expect(existsSync(kept)).toBe(false);
    expect((await compareAll(cluster)).result).toBe('equal');
  });

  test('a node that is damaged again soon goes into quarantine, and says why', async () => {
    await damage(cluster, 1, flip, ...ON_REQUEST);
    await cluster.ready(1);
    await waitUntil(async () => {
      await cluster.client([2]).cluster.compare();
      return (await statusOf(cluster, 1)).state === 'Shutdown';
    }, 'the quarantine');
    expect(readFileSync(join(cluster.node(1).dataDir, 'quarantined.txt'), 'utf8')).toMatch(
      /differ from those of nodes 2 and 3, and the node will not repair itself: it was repaired less than an hour ago/,
    );
  });
});

describe('a damaged leader, while a voter is replaced', () => {
  const cluster = useCluster();
  const flags = [...ON_REQUEST, '--snapshot_keep_entries', '0'];

  test('its copy is no second witness, and the operator can choose', async () => {
    await cluster.form(3, ...flags);
    await cluster.write(1, 'dns', RIGHT);
    await damage(cluster, 1, flip, ...flags);
    await cluster.ready(1);
    await cluster.stop(3);
    await waitUntil(async () => {
      await cluster.post(2, '/transfer-leader', 1);
      return (await cluster.leader()) === 1;
    }, 'node 1 as the leader');
    await waitUntil(async () => {
      await cluster.post(1, '/snapshot', null);
      return (await cluster.metrics(1)).Ok.purged !== null;
    }, 'a compacted log');
    await cluster.add(4);
    cluster.launch(4, '--standby', ...flags);
    await cluster.listening(4);
    expect(await cluster.addLearner(1, 4)).toHaveProperty('Ok');
    await cluster.ready(4);
    expect(await cluster.changeMembership(1, [1, 2, 4])).toHaveProperty('Ok');

    const dispute = await compareAll(cluster);
    expect([dispute.result, verdictsOf(dispute)]).toEqual([
      'disputed',
      { 1: 'disputed', 2: 'disputed', 4: 'disputed' },
    ]);
    expect(dispute.nodes[4]).toMatchObject({ hash: dispute.nodes[1]?.hash, unconfirmed_copy_of: 1 });
    expect(await Promise.all([1, 2, 4].map((id) => cluster.read(id, 'dns')))).toEqual([WRONG, RIGHT, WRONG]);

    const choice = await cluster.client([2]).cluster.compare({ trust: 2 });
    expect(verdictsOf(choice)).toEqual({ 1: 'outvoted', 2: 'agrees', 4: 'outvoted' });
    for (const id of [1, 4]) await repaired(cluster, id);
    expect(await Promise.all([1, 2, 4].map((id) => cluster.read(id, 'dns')))).toEqual([RIGHT, RIGHT, RIGHT]);
    expect((await compareAll(cluster)).result).toBe('equal');
    expect(await statusOf(cluster, 2)).toMatchObject({ last_repair: null });
    expect(await statusOf(cluster, 4)).toMatchObject({ unconfirmed_copy_of: null });
  });
});
