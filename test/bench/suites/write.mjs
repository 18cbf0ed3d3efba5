import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { loadCell, measure, warmUp } from '../cells.mjs';
import { metricsOf, startCluster } from '../cluster.mjs';
import { etcdVersion, startEtcd } from '../etcd.mjs';
import { runJob, startBareLogs } from '../processes.mjs';
import { digits, printRates, printTable } from '../report.mjs';
import { ThreadTimes } from '../thread-times.ts';

const CONNECTIONS = [1, 16, 64, 256];
const VALUE = 'v'.repeat(90);
const WARM_UP_SECONDS = 8;

const KV = 'POST /write, to the leader';
const MANAGE = 'PUT /v1/data, to the leader';
const ETCD = 'etcd, POST /v3/kv/put, to the leader';
const BARE = 'bare Node: HTTP and three logs, no consensus, no state';
const SYNC = 'one SQLite commit per write, no cluster';

const REQUESTS = {
  [KV]: { method: 'POST', path: '/write', body: `{"Put":{"key":"bench/{c}/k","value":"{n} ${VALUE}"}}` },
  [BARE]: { method: 'POST', path: '/write', body: `{"Put":{"key":"bench/{c}/k","value":"{n} ${VALUE}"}}` },
  [MANAGE]: { method: 'PUT', path: '/v1/data/bench/{c}/k', body: `"{n} ${VALUE}"` },
  // In base64, for the JSON gateway. It consists of groups of four characters, so it is valid with any
  // digits.
  [ETCD]: {
    method: 'POST',
    path: '/v3/kv/put',
    body: `{"key":"YmVuY2gv{c4}","value":"${'dmFs'.repeat(31)}{n8}"}`,
  },
};

/**
 * Measures durable writes on three nodes. Compares them with etcd (through its JSON gateway, if it is on the
 * PATH), with three Node.js processes that only sync the same bytes, and with one synced SQLite transaction
 * per write.
 */
export async function measureWrites({ dir, seconds, passes, scale }) {
  mkdirSync(dir, { recursive: true });
  const cluster = await startCluster(join(dir, 'metad'));
  const version = etcdVersion();
  const etcd = version === null ? null : await startEtcd(join(dir, 'etcd'));
  const bare = await startBareLogs(dir);
  const leader = await cluster.leader();
  const ports = {
    [KV]: [leader.cluster],
    [MANAGE]: [leader.manage],
    [BARE]: [bare.port],
    [ETCD]: etcd && [etcd.leader.client],
  };
  const ways = [KV, MANAGE, BARE, ...(etcd ? [ETCD] : [])];
  const warmUpSeconds = Math.max(WARM_UP_SECONDS * scale, 0.2);
  console.log(
    `Values of 100 bytes, each write synced by a majority before it is confirmed. ${version ?? 'No etcd on the PATH'}.\n` +
      `Warm-up: ${warmUpSeconds} s with 64 connections for each kind of write, also for etcd.\n`,
  );
  const cell = (name, connections) =>
    loadCell({ name, ports: ports[name], connections, request: REQUESTS[name], seconds });
  await warmUp(
    ways.map((name) => cell(name, 64)),
    warmUpSeconds,
  );

  const everywhere = cluster.nodes.map((node) => node.cluster);
  const stages = new StageTimes(leader);
  const threads = new ThreadTimes();
  const nodes = [leader, ...cluster.nodes].map(({ child }) => child);
  const servers = { [BARE]: bare.children, [ETCD]: etcd && [etcd.leader.child, ...etcd.children] };
  const timedCell = (name, connections) =>
    threads.watch(cell(name, connections), [...new Set(servers[name] ?? nodes)]);
  const rows = await measure(
    [
      { name: SYNC, connections: 1, run: () => runJob('bare-sqlite.mjs', { dir, seconds, value: VALUE }) },
      ...CONNECTIONS.flatMap((connections) => ways.map((name) => timedCell(name, connections))).map((one) =>
        one.name === MANAGE ? stages.watch(one) : one,
      ),
      loadCell({
        name: 'POST /write, to all nodes',
        ports: everywhere,
        connections: 64,
        request: REQUESTS[KV],
        seconds,
      }),
    ],
    passes,
  );
  await cluster.stop();
  await etcd?.stop();
  await bare.stop();

  const [sync] = rows;
  printRates(
    'durable writes',
    rows.toSorted((a, b) => order(a) - order(b)),
    () => sync.perSecond,
  );
  stages.print();
  threads.print();
  printTimes('bare Node', BARE, rows);
  if (etcd) printTimes('etcd', ETCD, rows);
}

/** Groups the rows by kind of write. */
function order({ name }) {
  return [SYNC, KV, MANAGE, 'POST /write, to all nodes', ETCD, BARE].indexOf(name);
}

/** The leader's own metrics about `PUT /v1/data`, by number of connections. */
class StageTimes {
  #leader;
  /** The histograms, by number of connections. */
  #observed = new Map();

  constructor(leader) {
    this.#leader = leader;
  }

  watch(cell) {
    const run = async () => {
      const before = readHistograms(await metricsOf(this.#leader));
      const result = await cell.run();
      const after = readHistograms(await metricsOf(this.#leader));
      this.#observed.set(cell.connections, observedBetween(before, after));
      return result;
    };
    return { ...cell, run };
  }

  print() {
    const shown =
      /^metad_(write_stage_seconds|log_sync_seconds|apply_seconds|commit_seconds|log_batch_entries)/;
    const columns = [...this.#observed.values()];
    const names = [...new Set(columns.flatMap((column) => [...column.keys()]))].filter((key) =>
      shown.test(key),
    );
    const rows = names.map((key) => [
      key,
      ...columns.map((column) => {
        const mean = column.get(key)?.mean;
        return key.includes('_seconds') ? digits(mean && mean * 1000, 3) : digits(mean, 1);
      }),
    ]);
    const head = ['the leader during PUT /v1/data: mean, ms', ...this.#observed.keys()];
    printTable(head.map(String), rows);
  }
}

function find(rows, name, connections) {
  return rows.find((row) => row.name === name && row.connections === connections);
}

/** Prints the other kinds of writes relative to one of them. */
function printTimes(title, other, rows) {
  const times = (name, of) =>
    CONNECTIONS.map((connections) => of(find(rows, name, connections), find(rows, other, connections)));
  const lines = [KV, MANAGE, BARE]
    .filter((name) => name !== other)
    .flatMap((name) => [
      [`${name}: rate`, times(name, (own, its) => own.perSecond / its.perSecond)],
      [`${name}: its p50 / p50`, times(name, (own, its) => its.p50Ms / own.p50Ms)],
    ]);
  printTable(
    [`times ${title}`, ...CONNECTIONS.map((connections) => `${connections} conns`)],
    lines.map(([name, values]) => [name, ...values.map((value) => digits(value, 2))]),
  );
}

const LINE = /^(\w+)_(sum|count)(?:\{([^}]*)\})? (\S+)$/gm;

/** Parses the histograms of Prometheus metrics, by name and labels: `{ sum, count }`. */
export function readHistograms(text) {
  const found = new Map();
  for (const [, name, field, labels, value] of text.matchAll(LINE)) {
    const key = labels === undefined ? name : `${name}{${labels}}`;
    found.set(key, { ...found.get(key), [field]: Number(value) });
  }
  return found;
}

/** The number and mean of the observations between two readings, for each histogram that changed. */
export function observedBetween(before, after) {
  const observed = new Map();
  for (const [key, { sum, count }] of after) {
    const { sum: sumBefore, count: countBefore } = before.get(key) ?? { sum: 0, count: 0 };
    if (count > countBefore) {
      observed.set(key, { count: count - countBefore, mean: (sum - sumBefore) / (count - countBefore) });
    }
  }
  return observed;
}
