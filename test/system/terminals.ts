import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { waitUntil } from '../harness/wait-until.ts';
import { install } from './debian.ts';
import { ROOT, sh } from './shell.ts';

/** An emulated machine takes minutes to boot. */
const START_LIMIT_MS = 10 * 60_000;

/**
 * Runs commands of a document as they are, each in its own terminal. They share a network without other programs, so the ports
 * in the document are free. Only root can make one.
 */
export class Terminals {
  readonly #network = `metad-terminals-${process.pid}`;
  readonly #folder = mkdtempSync(join(tmpdir(), 'metad-terminals-'));
  readonly #open: ChildProcess[] = [];
  readonly #logs = new Map<string, string>();

  static async open(): Promise<Terminals> {
    await install('iproute2', 'curl');
    const terminals = new Terminals();
    await sh('ip netns add $1 && ip -n $1 link set lo up', terminals.#network);
    return terminals;
  }

  /** Starts a command that runs until `close`. Resolves when its output contains `sign`. */
  async start(command: string, sign = ''): Promise<void> {
    const child = spawn('ip', this.#shell(command), { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#open.push(child);
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.#logs.set(command, this.logOf(command) + text);
      });
    }
    await waitUntil(
      () => {
        if (child.exitCode !== null || this.logOf(command).includes(sign)) return true;
        throw new Error(this.logOf(command));
      },
      `"${sign}" in the output of ${command}`,
      START_LIMIT_MS,
    );
    if (child.exitCode !== null) throw new Error(`${command} has ended: ${this.logOf(command)}`);
  }

  /** The output so far of a command that was started. */
  logOf(command: string): string {
    return this.#logs.get(command) ?? '';
  }

  /** Runs a command to its end. Returns its output. */
  run(command: string): Promise<string> {
    return sh('exec ip "$@"', ...this.#shell(command));
  }

  /** Repeats a command until it succeeds. */
  async untilSuccess(command: string): Promise<void> {
    await waitUntil(() => this.run(command), command);
  }

  /** Kills the process that listens on this port. */
  async killListener(port: number, signal = 'KILL'): Promise<void> {
    await sh(`kill -${signal} $(ss --net ${this.#network} -Htlp sport = ${port} | grep -oP 'pid=\\K\\d+')`);
  }

  async close(): Promise<void> {
    for (const child of this.#open.reverse()) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const closed = once(child, 'close');
      child.kill('SIGKILL');
      await closed;
    }
    await sh(`ip netns delete ${this.#network}`);
    rmSync(this.#folder, { recursive: true });
  }

  /** The arguments of `ip`. All processes of the shell end with it. */
  #shell(command: string): string[] {
    // `npm start` would keep its data in the checkout.
    const start = `node examples/three-nodes/start.mjs --data_dir ${this.#folder}/data`;
    const script = `
      cd ${ROOT}
      export HOME=${this.#folder} PATH=$PWD/node_modules/.bin:$PATH
      npm() { shift; ${start} "\${@:2}"; }
      ${command}`;
    const ownProcesses = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'];
    return ['netns', 'exec', this.#network, ...ownProcesses, 'bash', '-euo', 'pipefail', '-c', script];
  }
}
