import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { descendantsOf } from '../../../integrations/metadctl/src/processes/descendants.ts';
import { untilHighestLevel } from '../../faults/feature-level.ts';
import { useCluster } from '../../harness/cluster.ts';
import { metadctlWith } from '../../harness/metadctl.ts';
import { METADCTL, Program, ScriptProcess } from '../../harness/script-process.ts';
import { agreeAfter } from '../../harness/terminal.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { LINUX_ONLY } from '../../runner/skips.ts';

const cluster = useCluster();

beforeAll(async () => {
  await cluster.form(1);
  await untilHighestLevel(cluster);
});

const endpoints = () => ({ METADCTL_ENDPOINTS: `127.0.0.1:${cluster.node(1).ports.manage}` });

function lock(...args: readonly string[]): ScriptProcess {
  return new ScriptProcess(METADCTL, ['lock', ...args], endpoints());
}

function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

/** Starts a daemon as nginx does: with its own session, without its parent, and without the environment. */
const DAEMON = '(setsid env -i sleep 60 >/dev/null 2>&1 & echo "daemon $!.")';

async function daemonOf(holder: Program): Promise<number> {
  return Number(await waitUntil(() => /daemon (\d+)\./.exec(holder.log)?.[1], 'the daemon'));
}

function watchdogOf({ pid }: Program): Promise<number> {
  const isWatchdog = (child: number) => readFileSync(`/proc/${child}/cmdline`, 'utf8').includes('watchdog');
  return waitUntil(() => descendantsOf(Number(pid)).find(isWatchdog), 'the watchdog');
}

describe.concurrent('the processes of lock', { ...LINUX_ONLY }, () => {
  test("it passes on the token and the command's status, and runs no command without the lease", async () => {
    const { leases } = cluster.client();
    const held = await leases.acquire('/once', { ttlMs: 60_000 });
    const refused = lock('/once', '--wait', '0s', '--', 'echo', 'ran');
    const waiting = lock('/once', '--', 'sh', '-c', 'echo "got $METAD_LEASE_ID $METAD_LEASE_TOKEN"; exit 7');
    expect([(await refused.exited).code, refused.log]).toEqual([
      4,
      'metadctl: the lease /once was not free in time, so the command was not started; metadctl lease list /once shows the holder\n',
    ]);
    await held.release();
    expect([(await waiting.exited).code, waiting.log]).toEqual([
      7,
      expect.stringMatching(/^got (\d+)\/once \1\n$/),
    ]);
    expect(await leases.get('/once')).toBeNull();
  });

  test.for([
    ['SIGKILL', 'metadctl'],
    ['SIGSTOP', 'metadctl'],
    ['SIGKILL', 'the job'],
    ['SIGSTOP', 'the job'],
  ] as const)(
    'after %s for %s, all have ended before the next client gets the lease',
    async ([signal, target]) => {
      const name = `/${signal}/${target.length}`;
      const command = ['lock', name, '--ttl', '4s', '--', 'sh', '-c', `trap "" TERM; ${DAEMON}; sleep 60`];
      const holder = new Program('setsid', [process.execPath, METADCTL, ...command], { env: endpoints() });
      const daemon = await daemonOf(holder);
      const next = cluster.client().leases.acquire(name, { ttlMs: 60_000 });
      const pid = Number(holder.pid);
      const watchdog = await watchdogOf(holder);
      await waitUntil(
        () => readFileSync(`/proc/${watchdog}/status`, 'utf8').includes(`NSsid:\t${watchdog}`),
        'its session',
      );
      process.kill(target === 'metadctl' ? pid : -pid, signal);
      await (await next).release();
      expect(isRunning(daemon)).toBe(false);
      expect((await holder.end('SIGCONT')).code).toBe(signal === 'SIGSTOP' ? 4 : null);
    },
  );

  test.for([
    ['kill -9 $$', 137, false],
    ['exit 3', 3, false],
    ['exit 0', 0, true],
  ] as const)('after %s with status %i, a daemon of the command runs: %s', async ([end, code, survives]) => {
    const holder = lock(`/daemon/${code}`, '--', 'sh', '-c', `${DAEMON}; ${end}`);
    expect((await holder.exited).code).toBe(code);
    const daemon = await daemonOf(holder);
    expect(isRunning(daemon)).toBe(survives);
    if (survives) process.kill(daemon);
  });

  test('it holds the lease for a daemon that ignores SIGTERM, until a signal kills that daemon', async () => {
    const holder = lock('/stubborn', '--', 'sh', '-c', `trap "" TERM; ${DAEMON}; exit 1`);
    await waitUntil(() => holder.log.includes('waiting for the processes of sh'), 'the notice');
    const { leases } = cluster.client();
    expect(await leases.get('/stubborn')).not.toBeNull();
    expect(await holder.end('SIGTERM')).toMatchObject({ signal: 'SIGTERM' });
    expect([isRunning(await daemonOf(holder)), await leases.get('/stubborn')]).toEqual([false, null]);
  });

  test('each signal for metadctl alone reaches the command once, and no debugger opens', async () => {
    const names = ['HUP', 'HUP', 'USR1', 'USR2', 'ALRM', 'QUIT', 'INT', 'INT'];
    const traps = `for name in ${names.join(' ')}; do trap "echo $name" $name; done; trap exit TERM`;
    const holder = lock('/signals', '--', 'sh', '-c', `${traps}; echo ready; while :; do sleep 0.05; done`);
    let expected = 'ready\n';
    for (const name of [...names, 'TERM']) {
      await waitUntil(() => holder.log === expected, JSON.stringify(expected));
      holder.signal(`SIG${name}` as NodeJS.Signals);
      if (name !== 'TERM') expected += `${name}\n`;
    }
    expect([(await holder.exited).code, holder.log]).toEqual([131, expected]);
  });

  test('all are killed before the release if the watchdog dies', async () => {
    const holder = lock('/watchdog', '--', 'sh', '-c', `${DAEMON}; sleep 60`);
    const daemon = await daemonOf(holder);
    process.kill(await watchdogOf(holder), 'SIGKILL');
    expect([(await holder.exited).code, isRunning(daemon)]).toEqual([137, false]);
    expect(holder.log).toContain('killing sh, because');
  });

  test('no command starts if the watchdog has died during the wait', async () => {
    const held = await cluster.client().leases.acquire('/unguarded', { ttlMs: 60_000 });
    const waiting = lock('/unguarded', '--', 'echo', 'ran');
    const watchdog = await watchdogOf(waiting);
    process.kill(watchdog, 'SIGKILL');
    await waitUntil(() => !existsSync(`/proc/${watchdog}`), 'the end of the watchdog');
    await held.release();
    expect([(await waiting.exited).code, waiting.log]).toEqual([
      1,
      expect.stringMatching(/^metadctl: the process/),
    ]);
  });

  test('all are killed when the machine wakes up after the end of the lease', async () => {
    const folder = cluster.scratch('suspension');
    const [clock, slept] = [join(folder, 'clock.cjs'), join(folder, 'slept')];
    // A suspension advances the uptime and the wall clock, but neither the timers nor `performance.now()`.
    writeFileSync(
      clock,
      `const os = require('node:os'), { uptime } = os, { now } = Date;
       const slept = () => (require('node:fs').existsSync(${JSON.stringify(slept)}) ? 3600 : 0);
       os.uptime = () => uptime() + slept();
       Date.now = () => now() + slept() * 1000;`,
    );
    const args = ['lock', '/suspended', '--ttl', '1h', '--', 'sh', '-c', `${DAEMON}; sleep 600`];
    const holder = new ScriptProcess(METADCTL, args, { ...endpoints(), NODE_OPTIONS: `--require ${clock}` });
    const daemon = await daemonOf(holder);
    writeFileSync(slept, '');
    expect([(await holder.exited).code, isRunning(daemon)]).toEqual([4, false]);
  });
});

function run(line: string, leaseId?: string) {
  return metadctlWith({ ...endpoints(), METAD_LEASE_ID: leaseId }, ...line.split(' '));
}

test('a script under lock attaches values to the lease, even unchanged ones', LINUX_ONLY, async () => {
  const { data } = cluster.client();
  await data.merge('/attached/same', '1');
  const puts = ['--lease /attached/same 1', '--lease /attached/new 2', '/attached/kept 3'];
  const script = `${puts.map((args) => `"$@" put ${args} >/dev/null`).join('; ')}; "$@" lease list /attaching`;
  const holder = lock('/attaching', '--', 'sh', '-c', script, 'sh', process.execPath, METADCTL);
  expect([(await holder.exited).code, holder.log]).toEqual([
    0,
    expect.stringContaining('/attached/new, /attached/same\n'),
  ]);
  expect(Object(await data.get('/attached')).value).toEqual({ kept: '3' });
  expect(await run('put --lease /attached/new 2')).toEqual({
    code: 2,
    output: expect.stringContaining('only inside'),
  });
  expect(await run('put /a 1', 'nonsense')).toEqual({
    code: 2,
    output: expect.stringContaining('METAD_LEASE_ID'),
  });
});

test('put shows the value that a lease takes over, and never advises to undo the write of somebody else', async () => {
  const { data, leases } = cluster.client();
  await data.merge('/taken/over', 'old');
  const { id } = await leases.acquire('/taking', { ttlMs: 600_000 });
  expect((await run('put --lease /taken/over new', id)).output).toMatch(
    /^~ \/taken\/over +old → new\nDone\. To reverse this/,
  );
  await data.merge('/taken/unrelated', '1');
  for (const line of ['put --lease /taken/over new', 'put /taken/over new'])
    expect((await run(line, id)).output, line).toMatch(/new → new\nDone\. .*nothing to undo\.\n$/);
  await data.merge('/taken/over', 'new', { lease: { id } });
  const file = join(cluster.scratch('taken'), 'state.yaml');
  writeFileSync(file, 'data: { taken: { over: new } }');
  expect((await run(`apply ${file} --yes`)).output).toContain('nothing to undo');
});

test('inside a lock, each kind of write fails once the lease has passed on', async () => {
  const client = cluster.client();
  const { version } = await client.data.merge('/fenced', { undone: '1' });
  await client.data.merge('/fenced/deleted', '1');
  await client.leases.acquire('/fenced/other', { ttlMs: 600_000 });
  const file = join(cluster.scratch('fenced'), 'state.yaml');
  writeFileSync(file, 'data: { fenced: { applied: "1" } }');
  const lines = [
    'put /fenced/put 1',
    'delete /fenced/deleted',
    `undo ${version} --yes`,
    `apply ${file} --yes`,
    'host add fenced 10.7.0.1',
    'range replace 10.8.0.0/24 --forbid /',
    'member invite',
    'lease release /fenced/other --yes',
  ];
  const lost = await client.leases.acquire('/fence', { ttlMs: 600_000 });
  await lost.release();
  const held = await client.leases.acquire('/fence', { ttlMs: 600_000 });
  for (const line of lines) {
    const refusal = expect.stringContaining('the lease /fence of the enclosing metadctl lock has ended');
    expect(await run(line, lost.id), line).toEqual({ code: 4, output: refusal });
  }
  expect([(await client.data.get('/fenced')).version, await client.cluster.invitations()]).toEqual([
    held.token,
    [],
  ]);
  expect(await run('get /fenced/undone -o value', lost.id)).toEqual({ code: 0, output: '1\n' });
  for (const line of lines) expect(await run(line, held.id), line).toMatchObject({ code: 0 });
  expect((await run('put /fenced/put 2', '')).code).toBe(0);
});

test('lease list shows who holds and who waits, and lease release passes the lease on', async () => {
  const { leases, data } = cluster.client();
  expect(await run('lease list /shown')).toEqual({
    code: 0,
    output: 'Nobody holds a lease at or below /shown.\n',
  });
  const lease = await leases.acquire('/shown/db', { ttlMs: 600_000, holder: 'alice' });
  await data.merge('/shown', { 'a\u202e': '1' }, { lease });
  const next = leases.acquire('/shown/db', { ttlMs: 600_000, holder: 'bob' });
  const row = new RegExp(
    String.raw`^/shown/db +alice +${lease.token} +(9|10)m of 10m +bob +/shown/a\\u\{202e\}$`,
    'm',
  );
  await waitUntil(async () => row.test((await run('lease list /shown')).output), 'the row');
  expect(JSON.parse((await run('lease list /shown -o json')).output)).toMatchObject([
    { id: lease.id, waiters: ['bob'], values: ['/shown/a\u202e'] },
  ]);
  expect(await run('lease release /shown/db --dry-run')).toEqual({
    code: 0,
    output: expect.stringMatching(row),
  });
  expect(await run('lease release /shown/db')).toEqual({
    code: 2,
    output: expect.stringContaining('Take /shown/db from alice, and delete its 1 value?'),
  });
  expect((await leases.get('/shown/db'))?.id).toBe(lease.id);
  expect((await run('lease release /shown --yes')).code).toBe(3);
  expect((await run('lease release /shown/db --yes')).code).toBe(0);
  const second = await next;

  const end = (await cluster.client().history('/shown')).changes[0]?.version;
  expect(await run(`undo ${end} --yes`)).toEqual({
    code: 4,
    output: expect.stringMatching(/belonged to a lease.*nothing was changed/s),
  });

  agreeAfter(async () => {
    await second.release();
    await leases.acquire('/shown/db', { ttlMs: 600_000, holder: 'carol' });
  });
  expect(await run('lease release /shown/db')).toEqual({
    code: 4,
    output: expect.stringContaining('in the meantime'),
  });
  expect((await leases.get('/shown/db'))?.holder).toBe('carol');
});

test('an interrupted lock leaves the queue, even if a proxy keeps its request open', LINUX_ONLY, async () => {
  const sockets: Socket[] = [];
  const proxy = createServer((client) => {
    const node = connect(cluster.node(1).ports.manage, '127.0.0.1');
    for (const socket of [client, node]) sockets.push(socket.on('error', () => undefined));
    client.pipe(node, { end: false }).pipe(client);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  await once(proxy, 'listening');
  const { leases } = cluster.client();
  const held = await leases.acquire('/withdrawn', { ttlMs: 600_000 });
  const endpoint = `127.0.0.1:${Object(proxy.address()).port}`;
  const waiting = lock('/withdrawn', '--endpoints', endpoint, '--ttl', '1h', '--', 'echo', 'ran');
  await waitUntil(async () => (await leases.get('/withdrawn'))?.waiters?.length === 1, 'the waiter');
  expect([(await waiting.end('SIGINT')).signal, waiting.log]).toEqual(['SIGINT', '']);
  await held.release();
  expect(await leases.get('/withdrawn')).toBeNull();
});
