/**
 * Runs a metad cluster on this machine until Ctrl-C:
 *
 *     npm start                          three nodes; their data stays in .metad/
 *     npm start -- --nodes 1 --fresh     one node with new data
 *     npm start -- --help                all options
 *
 * The checkout must be built, which `npm start` does first.
 */
import { once } from 'node:events';
import { relative } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { prepareDataDir } from './data-dir.mjs';
import { currentLeader, followLeader, keepPidFile } from './leader.mjs';
import { ClusterError, HOST, NodeProcess, planNodes } from './node-process.mjs';
import { readOptions, USAGE, UsageError } from './options.mjs';
import { overview } from './overview.mjs';
import { unusablePorts } from './ports.mjs';
import { bootSampleHosts, loadSampleIfEmpty, SampleError } from './sample.mjs';

const DEFAULT_DATA_DIR = fileURLToPath(new URL('../../.metad', import.meta.url));
/** The time to wait for the other nodes once a majority is ready. */
const LATE_MS = 5_000;
const READY_TIMEOUT_MS = 60_000;
const READY_POLL_MS = 100;
/** npm and pnpm forward the signal of a Ctrl-C, so it arrives twice within this time. */
const SAME_SIGNAL_MS = 2_000;

const say = (text) => process.stdout.write(`${text}\n`);
const complain = (text) => process.stderr.write(`${text}\n`);
const count = (number) => (number === 1 ? 'one node' : `${number} nodes`);

/** Returns the exit code. */
async function main() {
  const options = readOptions(process.argv.slice(2), DEFAULT_DATA_DIR);
  if (options === null) {
    say(USAGE);
    return 0;
  }
  const plans = planNodes(options);
  const unusable = await unusablePorts(plans);
  if (unusable.length > 0) throw new ClusterError(`Is a cluster running already?\n${unusable.join('\n')}`);
  const hadData = prepareDataDir(options);
  say(`Starting ${count(plans.length)}${hadData ? ' with the data of an earlier start' : ''} …`);

  const stopping = new AbortController();
  const nodes = plans.map((plan) => new NodeProcess(plan));
  stopOnSignals(stopping, nodes);
  try {
    await Promise.race([run(nodes, options, stopping.signal), once(stopping.signal, 'abort')]);
  } finally {
    stopping.abort();
    await stopAll(nodes);
  }
  return 0;
}

/** Returns when the cluster is being stopped. Throws a ClusterError if it does not work. */
async function run(nodes, options, signal) {
  const noteLeader = keepPidFile(nodes, options.dataDir);
  const ready = await untilServing(nodes, signal);
  if (signal.aborted) return;
  const reported = Promise.all(nodes.map((node) => reportEnd(node, signal)));
  const sampled = options.sample && (await loadSampleIfEmpty(`http://${HOST}:${ready[0].plan.ports.manage}`));
  if (sampled) await bootSampleHosts(`http://${HOST}:${ready[0].plan.ports.metadata}`);
  const leader = await currentLeader(nodes);
  if (signal.aborted) return;
  noteLeader(leader);
  say(overview(nodes, { leader, sampled, dataDir: shown(options.dataDir) }));
  const announce = (next) => {
    noteLeader(next);
    say(`Node ${next.id} now leads in term ${next.term}.`);
  };
  await Promise.race([followLeader(nodes, leader, announce, signal), reported]);
  if (!signal.aborted) throw new ClusterError('All nodes have ended.');
}

/**
 * Waits until all nodes are ready, or a majority if the others take much longer. Returns the ready nodes. A
 * node that was removed from the cluster never becomes ready.
 */
async function untilServing(nodes, signal) {
  const ready = [];
  const all = Promise.all(nodes.map((node) => untilReady(node, signal).then(() => ready.push(node))));
  const notReady = () => nodes.filter((node) => !ready.includes(node));
  const deadline = Date.now() + READY_TIMEOUT_MS;
  while (ready.length * 2 <= nodes.length && !signal.aborted) {
    if (Date.now() > deadline) throw new ClusterError(noMajority(notReady()));
    await Promise.race([all, delay(READY_POLL_MS)]);
  }
  await Promise.race([all, delay(LATE_MS, undefined, { ref: false })]);
  all.catch(() => undefined); // From now on, reportEnd reports nodes that end.
  for (const { plan } of signal.aborted ? [] : notReady()) {
    complain(
      `Node ${plan.id} is not ready. It may have been removed from the cluster. Log: ${shown(plan.logFile)}`,
    );
  }
  return ready;
}

function noMajority(nodes) {
  const tails = nodes.map(
    (node) => `Node ${node.plan.id}, ${node.plan.logFile}, ends with:\n${node.logTail()}`,
  );
  return `Too few nodes were ready within ${READY_TIMEOUT_MS / 1000} s.\n${tails.join('\n')}`;
}

/** Throws a ClusterError if the node ends. */
async function untilReady(node, signal) {
  let ended = null;
  node.ended.then((how) => {
    ended = how;
  });
  while (!signal.aborted) {
    if (ended !== null)
      throw new ClusterError(
        `Node ${node.plan.id} did not start (${ended}). Its log ends with:\n${node.logTail()}`,
      );
    if (await isReady(node.plan.ports.manage)) return;
    await delay(READY_POLL_MS);
  }
}

async function isReady(port) {
  try {
    const response = await fetch(`http://${HOST}:${port}/ready`, { signal: AbortSignal.timeout(2000) });
    await response.arrayBuffer();
    return response.status === 200;
  } catch {
    // The node does not listen yet. `untilReady` checks whether its process still runs.
    return false;
  }
}

/** Reports a node that ends unexpectedly. The others continue. */
async function reportEnd(node, signal) {
  const how = await node.ended;
  if (signal.aborted) return;
  complain(
    `Node ${node.plan.id} has ended unexpectedly (${how}). The others continue. Log: ${shown(node.plan.logFile)}`,
  );
  complain(`To start it again:\n  ${node.commandLine()}`);
}

/** If the reader of the output has ended, the nodes continue, and can still be stopped. */
function ignoreClosedOutput() {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error) => {
      if (error.code !== 'EPIPE' && error.code !== 'EIO') throw error;
    });
  }
}

/** The first signal stops all nodes, and a later one kills them. */
function stopOnSignals(stopping, nodes) {
  let firstAt;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      firstAt ??= performance.now();
      if (performance.now() - firstAt > SAME_SIGNAL_MS) for (const node of nodes) node.kill();
      stopping.abort();
    });
  }
}

async function stopAll(nodes) {
  const running = nodes.filter((node) => node.running);
  if (running.length === 0) return;
  say(`\nStopping ${count(running.length)} …`);
  // One after another, so that each can transfer leadership to a running node.
  for (const node of running) {
    if (!(await node.stop())) complain(`Node ${node.plan.id} did not stop in time and was killed.`);
  }
  say('Stopped.');
}

/** Returns the shortest form of a path. */
function shown(path) {
  const short = relative(process.cwd(), path);
  return short.startsWith('..') ? path : short || '.';
}

ignoreClosedOutput();
try {
  process.exit(await main());
} catch (error) {
  if (error instanceof UsageError) complain(`${error.message}\n\n${USAGE}`);
  else complain(error instanceof ClusterError || error instanceof SampleError ? error.message : error.stack);
  process.exit(error instanceof UsageError ? 2 : 1);
}
