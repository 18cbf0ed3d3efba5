import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

export const HOST = '127.0.0.1';
const METAD = fileURLToPath(new URL('../../packages/cluster-api/bin/metad.js', import.meta.url));
const READY_TIMEOUT_MS = 60_000;
const POLL_MS = 50;
/** The unit of times in /proc, on every Linux that supports Node.js. */
const TICKS_PER_SECOND = 100;

/** A node has ended or does not start. The message contains the reason. */
export class ClusterError extends Error {}

/** A metad process with limited processor time. */
export class CapacityNode {
  id;
  ports;
  #child;
  #log = '';
  #hasEnded = false;

  /** @param {{ id: number, port: number, dataDir: string, budget: import('./cpu-budget.mjs').CpuBudget, flags?: string[] }} options */
  constructor({ id, port, dataDir, budget, flags = [] }) {
    this.id = id;
    this.ports = { metadata: port, manage: port + 1, cluster: port + 2 };
    const { metadata, manage, cluster } = this.ports;
    const args = [
      ...['--data_dir', `${dataDir}/node-${id}`, '--log_level', 'warn', '--listen', `${HOST}:${metadata}`],
      ...['--listen_manage', `${HOST}:${manage}`, ...flags],
      // An invited learner chooses its own id, and has no cluster port.
      ...(flags.includes('--invitation_file')
        ? []
        : ['--id', `${id}`, '--listen_cluster', `${HOST}:${cluster}`]),
    ];
    const [program, ...words] = budget.command(id, [process.execPath, METAD, ...args]);
    this.#child = spawn(program, words, {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: withoutSettings(process.env),
    });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.#log = (this.#log + text).slice(-5000);
      });
    }
    this.#child.once('exit', () => {
      this.#hasEnded = true;
    });
  }

  url(port) {
    return `http://${HOST}:${this.ports[port]}`;
  }

  /** Resolves once the node answers 200 to this path. */
  async answers(port, path) {
    const deadline = performance.now() + READY_TIMEOUT_MS;
    for (;;) {
      if (this.#hasEnded) throw new ClusterError(`node ${this.id} has ended:\n${this.#log}`);
      if (await isOk(`${this.url(port)}${path}`)) return;
      if (performance.now() > deadline)
        throw new ClusterError(
          `node ${this.id} is not ready after ${READY_TIMEOUT_MS / 1000} s:\n${this.#log}`,
        );
      await sleep(POLL_MS);
    }
  }

  /** The processor time that the node has used, in seconds. Null if the system does not show it. */
  cpuSeconds() {
    if (process.platform !== 'linux') return null;
    // The name may contain spaces. It ends with the last parenthesis.
    const fields = readFileSync(`/proc/${this.#child.pid}/stat`, 'latin1').split(') ').at(-1).split(' ');
    return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
  }

  async stop() {
    if (this.#hasEnded) return;
    const ended = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await ended;
  }
}

/** Writes an invitation for one learner to a file, like `metadctl member invite -o value`. */
export async function invite(voter, file) {
  const response = await fetch(`${voter.url('manage')}/v1/cluster/invitations`, {
    method: 'POST',
    body: '{}',
  });
  const answer = await response.text();
  if (!response.ok) throw new ClusterError(`the voter made no invitation: ${answer}`);
  writeFileSync(file, JSON.parse(answer).Ok.invitation, { mode: 0o600 });
}

async function isOk(url) {
  try {
    return (await fetch(url)).ok;
  } catch (error) {
    if (error instanceof TypeError) return false;
    throw error;
  }
}

/** METAD_ variables of this shell must not change the nodes. */
function withoutSettings(env) {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('METAD_')));
}
