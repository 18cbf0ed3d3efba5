// Measures the queue and the clock of leases on three nodes: node test/bench/lease-queue.ts [PART...]
// The parts are turns, handovers, idle, crash and undo. `idle` takes five minutes, and `undo` runs 100,000 lock cycles.

import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../harness/cluster.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { median } from './cells.mjs';

const cluster = new Cluster();
const clientOf = (number: number) => cluster.client([1 + (number % 3)]);
const lastIndex = async () => (await cluster.metrics(await cluster.leader())).Ok.last_log_index ?? 0;
const range = (length: number) => Array.from({ length }, (_, at) => at);

async function turns(): Promise<void> {
  const endsAt = performance.now() + 15_000;
  const work = async (number: number) => {
    const { leases } = clientOf(number);
    let count = 0;
    for (; performance.now() < endsAt; count += 1) {
      const lease = await leases.acquire('/turns', { ttlMs: 60_000 });
      await sleep(20);
      await lease.release();
    }
    return count;
  };
  console.log(`turns of six workers, two on each node: ${await Promise.all(range(6).map(work))}`);
}

/** The holder and its waiters take turns, so the length of the queue stays the same. */
async function handovers(): Promise<void> {
  for (const waiters of [2, 200, 2, 200]) {
    const stop = new AbortController();
    const [times, entries]: [number[], number[]] = [[], []];
    const { leases } = clientOf(0);
    const acquire = (number: number) =>
      clientOf(number).leases.acquire('/queue', { ttlMs: 600_000, signal: stop.signal });
    let holder = await acquire(0);
    const queue: ReturnType<typeof acquire>[] = [];
    for (const number of range(waiters + 60)) {
      queue.push(acquire(number));
      await waitUntil(
        async () => (await leases.get('/queue'))?.waiters?.length === queue.length,
        'the waiter',
      );
      if (queue.length < waiters) continue;
      await sleep(60);
      const [index, releasedAt] = [await lastIndex(), performance.now()];
      const released = holder.release();
      holder = (await queue.shift()) ?? holder;
      times.push(performance.now() - releasedAt);
      await released;
      entries.push((await lastIndex()) - index);
    }
    stop.abort();
    await Promise.allSettled(queue);
    await holder.release();
    const counts = `${median(entries)} entries (at most ${Math.max(...entries)})`;
    console.log(`handover with ${waiters} waiters: ${median(times).toFixed(1)} ms, ${counts}`);
  }
}

async function idle(): Promise<void> {
  const lease = await clientOf(0).leases.acquire('/idle', { ttlMs: 3_600_000 });
  const termOf = async () => (await cluster.metrics(1)).Ok.current_term;
  const [index, term] = [await lastIndex(), await termOf()];
  await sleep(300_000);
  if ((await termOf()) !== term) console.log('there was an election, after which the steps start short');
  console.log(`entries in five minutes with a lease of an hour: ${(await lastIndex()) - index}`);
  await lease.release();
}

async function crash(): Promise<void> {
  const { leases } = cluster.client();
  await cluster.manage(1, 'POST', '/v1/leases/short', { ttl: 2 });
  const grantedAt = performance.now();
  const lease = await leases.acquire('/short', { ttlMs: 2000 });
  console.log(`takeover of a lease of 2 s: after ${Math.round(performance.now() - grantedAt)} ms`);
  const leader = await cluster.leader();
  await cluster.kill9(leader);
  await sleep(6000);
  console.log(
    `its new holder ${lease.signal.aborted ? 'lost it in' : 'kept it through'} a crash of the leader`,
  );
  await lease.release();
  await cluster.start(leader);
}

async function undo(): Promise<void> {
  const manage = cluster.client([await cluster.leader()]);
  await manage.data.replace('/value', 'right');
  const { version } = await manage.data.replace('/value', 'wrong');
  const cycle = async (number: number) => {
    for (const _ of range(500))
      await (await manage.leases.acquire(`/busy/${number}`, { ttlMs: 60_000, waitMs: 0 })).release();
  };
  await Promise.all(range(200).map(cycle));
  const { status } = await cluster.manage(1, 'POST', '/v1/undo', { version });
  const { text } = await cluster.manage(1, 'GET', '/v1/data/value');
  console.log(`undo after 100,000 lock cycles: status ${status}, value ${text}`);
}

try {
  await cluster.form(3);
  const chosen = process.argv.slice(2);
  for (const part of [turns, handovers, idle, crash, undo])
    if (chosen.length === 0 || chosen.includes(part.name)) await part();
} finally {
  await cluster.close();
}
