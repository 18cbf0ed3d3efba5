import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { loadCell, measure } from '../cells.mjs';
import { startCluster } from '../cluster.mjs';
import { etcdVersion, startEtcd } from '../etcd.mjs';
import { cpuSeconds, startBareLogs } from '../processes.mjs';
import { digits, printRates, printTable } from '../report.mjs';
import { ThreadTimes } from '../thread-times.ts';

const CONNECTIONS = [1, 16, 64];
const WARM_UP_SECONDS = 8;

// `{h8}` is the number of a new host, and `{a}` its address.
const NAME = 'host-{h8}';
const MAPPING = { node: `/nodes/${NAME}`, cluster: '/clusters/shop' };
const RULES = Object.values(MAPPING).map((path) => ({ path, mode: 1 }));
const DATA = Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`key-${i}`, `value-${i}.of.${NAME}`]));
const BODY = JSON.stringify({ addresses: ['{a}'], mapping: MAPPING, rules: RULES, data: DATA });
const REQUEST = { method: 'PUT', path: `/v1/hosts/${NAME}`, body: BODY };

interface Way {
  readonly name: string;
  readonly port: number;
  readonly request: { readonly method: string; readonly path: string; readonly body: string };
  /** Its three servers, beginning with the leader. */
  readonly servers: readonly { readonly pid: number }[];
  readonly stop: () => Promise<unknown>;
}

interface Row {
  readonly name: string;
  readonly connections: number;
  readonly perSecond: number;
  readonly cpuMs: number;
}

/** Measures the registration of new machines on three nodes. Compares it with a transaction of etcd, if that is on the PATH. */
export async function measureRegistrations(options: {
  readonly dir: string;
  readonly seconds: number;
  readonly passes: number;
  readonly scale: number;
}): Promise<void> {
  const { dir, seconds, passes, scale } = options;
  mkdirSync(dir, { recursive: true });
  const version = etcdVersion();
  const ways = [await ourWay(dir), await bareWay(dir), ...(version === null ? [] : [await etcdWay(dir)])];
  console.log(
    `Each request registers a new machine: an address, a mapping, two rules and 12 values. ${version ?? 'No etcd on the PATH'}.\n`,
  );
  let firstHost = 1;
  const run = async ({ name, port, request, servers }: Way, connections: number, length: number) => {
    const used = () => servers.reduce((sum, server) => sum + cpuSeconds(server), 0);
    const before = used();
    const job = { name, ports: [port], connections, seconds: length, request: { ...request, firstHost } };
    const result = await loadCell(job).run();
    // The last request of each connection is not counted.
    firstHost += result.total + connections;
    return { ...result, cpuMs: (1000 * (used() - before)) / result.total };
  };
  for (const way of ways) await run(way, 64, Math.max(WARM_UP_SECONDS * scale, 0.2));
  const threads = new ThreadTimes();
  const cells = CONNECTIONS.flatMap((connections) =>
    ways.map((way) =>
      threads.watch({ name: way.name, connections, run: () => run(way, connections, seconds) }, way.servers),
    ),
  );
  const rows: Row[] = await measure(cells, passes);
  for (const way of ways) await way.stop();
  print(rows, ways);
  threads.print();
}

async function ourWay(dir: string): Promise<Way> {
  const cluster = await startCluster(join(dir, 'metad'));
  const leader = await cluster.leader();
  return {
    name: 'PUT /v1/hosts/NAME, to the leader',
    port: leader.manage,
    request: REQUEST,
    servers: [...new Set([leader, ...cluster.nodes])].map(({ child }) => child),
    stop: cluster.stop,
  };
}

async function bareWay(dir: string): Promise<Way> {
  const { port, children, stop } = await startBareLogs(dir);
  return { name: 'bare Node: HTTP and three logs', port, request: REQUEST, servers: children, stop };
}

/** The mapping and the rules are one key each. etcd keeps no indexes, and does not check that the address is free. */
async function etcdWay(dir: string): Promise<Way> {
  const etcd = await startEtcd(join(dir, 'etcd'));
  const success = [
    ...Object.entries(DATA).map(([key, value]) => putOf(`${MAPPING.node}/${key}`, value)),
    putOf(`/mapping/${NAME}`, JSON.stringify(MAPPING)),
    putOf(`/rule/${NAME}`, JSON.stringify(RULES)),
  ];
  return {
    name: 'etcd, POST /v3/kv/txn with 14 puts, to the leader',
    port: etcd.leader.client,
    request: { method: 'POST', path: '/v3/kv/txn', body: JSON.stringify({ success }) },
    servers: [...new Set([etcd.leader.child, ...etcd.children])],
    stop: etcd.stop,
  };
}

/** In base64, for the JSON gateway. Eight digits are valid there after any whole group of three bytes. */
function putOf(key: string, value: string): object {
  const encode = (text: string) =>
    text
      .split('{h8}')
      .map((part) => btoa(part.padEnd(Math.ceil(part.length / 3) * 3, '-')))
      .join('{h8}');
  return { request_put: { key: encode(key), value: encode(value) } };
}

function print(rows: readonly Row[], ways: readonly Way[]): void {
  const rowOf = (way: Way | undefined, connections: number) =>
    rows.find((row) => row.name === way?.name && row.connections === connections);
  const rateOf = (way: Way | undefined, connections: number) => rowOf(way, connections)?.perSecond ?? 0;
  printRates('registrations', rows, ({ connections }: Row) => rateOf(ways.at(-1), connections));
  printTable(
    ['CPU ms of all three servers for one registration', ...CONNECTIONS.map((count) => `${count} conns`)],
    ways.map((way) => [way.name, ...CONNECTIONS.map((count) => digits(rowOf(way, count)?.cpuMs, 3))]),
  );
}
