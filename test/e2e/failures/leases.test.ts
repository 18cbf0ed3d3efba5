import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json, send } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY } from '../../runner/skips.ts';

/** Raise it to 10000 for the full size. */
const CROWD = Number(process.env.LEASE_CROWD ?? 600);

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(3);
  await untilHighestLevel(cluster);
});

function lock(...args: readonly string[]): ScriptProcess {
  const endpoints = cluster.ids.map((id) => `127.0.0.1:${cluster.node(id).ports.manage}`).join(',');
  return new ScriptProcess(METADCTL, ['lock', ...args], { METADCTL_ENDPOINTS: endpoints });
}

function isRunning(pid: number): boolean {
  return (
    readdirSync('/proc').includes(String(pid)) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  );
}

function hasConnection({ pid }: ScriptProcess): boolean {
  const connections = readFileSync('/proc/net/tcp', 'utf8');
  return readdirSync(`/proc/${pid}/fd`).some((name) => {
    const file = statSync(`/proc/${pid}/fd/${name}`, { throwIfNoEntry: false });
    return file?.isSocket() && connections.includes(` ${file.ino} `);
  });
}

test("lock passes on the token and the command's status, and does not run a command without the lease", async () => {
  const { leases } = cluster.client();
  const held = await leases.acquire('/once', { ttlMs: 60_000 });
  const refused = lock('/once', '--wait', '0s', '--', 'echo', 'ran');
  const waiting = lock('/once', '--', 'sh', '-c', 'echo "got $METAD_LEASE_ID $METAD_LEASE_TOKEN"; exit 7');
  expect([(await refused.exited).code, refused.log]).toEqual([
    4,
    expect.stringMatching(/^metadctl: somebody else/),
  ]);
  await held.release();
  expect([(await waiting.exited).code, waiting.log]).toEqual([
    7,
    expect.stringMatching(/^got (\d+)\/once \1\n/),
  ]);
  expect(await leases.get('/once')).toBeNull();
});

test.concurrent.for(['SIGKILL', 'SIGSTOP'] as const)(
  'after %s for metadctl, its command has ended before a waiting client gets the lease',
  // Vitest writes `concurrent` into these options, which other files share.
  { ...LINUX_ONLY },
  async (signal) => {
    const holder = lock(
      `/${signal}`,
      '--ttl',
      '4s',
      '--',
      'sh',
      '-c',
      'trap "" TERM; sleep 60 & echo "child $!"; wait',
    );
    const child = Number(await waitUntil(() => /child (\d+)/.exec(holder.log)?.[1], 'the command'));
    const next = cluster.client().leases.acquire(`/${signal}`, { ttlMs: 60_000 });
    holder.signal(signal);
    await (await next).release();
    expect(isRunning(child)).toBe(false);
    expect((await holder.end('SIGCONT')).code).toBe(signal === 'SIGSTOP' ? 4 : null);
  },
);

test.concurrent('the children of a killed command end before the release', { ...LINUX_ONLY }, async () => {
  const holder = lock('/orphan', '--', 'sh', '-c', 'sleep 60 >/dev/null 2>&1 & echo "child $!"; kill -9 $$');
  expect((await holder.exited).code).toBe(137);
  expect(isRunning(Number(/child (\d+)/.exec(holder.log)?.[1]))).toBe(false);
});

test.concurrent('no command starts if the watchdog has died during the wait', { ...LINUX_ONLY }, async () => {
  const held = await cluster.client().leases.acquire('/unguarded', { ttlMs: 60_000 });
  const waiting = lock('/unguarded', '--', 'echo', 'ran');
  const children = () => readFileSync(`/proc/${waiting.pid}/task/${waiting.pid}/children`, 'utf8');
  const watchdog = Number(await waitUntil(() => children() || undefined, 'the watchdog'));
  await waitUntil(() => hasConnection(waiting), 'the request for the lease');
  process.kill(watchdog, 'SIGKILL');
  await waitUntil(() => children() === '', 'the end of the watchdog');
  await held.release();
  expect([(await waiting.exited).code, waiting.log]).toEqual([
    1,
    expect.stringMatching(/^metadctl: the process/),
  ]);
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
  await next.release();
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
