import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Node } from '../harness/node-set.ts';
import { LIMIT_MS } from './connection.ts';

type Ports = Node['ports'];

/** Between rounds. It leaves the processor to the invalid requests. */
const PAUSE_MS = 25;

/**
 * Clients that send valid requests, one after another, while others send invalid ones. They record wrong
 * answers, requests that hang, and the slowest answers.
 */
export class ValidClients {
  readonly faults: string[] = [];
  /** By kind of request, in milliseconds. */
  readonly slowest = new Map<string, number>();
  answers = 0;
  /** Delays of this process, which must not count as delays of the node. */
  readonly #stalls = monitorEventLoopDelay({ resolution: 5 });
  #isStopping = false;
  readonly #ports: Ports;
  readonly #running: Promise<unknown>;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#stalls.enable();
    this.#running = Promise.all([this.#readAll(), this.#writeAndWait()]);
  }

  get longestStallMs(): number {
    return this.#stalls.max / 1e6;
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    this.#stalls.disable();
  }

  async #readAll(): Promise<void> {
    const { metadata, manage, cluster } = this.#ports;
    while (!this.#isStopping) {
      await this.#expect('metadata read', 'as it is', `${metadata}/kept`);
      await this.#expect('manage read', 'as it is', `${manage}/v1/data/kept`);
      await this.#expect('cluster read', '{"OK":"as it is"}', `${cluster}/read`, 'POST', '"kept"');
      await sleep(PAUSE_MS);
    }
  }

  async #writeAndWait(): Promise<void> {
    const { metadata, manage } = this.#ports;
    const path = '/beside/value';
    let version = await this.#expect('write', 'OK', `${manage}/v1/data${path}`, 'PUT', '"0"');
    for (let i = 1; !this.#isStopping; i += 1) {
      const wait = `${metadata}${path}?wait=true&prev_version=${version}`;
      const [written] = await Promise.all([
        this.#expect('write', 'OK', `${manage}/v1/data${path}`, 'PUT', `"${i}"`),
        this.#expect('wait', String(i), wait),
      ]);
      version = written;
      await sleep(PAUSE_MS);
    }
  }

  /** Sends a request and checks the answer. Returns the version of the answer. */
  async #expect(
    name: string,
    right: string,
    url: string,
    method = 'GET',
    body: string | null = null,
  ): Promise<number> {
    const startedMs = performance.now();
    const answer = await fetch(`http://127.0.0.1:${url}`, {
      method,
      body,
      signal: AbortSignal.timeout(LIMIT_MS),
    })
      .then(async (response) => ({
        text: await response.text(),
        version: response.headers.get('x-metad-version'),
      }))
      .catch((error: unknown) => ({ text: `${error}`, version: null }));
    this.slowest.set(name, Math.max(this.slowest.get(name) ?? 0, performance.now() - startedMs));
    this.answers += 1;
    if (answer.text !== right) this.faults.push(`${name}: ${answer.text.slice(0, 300)} instead of ${right}`);
    return Number(answer.version);
  }
}
