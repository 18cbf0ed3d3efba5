import { writeOf } from '@metad/kv-store';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LongRead } from '../../../src/core/read/long-read.ts';
import { scheduler } from '../../../src/core/scheduler.ts';
import { storedOnce } from '../../support/in-process-replica.ts';
import { Cursors, writeDirectly, writeMany } from '../../support/large-tree.ts';
import { TestNode } from '../../support/test-node.ts';

// Each client reads the same data under a name of its own, in the text format, so that no rendering is shared.
// Time passes only through work: each query of the state advances the clock.

const CLIENTS = 120;
const GIVE_UP_MS = 8000;
/** The time of a query below `/slow`, which has no values. */
const SLOW_QUERY_MS = 15;
const clientOf = (n: number) => `10.1.0.${n + 1}`;
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

/** Long values take many steps in little real time. */
const stored = storedOnce((replica) => {
  replica.applyAll([{ type: 'setFeatureLevel', level: MIN_FEATURE_LEVEL }]);
  writeMany({ replica }, '/big', 'x'.repeat(4096), 400);
  writeMany({ replica }, '/huge', 'x'.repeat(4096), 2400);
  writeMany({ replica }, '/medium', 'x'.repeat(4096), 24);
  writeMany({ replica }, '/many', 'x', 4000);
  const leaves = Array.from({ length: CLIENTS }, (_, n) =>
    ['big', 'huge', 'medium', 'many', 'slow'].map(
      (name) => [`/${clientOf(n)}/${name}/own-${n}`, `/${name}`] as const,
    ),
  ).flat();
  writeDirectly(replica, { type: 'merge', tree: 'mapping', leaves });
});

let readPage: (...args: unknown[]) => unknown[];

function slowNode(msPerValue: number, parts = {}) {
  const node = new TestNode({ maxAnswerCacheBytes: 100_000 }, { ...parts, stored: stored() });
  const views = node.replica.state.read((view) => Object.getPrototypeOf(view));
  readPage ??= views.leavesPage;
  let valuesRead = 0;
  // A spy would keep all pages in memory.
  views.leavesPage = function (this: unknown, ...args: unknown[]) {
    const page = readPage.apply(this, args);
    if (args[0] !== 'data') return page;
    valuesRead += page.length;
    node.clock.advance(page.length * msPerValue + (String(args[1]).startsWith('/slow/') ? SLOW_QUERY_MS : 0));
    return page;
  };
  onTestFinished(() => {
    views.leavesPage = readPage;
  });
  return { node, valuesRead: () => valuesRead };
}

/** Runs turns until all promises have settled. While the node is idle, time passes by itself. */
async function untilDone<T>(node: TestNode, promises: readonly Promise<T>[], onTurn = (): void => undefined) {
  const start = node.clock.now();
  let isDone = false;
  const all = Promise.all(promises).finally(() => {
    isDone = true;
  });
  while (!isDone) {
    await nextTurn();
    node.clock.advance(1);
    onTurn();
    expect(node.clock.now() - start, 'the time until all requests have ended').toBeLessThan(200_000);
  }
  return all;
}

test('under any overload, every impatient client succeeds, and little work is lost', async () => {
  const property = fc.property(
    fc.constantFrom(
      { path: '/self/big', values: 400, clients: CLIENTS },
      { path: '/self/huge', values: 2400, clients: 24 },
    ),
    fc.iterator(fc.nat(2000), { minLength: Infinity }),
    async ({ path, values, clients }, delays) => {
      const { node } = slowNode(0.5);
      const timers = new Set<readonly [at: number, run: () => void]>();
      const after = (ms: number, run: () => void) => timers.add([node.clock.now() + ms, run]);
      const sleep = (ms: number) => new Promise<void>((resolve) => after(ms, resolve));
      const statuses: number[] = [];
      const start = node.clock.now();
      const read = async (n: number) => {
        await sleep(delays.next().value ?? 0);
        for (;;) {
          const gone = new AbortController();
          after(GIVE_UP_MS, () => gone.abort());
          const response = await node.metadata(path, { client: clientOf(n), signal: gone.signal });
          statuses.push(response.status);
          if (response.status === 200) return;
          await sleep(1000 * Number(response.headers.get('retry-after')));
        }
      };
      await untilDone(
        node,
        Array.from({ length: clients }, (_, n) => read(n)),
        () => {
          for (const timer of timers) if (timer[0] <= node.clock.now() && timers.delete(timer)) timer[1]();
        },
      );
      const idealMs = clients * values * 0.5;
      expect(idealMs / (node.clock.now() - start)).toBeGreaterThan(0.7);
      expect(statuses).toContain(503);
      expect(statuses.filter((status) => status === 499).length).toBeLessThan(clients / 10);
    },
  );
  await fc.assert(property, { numRuns: 2, endOnFailure: true });
});

test('a refusal is plain text with Retry-After, and a repeated refusal reads nothing', async () => {
  const [onRequest, onAudit] = [vi.fn(), vi.fn()];
  const { node, valuesRead } = slowNode(2.5, { onRequest, onAudit });
  const ask = (n: number) =>
    node.metadata('/self/big', { client: clientOf(n), headers: { accept: 'text/plain' } });
  const held = Array.from({ length: 30 }, (_, n) =>
    node.metadata('/self/big?wait=true&prev_version=1&timeout=600', { client: clientOf(n + 1) }),
  );
  while (node.apps.budgets().queue.used < 10) await nextTurn();
  const steps = vi.spyOn(LongRead.prototype, 'proceed');
  steps.mockImplementation(() => {
    node.clock.advance(10);
    return { hasEnded: false, hasFinishedLargeJob: false };
  });
  onTestFinished(() => steps.mockRestore());
  while (scheduler.hasTasks('attempts') || scheduler.hasTasks('requests')) await nextTurn();
  const askedAt = node.clock.now();
  const [refused] = await untilDone(node, [ask(50)]);
  if (refused === undefined) throw new Error('there is one response');
  expect(node.clock.now() - askedAt).toBeGreaterThan(3000);
  expect([refused.status, refused.headers.get('x-metad-error')]).toEqual([503, 'overloaded']);
  expect(Number(refused.headers.get('retry-after'))).toBeGreaterThanOrEqual(1);
  expect(refused.headers.get('x-metad-version'), 'a client without data must not wait from it').toBeNull();
  expect(await refused.text()).toMatch(/^this node is busy/);
  expect(onRequest).toHaveBeenCalledWith(
    expect.objectContaining({ app: 'metadata', status: 503, isShed: true }),
  );
  expect(onAudit).toHaveBeenCalledWith(
    expect.objectContaining({ address: clientOf(50), path: '/self/big', isShed: true }),
  );
  const before = valuesRead();
  expect(await untilDone(node, [ask(50)])).toMatchObject([{ status: 503 }]);
  expect(valuesRead()).toBe(before);
  steps.mockRestore();
  // Waiting clients are not refused while their timeout lasts.
  expect(new Set((await untilDone(node, held)).map(({ status }) => status))).toEqual(new Set([200]));
});

test('boot files, small reads and operators are served while large reads are refused', async () => {
  const { node } = slowNode(2.5);
  const guest = { client: '10.2.0.1' };
  const host = { addresses: [guest.client], data: { a: '1' }, cloudInit: { 'user-data': '#cloud-config\n' } };
  await node.write('PUT', '/v1/hosts/vm', host);
  const flood = Array.from({ length: 40 }, (_, n) => node.metadata('/self/big', { client: clientOf(n) }));
  const operator = node.manage('GET', '/v1/data/big');
  const start = node.clock.now();
  expect(await (await node.metadata('/nocloud/user-data', guest)).text()).toBe('#cloud-config\n');
  expect(await (await node.metadata('/self/node/a', guest)).text()).toBe('1');
  expect(node.clock.now() - start).toBeLessThan(2000);
  expect((await untilDone(node, flood)).map(({ status }) => status)).toContain(503);
  expect((await operator).status).toBe(200);
});

test('a burst of clients, one in each turn, makes the turns short, and the reads still advance', async () => {
  const { node, valuesRead } = slowNode(0.01);
  const gone = new AbortController();
  const [costs, responses]: [number[], Promise<Response>[]] = [[], []];
  for (let n = 0; n < CLIENTS; n += 1) {
    const before = valuesRead();
    scheduler.noteConnection();
    responses.push(node.metadata('/self/many', { client: clientOf(n), signal: gone.signal }));
    await nextTurn();
    node.clock.advance(1);
    costs.push(valuesRead() - before);
  }
  gone.abort();
  await untilDone(node, responses);
  const busyTurns = costs.slice(20).filter((cost) => cost > 0);
  expect(busyTurns.length).toBeGreaterThan(3);
  expect(busyTurns.length).toBeLessThan(25);
  // A step reads about 500 values, and so would each of the four attempts outside a burst.
  expect(Math.max(...busyTurns)).toBeLessThan(1500);
});

test('a queued read is refused at its deadline, although newer reads keep arriving', async () => {
  const { node } = slowNode(0.1);
  const gone = new AbortController();
  const delays: Promise<number>[] = [];
  let isOver = false;
  const keepReading = async (n: number) => {
    while (!isOver) await node.metadata('/self/many', { client: clientOf(n), signal: gone.signal });
  };
  const large = Array.from({ length: 30 }, (_, n) => keepReading(n));
  while (node.apps.budgets().queue.used === 0) await nextTurn();
  // Each turn brings more small reads than it can attempt.
  for (const end = node.clock.now() + GIVE_UP_MS; node.clock.now() < end; node.clock.advance(20)) {
    for (let n = 0; n < 3; n += 1) {
      const start = node.clock.now();
      const small = node.metadata(`/self/slow/own-30/${delays.length}`, { client: clientOf(30) });
      delays.push(small.then(() => node.clock.now() - start));
    }
    await nextTurn();
  }
  isOver = true;
  gone.abort();
  await untilDone(node, large);
  const longest = Math.max(...(await untilDone(node, delays)));
  expect(longest).toBeGreaterThan(3000);
  expect(longest).toBeLessThan(4500);
});

test('a stall of the node gets no read refused that has not waited for it', async () => {
  const { node } = slowNode(0.01);
  const ask = (n: number) => node.metadata('/self/many', { client: clientOf(n) });
  const stalled = ask(0);
  await nextTurn();
  node.clock.advance(2500);
  await untilDone(node, [stalled]);
  const burst = Array.from({ length: 20 }, (_, n) => ask(1 + n));
  expect(new Set((await untilDone(node, burst)).map(({ status }) => status))).toEqual(new Set([200]));
});

test('a small read that misses the cache in each turn does not starve large reads, nor wait for them', async () => {
  const { node } = slowNode(0.01);
  const large = Array.from({ length: 20 }, (_, n) => node.metadata('/self/many', { client: clientOf(n) }));
  while (node.apps.budgets().queue.used === 0) await nextTurn();
  const delays: Promise<number>[] = [];
  const responses = await untilDone(node, large, () => {
    const start = node.clock.now();
    const small = node.metadata(`/self/none-${delays.length}`, { client: clientOf(0) });
    delays.push(small.then(() => node.clock.now() - start));
  });
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([200]));
  expect(Math.max(...(await Promise.all(delays)))).toBeLessThan(100);
});

test('wakes leave most of the time to new connections', async () => {
  const { node, valuesRead } = slowNode(0.01);
  const held = [];
  for (let n = 0; n < 60; n += 1)
    held.push(await node.hold('/self/medium?wait=true', { client: clientOf(n), headers: {} }));
  node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves: [['/medium/new', 'x']] }])]);
  await nextTurn();
  const [start, before] = [node.clock.now(), valuesRead()];
  for (let connections = 0; connections < 100; connections += 1) {
    scheduler.noteConnection();
    node.clock.advance(0.1);
    await nextTurn();
  }
  expect(node.clock.now() - start).toBeLessThan(1.25 * 100 * 0.1);
  expect(valuesRead()).toBeGreaterThan(before);
  await Promise.all(held.map(({ response }) => response));
});

test('a moderate read overtakes long ones, which finish one after the other', async () => {
  const { node } = slowNode(0);
  const cursors = new Cursors(node);
  const order: string[] = [];
  const ask = (n: number, name: string) =>
    node.metadata(`/self/${name}`, { client: clientOf(n) }).then(() => order.push(`${name} ${n}`));
  await Promise.all([ask(0, 'huge'), ask(1, 'huge'), ask(2, 'huge'), ask(3, 'big')]);
  expect(order.filter((one) => one.startsWith('huge'))).toEqual(['huge 0', 'huge 1', 'huge 2']);
  expect(order.indexOf('big 3')).toBeLessThan(order.indexOf('huge 2'));
  expect(cursors.open).toBe(0);
});

test('a wake of many clients with costly responses leaves time for other requests in each turn', async () => {
  const { node } = slowNode(0.25);
  const held = [];
  for (let n = 0; n < 60; n += 1)
    held.push(await node.hold('/self/medium?wait=true', { client: clientOf(n), headers: {} }));
  node.replica.applyAll([writeOf([{ type: 'merge', tree: 'data', leaves: [['/medium/new', 'x']] }])]);
  let [last, longestTurnMs] = [node.clock.now(), 0];
  const responses = await untilDone(
    node,
    held.map(({ response }) => response),
    () => {
      longestTurnMs = Math.max(longestTurnMs, node.clock.now() - last);
      last = node.clock.now();
    },
  );
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([200]));
  // All 60 together take 375 ms.
  expect(longestTurnMs).toBeLessThan(60);
});
