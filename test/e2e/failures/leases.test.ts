import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { json } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { METADCTL, ScriptProcess } from '../../harness/script-process.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY } from '../../skips.ts';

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

test('an export omits the values of a lease', async () => {
  const { leases, data } = cluster.client();
  const lease = await leases.acquire('/exported', { ttlMs: 60_000 });
  await data.merge('/app', { kept: 'permanent' });
  await data.merge('/app', { leader: 'transient' }, { lease });
  const folder = cluster.scratch('export');
  await metadctlOk('export', folder, ...cluster.endpoints(1));
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.yaml'),
  );
  const text = files.map((name) => readFileSync(join(folder, name), 'utf8')).join();
  expect([text.includes('permanent'), text.includes('transient')]).toEqual([true, false]);
  await lease.release();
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
