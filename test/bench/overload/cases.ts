import { Agent } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServerName } from '../app-cluster/servers.ts';
import { MIN_ENTRY_BYTES } from '../app-cluster/workload.ts';
import { median } from '../cells.mjs';
import type { SuiteOptions } from '../fleet/comparison.ts';
import { residentMib } from '../fleet/servers.ts';
import type { Latencies } from '../programs/bystander.ts';
import { digits } from '../report.mjs';
import { buildAgents } from './agents.ts';
import { Clients, PATIENCE_MS } from './clients.ts';
import { Site } from './site.ts';

export interface Run extends SuiteOptions {
  readonly server: ServerName;
}

export interface Result {
  /** The cells of the case's table, by column. */
  readonly figures: Readonly<Record<string, string>>;
  readonly idle: Latencies;
  readonly loaded: Latencies;
}

/** One application with 9,000 values. */
const LARGE = { apps: 1, entries: 600 };
const SMALL = { apps: 16, entries: 60 };
const PATIENT_CLIENTS = 4;
const READS_PER_PASS = 100;
const BURST_START_MS = 1000;
/** A burst is stopped after this multiple of its ideal total time. */
const BURST_LIMIT = 5;
const AGENTS = 600;
const AGENTS_LIMIT_MS = 300_000;
const LONG_POLL_SECONDS = 600;
/** The changes go on for this multiple of `--seconds`. */
const WAKES_LENGTH = 10;

/** Starts `factor` times as many clients as the node can serve before they give up. */
export async function measureBurst(run: Run, factor: number): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, LARGE);
  const bestRate = await measureBestRate(site, run);
  const count = Math.ceil((factor * bestRate * run.scale * PATIENCE_MS) / 1000);
  const idealMs = (1000 * count) / bestRate;
  const [latecomer = '', ...addresses] = await site.addClients(1 + count);
  const idle = await measureIdle(site, run);
  const clients = largeReaders();
  const successesMs: number[] = [];
  const [endedAt, loaded] = await site.withBystander(async () => {
    const startedAt = performance.now();
    const limit = setTimeout(() => clients.stop(), Math.max(BURST_LIMIT * idealMs, 2 * PATIENCE_MS));
    let lastAt = 0;
    const runClient = async (address: string, i: number): Promise<void> => {
      await sleep((BURST_START_MS * run.scale * i) / count);
      if (await clients.read(readOf(site, address))) successesMs.push(performance.now() - startedAt);
      lastAt = performance.now();
    };
    await Promise.all(addresses.map(runClient)).finally(() => clearTimeout(limit));
    return lastAt;
  });
  await largeReaders().read(readOf(site, latecomer));
  await site.node.clock.untilIdle();
  const figures = {
    'best per s': digits(bestRate, 1),
    clients: String(count),
    served: String(successesMs.length),
    'rate / best': digits(successesMs.filter((ms) => ms <= idealMs).length / count, 2),
    'last / ideal': digits(successesMs.length < count ? null : (successesMs.at(-1) ?? 0) / idealMs, 2),
    refused: String(clients.refused),
    abandoned: String(clients.abandoned),
    failed: String(clients.failed),
    ...aftermathOf(site, endedAt),
  };
  return { figures, idle, loaded };
}

/** Each application changes once a second, while all its members follow it with long polls. */
export async function measureWakes(run: Run, { isShared }: { readonly isShared: boolean }): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, SMALL);
  const clients = new Clients(SMALL.entries * MIN_ENTRY_BYTES);
  const count = Math.ceil(SMALL.entries * run.scale);
  let [members, responses, changes] = [0, 0, 0];
  const follow = async (address: string, firstVersion: string | undefined): Promise<void> => {
    const agent = new Agent({ keepAlive: true });
    for (let version = firstVersion; version !== undefined;) {
      const path = `/self?wait=true&timeout=${LONG_POLL_SECONDS}&prev_version=${version}`;
      const poll = { ...readOf(site, address), path, agent };
      version = (await clients.read(poll, 1000 * LONG_POLL_SECONDS + PATIENCE_MS))?.version;
      if (version !== undefined) responses += 1;
    }
    agent.destroy();
  };
  const following: Promise<void>[] = [];
  for (let app = 0; app < SMALL.apps; app += 1)
    for (const address of await site.addClients(count, { app, isShared })) {
      following.push(follow(address, (await clients.read(readOf(site, address)))?.version));
      members += 1;
    }
  const idle = await measureIdle(site, run);
  const [endedAt, loaded] = await site.withBystander(async () => {
    const writes = Array.from({ length: Math.ceil(WAKES_LENGTH * run.seconds * SMALL.apps) }, (_, n) =>
      sleep((1000 * n) / SMALL.apps).then(() => site.change(n % SMALL.apps, `change-${n}`)),
    );
    changes = (await Promise.all(writes)).length;
    return performance.now();
  });
  await site.node.clock.untilIdle();
  const figures = {
    members: String(members),
    'responses / wakes': digits(responses / (changes * count), 2),
    refused: String(clients.refused),
    failed: String(clients.failed),
    ...aftermathOf(site, endedAt),
  };
  clients.stop();
  await Promise.all(following);
  return { figures, idle, loaded };
}

/** Starts real agents within 8 seconds, and waits for their files. */
export async function measureAgents(run: Run): Promise<Result> {
  await using site = await Site.start(run.server, run.dir, LARGE);
  const addresses = await site.addClients(Math.ceil(AGENTS * run.scale));
  await using agents = await buildAgents(run.dir, site.node.port);
  const idle = await measureIdle(site, run);
  const [timesMs, loaded] = await site.withBystander(async () => {
    const startedAt = performance.now();
    const runAgent = async (address: string, i: number): Promise<number[]> => {
      await sleep((PATIENCE_MS * i) / AGENTS);
      const hasFile = await agents.start(address);
      while (performance.now() - startedAt < AGENTS_LIMIT_MS) {
        if (hasFile(LARGE.entries)) return [performance.now() - startedAt];
        await sleep(250);
      }
      return [];
    };
    return (await Promise.all(addresses.map(runAgent))).flat();
  });
  const figures = {
    agents: String(addresses.length),
    'with a file': String(timesMs.length),
    'last file, s': digits(timesMs.length === 0 ? null : Math.max(...timesMs) / 1000, 1),
    'peak MiB': digits(residentMib(site.node).peak, 0),
  };
  return { figures, idle, loaded };
}

const largeReaders = (): Clients => new Clients(LARGE.entries * MIN_ENTRY_BYTES);
const readOf = ({ node }: Site, address: string) => ({ port: node.port, path: '/self', address });

/** Returns the responses per second. Each read comes from a new client, so it misses the cache. */
async function measureBestRate(site: Site, { passes, scale }: Run): Promise<number> {
  const reads = Math.max(Math.ceil(READS_PER_PASS * scale), PATIENT_CLIENTS);
  const clients = largeReaders();
  const rates: number[] = [];
  for (let pass = 0; pass <= passes; pass += 1) {
    const addresses = (await site.addClients(reads)).values();
    const readAll = async (): Promise<void> => {
      for (const address of addresses) await clients.read(readOf(site, address), 10 * PATIENCE_MS);
    };
    const startedAt = performance.now();
    await Promise.all(Array.from({ length: PATIENT_CLIENTS }, readAll));
    rates.push((1000 * reads) / (performance.now() - startedAt));
  }
  // The first pass is the warm-up.
  return median(rates.slice(1));
}

export async function measureIdle(site: Site, { seconds }: Run): Promise<Latencies> {
  await site.node.clock.untilIdle();
  const [, latencies] = await site.withBystander(() => sleep(1000 * seconds));
  return latencies;
}

/** Call it as soon as the node is back to normal. */
function aftermathOf({ node }: Site, loadEndedAt: number): Record<string, string> {
  return {
    'normal after, s': digits((performance.now() - loadEndedAt) / 1000, 1),
    'peak MiB': digits(residentMib(node).peak, 0),
  };
}
