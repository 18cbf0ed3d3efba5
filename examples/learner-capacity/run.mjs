import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Clients } from './clients.mjs';
import { CapacityNode, ClusterError, invite } from './cluster.mjs';
import { cpuBudget } from './cpu-budget.mjs';
import { register } from './fleet.ts';
import { readOptions, USAGE, UsageError } from './options.mjs';
import { describe, printTable, total } from './report.mjs';

const NODES = 2;
/** The number of measurements. The median by rate counts. */
const PASSES = 3;
/** Ctrl-C ends the measurement. Then the nodes are stopped. */
const stop = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort(new Interruption(name)));

class Interruption extends Error {}

async function main(options) {
  const budget = cpuBudget({ nodes: NODES, ...options });
  const dataDir = mkdtempSync(join(tmpdir(), 'metad-learner-capacity-'));
  const nodes = [];
  const clients = new Clients(options.hosts);
  const start = (id, ...flags) => {
    const node = new CapacityNode({
      id,
      port: options.port + 3 * (id - 1),
      dataDir,
      budget,
      flags: ['--xff', ...flags],
    });
    nodes.push(node);
    return node;
  };
  try {
    console.log(`${describe(options)}; ${budget.words}.\n`);
    const voter = start(1);
    await voter.answers('manage', '/ready');
    await register(voter.url('manage'), { from: 0, count: options.hosts });

    const askOf = (...asked) => {
      const ports = asked.map((node) => node.ports.metadata);
      clients.spread(ports, options.connections);
      return measure(clients, asked, options);
    };
    await fillCache(clients, voter, options);
    const before = await askOf(voter);

    const invitation = join(dataDir, 'invitation');
    await invite(voter, invitation);
    const learner = start(2, '--invitation_file', invitation);
    const joining = await observe(clients, [voter], () => learner.answers('manage', '/ready'));
    await fillCache(clients, learner, options);

    // In turns, because the speed of many machines varies over seconds.
    const one = [];
    const both = [];
    for (let pass = 0; pass < PASSES; pass += 1) {
      one.push(await askOf(voter));
      both.push(await askOf(voter, learner));
    }
    if (clients.failure !== null) throw new ClusterError(`a read has failed: ${clients.failure}`);
    printTable({ before, joining, one: middle(one), both: middle(both) }, budget);
  } finally {
    clients.stop();
    for (const node of nodes) await node.stop();
    budget.release();
    rmSync(dataDir, { recursive: true });
  }
}

/** After five random reads per host, 99 % of the hosts have their response in the node's cache. */
async function fillCache(clients, { ports }, { hosts, connections }) {
  clients.spread([ports.metadata], connections);
  while (clients.failure === null && clients.answered(ports.metadata) < 5 * hosts) await pause(0.1);
}

async function measure(clients, nodes, { seconds }) {
  // A warm-up of the same length, so that code is compiled and caches are filled.
  await pause(seconds);
  return observe(clients, nodes, () => pause(seconds));
}

async function pause(seconds) {
  try {
    await sleep(seconds * 1000, undefined, { signal: stop.signal });
  } catch (error) {
    throw stop.signal.aborted ? stop.signal.reason : error;
  }
}

function middle(passes) {
  const byRate = passes.toSorted((a, b) => total(a.nodes) - total(b.nodes));
  return byRate[Math.floor(byRate.length / 2)];
}

/** Measures the answers and the processor time while `run` is running. */
async function observe(clients, nodes, run) {
  const look = () => ({
    at: performance.now(),
    clientsCpu: process.cpuUsage(),
    nodes: nodes.map((node) => ({
      answered: clients.answered(node.ports.metadata),
      cpuSeconds: node.cpuSeconds(),
    })),
  });
  const before = look();
  await run();
  const after = look();
  const seconds = (after.at - before.at) / 1000;
  const cpu = process.cpuUsage(before.clientsCpu);
  return {
    seconds,
    clientsCpu: (cpu.user + cpu.system) / 1e6 / seconds,
    nodes: after.nodes.map(({ answered, cpuSeconds }, i) => ({
      perSecond: (answered - before.nodes[i].answered) / seconds,
      cpu: cpuSeconds === null ? null : (cpuSeconds - before.nodes[i].cpuSeconds) / seconds,
    })),
  };
}

try {
  const options = readOptions(process.argv.slice(2));
  if (options.help) console.log(USAGE);
  else await main(options);
} catch (error) {
  // Ctrl-C reaches the nodes as well, so they may have ended first.
  const reason = stop.signal.aborted ? stop.signal.reason : error;
  const isExpected = [UsageError, ClusterError, Interruption].some((kind) => reason instanceof kind);
  if (!isExpected) throw reason;
  console.error(reason.message);
  process.exitCode = reason instanceof UsageError ? 2 : 1;
}
