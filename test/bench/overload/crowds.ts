// Loads that a node can serve in time. It must neither refuse them nor let new connections wait behind them.

import { Agent } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { urlOf } from '../fleet/servers.ts';
import { startJob } from '../processes.mjs';
import type { FollowersJob } from '../programs/patch-followers.ts';
import { digits } from '../report.mjs';
import { measureIdle, type Result, type Run } from './cases.ts';
import { request } from './clients.ts';
import { Site } from './site.ts';

const FOLLOWERS = 2000;
const GUESTS = 1000;
const WRITES_PER_SECOND = 100;
const READERS = 60;
const SCANS = 10;
const SCANNED_HOSTS = 2000;
const UNDOS = 50;

/** Guests read one small value while an application changes, first without and then with members that follow patches. */
export async function measureConnections(run: Run): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, { apps: 2, entries: 60 });
  const { port } = site.node;
  const addresses = await site.addClients(Math.ceil(FOLLOWERS * run.scale), { isShared: true });
  const guests = await site.addClients(Math.ceil(GUESTS * run.scale), { app: 1, isShared: true });
  const idle = await measureIdle(site, run);
  const path = '/self/hosts/i-1/status';
  const agent = new Agent({ keepAlive: true });
  const readAll = async (more: { readonly agent?: Agent }): Promise<number> => {
    const startedAt = performance.now();
    const responses = await Promise.all(guests.map((address) => request({ port, path, address, ...more })));
    if (responses.some(({ status }) => status !== 200)) throw new Error('a guest could not read its value');
    return performance.now() - startedAt;
  };
  const measure = async () => {
    const writes: Promise<number>[] = [];
    const timer = setInterval(() => {
      const startedAt = performance.now();
      writes.push(site.change(0, `change-${startedAt}`).then(() => performance.now() - startedAt));
    }, 1000 / WRITES_PER_SECOND);
    await sleep(1000 * run.seconds);
    const [newMs, openMs] = [await readAll({}), await readAll({ agent })];
    clearInterval(timer);
    return { newMs, openMs, writeMs: Math.max(...(await Promise.all(writes))) };
  };
  await readAll({ agent });
  const quiet = await measure();
  const followers = startJob('patch-followers.ts', { port, addresses } satisfies FollowersJob);
  await new Promise((resolve) => followers.stderr.once('data', resolve).once('close', resolve));
  const [busy, loaded] = await site.withBystander(measure);
  const responses: number = await followers.finish();
  agent.destroy();
  const figures = {
    'new connections, ms': digits(busy.newMs, 0),
    'without patches': digits(quiet.newMs, 0),
    'open connections, ms': digits(busy.openMs, 0),
    'longest write, ms': digits(busy.writeMs, 0),
    patches: String(responses),
  };
  return { figures, idle, loaded };
}

/** Clients that share no rendering read a branch of moderate size after each change. */
export async function measureReaders(run: Run): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, { apps: 1, entries: 150 });
  const addresses = await site.addClients(Math.ceil(READERS * run.scale));
  return await measureCrowd(site, run, async (pass) => {
    await site.change(0, `change-${pass}`);
    return addresses.map((address) => () => request({ port: site.node.port, path: '/self', address }));
  });
}

export async function measureScans(run: Run): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, { apps: 1, entries: 1 });
  await site.addClients(Math.ceil(SCANNED_HOSTS * run.scale));
  return await measureCrowd(site, run, async () =>
    Array.from({ length: SCANS }, () => () => manage(site, 'GET', 'roster?sort=address')),
  );
}

export async function measureUndos(run: Run): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, { apps: 1, entries: 1 });
  await site.addClients(Math.ceil(SCANNED_HOSTS * run.scale));
  return await measureCrowd(site, run, async (pass) => {
    const undos = [];
    for (let n = 0; n < UNDOS; n += 1) {
      const { headers } = await manage(site, 'PUT', `data/undone/${n}`, pass);
      undos.push(() => manage(site, 'POST', 'undo', { version: Number(headers.get('x-metad-version')) }));
    }
    return undos;
  });
}

async function manage({ node }: Site, method: string, path: string, body?: unknown): Promise<Response> {
  const response = await fetch(`${urlOf(node.manage)}/v1/${path}`, { method, body: JSON.stringify(body) });
  await response.arrayBuffer();
  return response;
}

type Send = () => Promise<{ readonly status: number }>;

/** In each pass, sends all prepared requests together, without retries. */
async function measureCrowd(
  site: Site,
  run: Run,
  prepare: (pass: number) => Promise<Send[]>,
): Promise<Result> {
  const idle = await measureIdle(site, run);
  const statuses: number[] = [];
  let longestMs = 0;
  const [, loaded] = await site.withBystander(async () => {
    for (let pass = 0; pass < run.passes; pass += 1) {
      const requests = await prepare(pass);
      const startedAt = performance.now();
      for (const { status } of await Promise.all(requests.map((send) => send()))) statuses.push(status);
      longestMs = Math.max(longestMs, performance.now() - startedAt);
    }
  });
  const other = statuses.find((status) => status !== 200 && status !== 503);
  if (other !== undefined) throw new Error(`a request got the status ${other}`);
  const figures = {
    requests: String(statuses.length),
    refused: String(statuses.filter((status) => status === 503).length),
    'longest pass, ms': digits(longestMs, 0),
  };
  return { figures, idle, loaded };
}
