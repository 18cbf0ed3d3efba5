import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { sh } from '../shell.ts';
import type { Pod, Probe } from './api.ts';

/** One run of a pod's container, with its probes. Its output goes to `pods/NAME/log`. */
export class Container {
  isStarted = false;
  isReady = false;
  readonly ended: Promise<unknown>;
  readonly #pod: Pod;
  readonly #address: string;
  readonly #process: ChildProcess;
  readonly #began = performance.now();

  constructor(pod: Pod, address: string, command: readonly string[]) {
    const folder = `pods/${pod.metadata.name}`;
    const log = openSync(`${folder}/log`, 'a');
    this.#pod = pod;
    this.#address = address;
    this.#process = spawn('bash', [`${folder}/enter`, ...command], { stdio: ['ignore', log, log] });
    this.ended = once(this.#process, 'exit');
    closeSync(log);
    writeFileSync(`${folder}/pid`, `${this.#process.pid}`);
    void this.#supervise();
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  get hasSucceeded(): boolean {
    return this.#process.exitCode === 0;
  }

  /** Runs the preStop hook, sends SIGTERM to the container's first process, and kills it after the grace period. */
  async stop(graceSeconds: number): Promise<void> {
    const hookSeconds = this.#pod.spec.containers[0].lifecycle?.preStop.sleep.seconds ?? 0;
    const graceEnded = sleep(graceSeconds * 1000);
    await Promise.race([this.ended, graceEnded, sleep(hookSeconds * 1000)]);
    await sh(`kill -TERM $(pgrep --parent ${this.#process.pid}) || true`);
    await Promise.race([this.ended, graceEnded]);
    await this.kill();
  }

  async kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.ended;
  }

  async #supervise(): Promise<void> {
    const [{ startupProbe, livenessProbe, readinessProbe }] = this.#pod.spec.containers;
    if (!startupProbe || !livenessProbe || !readinessProbe) return;
    for await (const passes of this.#verdicts(startupProbe)) {
      if (!passes) return this.kill();
      break;
    }
    this.isStarted = true;
    void this.#followReadiness(readinessProbe);
    for await (const passes of this.#verdicts(livenessProbe)) if (!passes) return this.kill();
  }

  async #followReadiness(probe: Probe): Promise<void> {
    for await (const passes of this.#verdicts(probe)) this.isReady = passes;
  }

  /** Yields each success, and each failure from the threshold on. */
  async *#verdicts(probe: Probe): AsyncGenerator<boolean> {
    await sleep(Math.max(0, this.#began + probe.initialDelaySeconds * 1000 - performance.now()));
    for (let failures = 0; this.isRunning; await sleep(probe.periodSeconds * 1000)) {
      failures = (await this.#ask(probe).catch(() => false)) ? 0 : failures + 1;
      if (failures === 0 || failures >= probe.failureThreshold) yield failures === 0;
    }
  }

  async #ask({ httpGet, tcpSocket, timeoutSeconds }: Probe): Promise<boolean> {
    const { ports } = this.#pod.spec.containers[0];
    const port = ports.find(({ name }) => name === (httpGet ?? tcpSocket)?.port)?.containerPort ?? 0;
    const target = { host: this.#address, port, signal: AbortSignal.timeout(timeoutSeconds * 1000) };
    if (httpGet === undefined) {
      const socket = connect(target);
      await once(socket, 'connect');
      socket.destroy();
      return true;
    }
    // A kubelet verifies no certificate either.
    const options = { ...target, path: httpGet.path, agent: false, rejectUnauthorized: false };
    const request = (httpGet.scheme === 'HTTPS' ? https : http).get(options);
    const [{ statusCode = 0 }] = (await once(request, 'response')) as [http.IncomingMessage];
    request.on('error', () => undefined).destroy();
    return statusCode >= 200 && statusCode < 400;
  }
}
