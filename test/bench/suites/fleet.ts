import { join } from 'node:path';
import { type FleetHost, hostOf, nameOf, SHARED_PATH } from '../../../examples/learner-capacity/fleet.ts';
import {
  ask,
  compare,
  fillCache,
  printRows,
  type Row,
  repeated,
  type SuiteOptions,
  warmUp,
} from '../fleet/comparison.ts';
import { type Question, sourceOf } from '../fleet/requests.ts';
import { FleetNode, SELF_AS_JSON, startPeers, urlOf } from '../fleet/servers.ts';
import { measureStorm } from '../fleet/storm.ts';
import { end } from '../processes.mjs';
import { digits, printTable } from '../report.mjs';

const SIZES = [1000, 10_000, 100_000];
const WAITING_HOSTS = 10_000;
const VARIANT_HOSTS = 10_000;
const BOOTING_HOSTS = 4000;

/** Measures reads and long polls of many hosts, each with its own response, while new hosts are registered. */
export async function measureFleet(options: SuiteOptions): Promise<void> {
  await measureSizes(options);
  await measureVariants({ ...options, dir: join(options.dir, 'variants') });
}

async function measureSizes({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const node = await FleetNode.start(dir);
  const peers = await startPeers(dir);
  const rows: Row[] = [];
  let count = 0;
  for (const size of SIZES) {
    const added = { from: count, count: Math.ceil(size * scale) - count };
    count += added.count;
    const work = { hosts: { from: 0, count }, question: SELF_AS_JSON, seconds };
    for (const server of [node, ...peers]) await server.register?.(added);
    await fillCache(node, work);
    await warmUp([node, ...peers], work);
    const same = repeated(passes, () => work);
    rows.push(...(await compare(`${count} hosts`, [node, ...peers], same)));
  }
  for (const { child } of peers) await end(child, 'SIGKILL');
  printRows('GET /self, JSON', rows);

  await node.restart();
  const waiting = Math.ceil(WAITING_HOSTS * scale);
  const { bareMs, ownMs } = await measureStorm(node, { count: waiting, passes });
  printTable(
    [`one change answers ${waiting} hosts`, 'last response, ms'],
    Object.entries({ 'node:http': bareMs, metad: ownMs }).map(([name, ms]) => [name, digits(ms, 0)]),
  );
  await end(node.child, 'SIGTERM');
}

function withLayers(n: number): FleetHost {
  return { ...hostOf(n), mapping: { config: [SHARED_PATH, `/nodes/${nameOf(n)}`] } };
}

function withForbiddenValues(n: number): FleetHost {
  const host = hostOf(n);
  const forbidden = [`${SHARED_PATH}/setting-7`, `/nodes/${nameOf(n)}/owner`, `/nodes/${nameOf(n)}/key`];
  return { ...host, rules: [...host.rules, ...forbidden.map((path) => ({ path, mode: 0 as const }))] };
}

function withBootFiles(n: number): FleetHost {
  const key = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)} admin`;
  const cloudInit = {
    'meta-data': `local-hostname: ${nameOf(n)}\npublic-keys:\n  admin: ${key}\n`,
    'user-data': `#cloud-config\nfqdn: ${nameOf(n)}.shop.internal\npackages: [nginx]\n`,
  };
  return { ...hostOf(n), addresses: [sourceOf(n)], cloudInit };
}

/** The paths that cloud-init's EC2 data source reads at and below a folder. */
async function crawl(node: FleetNode, host: number, folder: string): Promise<string[]> {
  const response = await fetch(urlOf(node.port) + folder, { headers: { 'X-Forwarded-For': sourceOf(host) } });
  const paths = [folder];
  for (const line of (await response.text()).split('\n')) {
    const name = line.replace(/^(\d+)=.*/, '$1/');
    paths.push(...(name.endsWith('/') ? await crawl(node, host, folder + name) : [folder + name]));
  }
  return paths;
}

const asText = (path: string): Question => ({ type: 'read', path, accept: 'text/plain' });

const VARIANTS = [
  { name: '/self, text', describe: hostOf, question: asText('/self') },
  { name: '/self/node/ip, text', describe: hostOf, question: asText('/self/node/ip') },
  { name: '/self, two layers', describe: withLayers, question: SELF_AS_JSON },
  { name: '/self, three forbidding rules', describe: withForbiddenValues, question: SELF_AS_JSON },
];

async function measureVariants({ dir, seconds, passes, scale }: SuiteOptions): Promise<void> {
  const node = await FleetNode.start(dir);
  const count = Math.ceil(VARIANT_HOSTS * scale);
  const rows: Row[] = [];
  for (const [i, { name, describe, question }] of VARIANTS.entries()) {
    const work = { hosts: { from: i * count, count }, question, seconds };
    await node.register(work.hosts, describe);
    await fillCache(node, work);
    await warmUp([node], work);
    const same = repeated(passes, () => work);
    rows.push(...(await compare(name, [node], same)));
  }
  // A host boots once, so each pass has other hosts.
  const from = VARIANTS.length * count;
  const booting = Math.ceil(BOOTING_HOSTS * scale) + passes;
  await node.register({ from, count: booting }, withBootFiles);
  const paths = ['/latest/user-data', ...(await crawl(node, from, '/latest/meta-data/'))];
  const question: Question = {
    type: 'crawl',
    paths: [...paths, '/latest/dynamic/instance-identity/document'],
  };
  const part = (pass: number) => {
    const size = Math.floor(booting / (passes + 1));
    return { hosts: { from: from + pass * size, count: size }, question, seconds: null };
  };
  await ask(node, part(passes));
  rows.push(
    ...(await compare(
      `cloud-init's crawl: ${paths.length + 1} new connections`,
      [node],
      repeated(passes, part),
    )),
  );
  printRows(`variants, ${count} hosts`, rows);
  await end(node.child, 'SIGTERM');
}
