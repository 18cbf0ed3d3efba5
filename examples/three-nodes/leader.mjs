import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { HOST } from './node-process.mjs';

const POLL_MS = 1000;
const REQUEST_TIMEOUT_MS = 2000;

/**
 * @typedef {object} Leader
 * @property {number} id
 * @property {number} term
 */

/**
 * Returns the current leader, according to the first running node that knows one.
 *
 * @param {import('./node-process.mjs').NodeProcess[]} nodes
 * @returns {Promise<Leader | null>}
 */
export async function currentLeader(nodes) {
  for (const { plan } of nodes.filter((node) => node.running)) {
    const metrics = await readMetrics(plan.ports.cluster);
    if (metrics?.current_leader) return { id: metrics.current_leader, term: metrics.current_term };
  }
  return null;
}

/**
 * Calls `changed` for each new leader after `known`, until `signal` is aborted.
 *
 * @param {import('./node-process.mjs').NodeProcess[]} nodes
 * @param {Leader | null} known
 * @param {(leader: Leader) => void} changed
 * @param {AbortSignal} signal
 */
export async function followLeader(nodes, known, changed, signal) {
  let last = known;
  while (!signal.aborted) {
    const leader = await currentLeader(nodes);
    if (leader !== null && leader.term > (last?.term ?? 0)) {
      last = leader;
      changed(leader);
    }
    await delay(POLL_MS);
  }
}

/**
 * Keeps the leader's process id in `leader.pid`, so that the tour can kill exactly this process. The file exists only
 * while that process runs, because its id may be reused. Returns the function to call with each new leader.
 *
 * @param {import('./node-process.mjs').NodeProcess[]} nodes
 * @param {string} dataDir
 * @returns {(leader: Leader | null) => void}
 */
export function keepPidFile(nodes, dataDir) {
  const file = join(dataDir, 'leader.pid');
  let named;
  const note = (leader) => {
    named = nodes.find(({ plan, running }) => running && plan.id === leader?.id);
    if (named === undefined) rmSync(file, { force: true });
    else writeFileSync(file, `${named.pid}\n`);
  };
  for (const node of nodes) node.ended.then(() => node === named && note(null));
  note(null);
  return note;
}

/** Returns null if the node does not answer. It may have ended, or may still be starting. */
async function readMetrics(port) {
  try {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const response = await fetch(`http://${HOST}:${port}/metrics`, { signal });
    return response.ok ? (await response.json()).Ok : null;
  } catch {
    return null;
  }
}
