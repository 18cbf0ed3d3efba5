import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const HOST = '127.0.0.1';
const METAD = fileURLToPath(new URL('../../packages/cluster-api/bin/metad.js', import.meta.url));
/** How long a node may take to stop before it is killed. */
const STOP_TIMEOUT_MS = 15_000;
const LOG_TAIL_LINES = 15;

/** The cluster could not be started, or has ended. The message contains the reason. */
export class ClusterError extends Error {}

/**
 * The ports, files and flags of a node.
 *
 * @typedef {object} NodePlan
 * @property {number} id
 * @property {Record<'metadata' | 'manage' | 'cluster', number>} ports
 * @property {string} dataDir
 * @property {string} logFile
 * @property {string[]} args the flags of metad
 */

/**
 * @param {import('./options.mjs').Options} options
 * @returns {NodePlan[]}
 */
export function planNodes({ nodes, ports, dataDir, allowedOrigins, logLevel }) {
  const ids = Array.from({ length: nodes }, (_, index) => index + 1);
  const members = ids.map((id) => `${id}=${HOST}:${ports.cluster + id - 1}`).join(',');
  return ids.map((id) => {
    const own = {
      metadata: ports.metadata + id - 1,
      manage: ports.manage + id - 1,
      cluster: ports.cluster + id - 1,
    };
    const args = [
      ...['--id', `${id}`, '--data_dir', `${dataDir}/node-${id}`, '--log_level', logLevel, '--xff'],
      ...['--listen', `${HOST}:${own.metadata}`, '--listen_manage', `${HOST}:${own.manage}`],
      ...['--listen_cluster', `${HOST}:${own.cluster}`, '--initial_cluster', members],
      ...(allowedOrigins === '' ? [] : ['--allowed_origins', allowedOrigins]),
    ];
    return { id, ports: own, dataDir: `${dataDir}/node-${id}`, logFile: `${dataDir}/node-${id}.log`, args };
  });
}

/** A running metad. */
export class NodeProcess {
  /** @type {NodePlan} */
  plan;
  /** Resolves to a description of how the process ended. */
  ended;
  running = true;
  #child;

  /** @param {NodePlan} plan */
  constructor(plan) {
    this.plan = plan;
    const log = openSync(plan.logFile, 'a');
    // In its own process group, so that Ctrl-C reaches only this program, which then stops the nodes one
    // after another.
    this.#child = spawn(process.execPath, [METAD, ...plan.args], {
      stdio: ['ignore', log, log],
      detached: true,
      // Ctrl-C stops all nodes, so clients need no time to change to another one.
      env: { ...withoutSettings(process.env), METAD_DRAIN_TIME: '0' },
    });
    closeSync(log);
    this.ended = once(this.#child, 'exit').then(([code, signal]) => {
      this.running = false;
      return signal === null ? `exit code ${code}` : `signal ${signal}`;
    });
  }

  get pid() {
    return this.#child.pid;
  }

  /** Stops the process with SIGTERM, and kills it after a timeout. Returns whether it stopped in time. */
  async stop() {
    if (!this.running) return true;
    this.#child.kill('SIGTERM');
    let inTime = true;
    const timer = setTimeout(() => {
      inTime = false;
      this.kill();
    }, STOP_TIMEOUT_MS);
    await this.ended;
    clearTimeout(timer);
    return inTime;
  }

  kill() {
    if (this.running) this.#child.kill('SIGKILL');
  }

  /** The last lines of its log. */
  logTail() {
    return readFileSync(this.plan.logFile, 'utf8').trimEnd().split('\n').slice(-LOG_TAIL_LINES).join('\n');
  }

  /** The command that starts the node again. */
  commandLine() {
    return ['metad', ...this.plan.args].join(' ');
  }
}

/** METAD_ variables of this shell must not change the nodes. */
function withoutSettings(env) {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('METAD_')));
}
