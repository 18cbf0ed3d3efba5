import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';

/** Raise it to 10000 for the full size. */
const CROWD = Number(process.env.LEASE_CROWD ?? 600);

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(3);
  await untilHighestLevel(cluster);
});

test('a lease that is not renewed passes on after its duration, never before', async () => {
  const [first = 0, second = 0] = cluster.ids;
  const sentAt = performance.now();
  const { token } = json(await cluster.manage(first, 'POST', '/v1/leases/dead', { ttl: 1 })) as {
    token: number;
  };
  const grantedAt = performance.now();
  const next = await cluster.client([second]).leases.acquire('/dead', { ttlMs: 60_000 });
  console.info(`takeover: ${Math.round(performance.now() - grantedAt - 1000)} ms after the duration`);
  expect(performance.now() - sentAt).toBeGreaterThan(1000);
  expect(next.token).toBeGreaterThan(token);
  const { text } = await send({ port: cluster.node(second).ports.manage, path: '/metrics' });
  expect(text).toContain('\nmetad_leases_expired_total 1\n');
  await next.release();
});

test('six workers on three nodes take turns in the order of their arrival, and the metrics count them', async () => {
  const acquire = (worker: number) =>
    cluster.client([1 + (worker % 3)]).leases.acquire('/turns', { ttlMs: 600_000, holder: `${worker}` });
  const { leases, data } = cluster.client();
  const queue: ReturnType<typeof acquire>[] = [];
  const enqueue = async (worker: number) => {
    queue.push(acquire(worker));
    await waitUntil(async () => (await leases.get('/turns'))?.waiters?.length === queue.length, 'the waiter');
  };
  let lease = await acquire(0);
  for (const worker of [1, 2, 3, 4, 5]) await enqueue(worker);
  await data.replace('/turns', 'held', { lease });
  await cluster.converged();
  const { text } = await send({ port: cluster.node(1).ports.manage, path: '/metrics' });
  for (const line of ['leases 1', 'lease_waiters 5', 'lease_values 1'])
    expect(text).toContain(`\nmetad_${line}\n`);
  for (let turn = 0; turn < 18; turn += 1) {
    expect((await leases.get('/turns'))?.holder).toBe(`${turn % 6}`);
    await lease.release();
    lease = (await queue.shift()) ?? lease;
    if (turn < 12) await enqueue(turn % 6);
  }
});

test('metadctl makes the value of a lease permanent if it is told to write that value, and otherwise never', async () => {
  const { leases, data } = cluster.client();
  const lease = await leases.acquire('/exported', { ttlMs: 60_000 });
  await data.merge('/app', { kept: 'permanent', old: 'x' });
  await data.merge('/app', { leader: 'transient', put: '1', applied: '2' }, { lease });
  const folder = cluster.scratch('export');
  await metadctlOk('export', folder, ...cluster.endpoints(1));
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.yaml'),
  );
  const text = files.map((name) => readFileSync(join(folder, name), 'utf8')).join();
  expect([text.includes('permanent'), text.includes('transient')]).toEqual([true, false]);
  const file = join(cluster.scratch('apply'), 'state.yaml');
  writeFileSync(file, 'data: { app: { applied: "2" } }');
  await metadctlOk('put', '/app/put', '1', ...cluster.endpoints(1));
  await metadctlOk('apply', file, '--yes', ...cluster.endpoints(1));
  const edit = new ScriptProcess(METADCTL, ['edit', '/app', ...cluster.endpoints(1)], {
    VISUAL: 'sed -i /old/d',
  });
  expect((await edit.exited).code, edit.log).toBe(0);
  await lease.release();
  expect(Object(await data.get('/app')).value).toEqual({ kept: 'permanent', put: '1', applied: '2' });
});

test('the write of the cluster port refuses a fence instead of ignoring it', async () => {
  const headers = { 'X-Metad-If-Lease': '1/l' };
  const body = JSON.stringify({ Put: { key: 'k', value: 'v' } });
  const reply = await send({
    port: cluster.node(1).ports.cluster,
    method: 'POST',
    path: '/write',
    headers,
    body,
  });
  expect([reply.status, reply.headers['x-metad-error']]).toEqual([
    400,
    expect.stringContaining('cannot depend'),
  ]);
});

test(`when ${CROWD} leases end at once, there is no election, and guests are served`, {
  timeout: 300_000,
}, async () => {
  const client = cluster.client();
  await client.hosts.put('guest', { addresses: ['10.0.0.1'], cloudInit: { 'user-data': '#!/bin/sh\n' } });
  const leader = await cluster.leader();
  const term = (await cluster.metrics(leader)).Ok.current_term;
  const endsAt = performance.now() + 3000 + CROWD * 4;
  let next = 0;
  const acquire = async () => {
    for (let at = next++; at < CROWD; at = next++) {
      const ttl = Math.max((endsAt - performance.now()) / 1000, 3);
      const lease = json(await cluster.manage(leader, 'POST', `/v1/leases/crowd/${at}`, { ttl })) as {
        id: string;
      };
      await client.data.replace(`/crowd/${at}`, 'up', { lease });
    }
  };
  await Promise.all(Array.from({ length: 32 }, acquire));
  const statuses = new Set<number>();
  await waitUntil(
    async () => {
      statuses.add((await cluster.metadata(leader, '/latest/user-data', '10.0.0.1')).status);
      return (await client.data.firstLeaves('/crowd', { pageSize: 1 })).leaves.length === 0;
    },
    'the end of all leases',
    200_000,
  );
  expect([[...statuses], (await cluster.metrics(leader)).Ok.current_term]).toEqual([[200], term]);
});

test('a lease of 2 s survives a crash of the leader', async () => {
  const leader = await cluster.leader();
  const client = cluster.client([leader, ...cluster.ids.filter((id) => id !== leader)]);
  const lease = await client.leases.acquire('/survivor', { ttlMs: 2000 });
  await cluster.kill9(leader);
  const killedAt = performance.now();
  await waitUntil(() => lease.signal.aborted || lease.deadline > killedAt + 4000, 'several renewals');
  expect(lease.signal.reason).toBeUndefined();
  await client.data.replace('/fenced', '1', { ifLease: lease });
  await lease.release();
});
