import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@metad/raft-core/simulation';
import type { Cluster } from '../../harness/cluster.ts';
import { type Reply, send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { CLIENT_PAUSE_MS } from '../../runner/effort.ts';
import { READER_IP } from '../load/requests.ts';
import type { Operation, Output } from './checker.ts';
import { type TreeRequest, Workload } from './workload.ts';

const CLIENTS = 6;
/** Shorter than many faults, so that a retry overtakes an attempt that a node still holds. */
const ATTEMPT_TIMEOUT_MS = 1000;
/** Longer than any fault, because each write whose outcome stays unknown multiplies the checker's work. */
const RETRY_MS = 120_000;

/** Sends random requests to random nodes, and records the history. */
export class TreeClients {
  readonly history: Operation[] = [];
  /** The number of writes that got a result after an attempt with an unknown outcome. */
  retriedWrites = 0;
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #workload: Workload;
  #clock = 0;
  #newestVersion: number;
  #versionCount = 0;

  constructor(cluster: Cluster, seed: number, firstVersion: number) {
    this.#cluster = cluster;
    this.#random = new Random(seed);
    this.#workload = new Workload(this.#random, firstVersion);
    this.#newestVersion = firstVersion;
  }

  /** Runs the clients against the nodes `ids` until `action` has finished. */
  async during(ids: readonly number[], action: () => Promise<void>): Promise<void> {
    let isRunning = true;
    const clients = Array.from({ length: CLIENTS }, async (_, client) => {
      while (isRunning) {
        await this.perform(this.#workload.next(), ids, client);
        await sleep(this.#random.below(CLIENT_PAUSE_MS));
      }
    });
    const acting = action().finally(() => {
      isRunning = false;
    });
    for (const result of await Promise.allSettled([...clients, acting]))
      if (result.status === 'rejected') throw result.reason;
  }

  async waitForVersions(count: number): Promise<void> {
    const target = this.#versionCount + count;
    await waitUntil(() => this.#versionCount >= target, `${count} more versions`);
  }

  /** All attempts with one idempotency key form one operation, which must take effect at most once. Returns whether it got a result. */
  async perform(request: TreeRequest, ids: readonly number[], client = CLIENTS): Promise<boolean> {
    const { input, method, target, headers, body } = request;
    const label = [method, target, JSON.stringify(headers), JSON.stringify(body)].join(' ');
    const isRepetition = this.history.some((earlier) => earlier.input === input);
    const call = this.#clock++;
    const record = (output: Output): void => {
      this.history.push({ client, call, return: this.#clock++, label, input, output });
      this.#workload.observe(request, output);
      if ((output.version ?? 0) > this.#newestVersion) this.#versionCount += 1;
      this.#newestVersion = Math.max(this.#newestVersion, output.version ?? 0);
    };
    let isInDoubt = false;
    const deadline = performance.now() + RETRY_MS;
    do {
      const reply = await this.#attempt(request, this.#random.pick(ids) ?? 0);
      if (typeof reply === 'string') {
        isInDoubt ||= reply === 'unknown' && input.kind === 'write' && !isRepetition;
        await sleep(CLIENT_PAUSE_MS);
        continue;
      }
      const output = outputOf(request, reply);
      if (isInDoubt) this.retriedWrites += 1;
      record(isInDoubt && output.status === 'replayed' ? { ...output, status: 'ok' } : output);
      // See "Retries of conditional writes" in docs/api.md.
      const isFinal =
        output.status === 'conditionFailed'
          ? input.conditions?.every((one) => 'version' in one)
          : output.status !== 'conflict';
      if (isInDoubt && !isFinal) record({ status: 'unknown' });
      return true;
    } while (input.key !== undefined && performance.now() < deadline);
    if (isInDoubt) record({ status: 'unknown' });
    return false;
  }

  /** A refused request is not recorded, so the check fails if it takes effect. */
  async #attempt(
    { port, method, target, headers, body }: TreeRequest,
    id: number,
  ): Promise<Reply | 'refused' | 'unknown'> {
    try {
      const reply = await send({
        port: this.#cluster.node(id).ports[port],
        method,
        path: target,
        headers: {
          'Content-Type': 'application/json',
          Accept: 'application/json',
          ...(port === 'metadata' && { 'X-Forwarded-For': READER_IP }),
          ...headers,
        },
        body: JSON.stringify(body),
        timeoutMs: ATTEMPT_TIMEOUT_MS,
      });
      if (reply.status === 503 || reply.status === 429) return 'refused';
      return reply.status === 504 ? 'unknown' : reply;
    } catch (error) {
      return Object(error).code === 'ECONNREFUSED' ? 'refused' : 'unknown';
    }
  }
}

function outputOf({ method, target, parse }: TreeRequest, reply: Reply): Output {
  const { status, text, headers } = reply;
  if (!(parse ? [200, 404] : [200, 409, 412]).includes(status))
    throw new Error(`${method} ${target}: ${status} ${text}`);
  const version = versionOf(reply);
  if (parse) return { status: 'ok', version, values: status === 404 ? {} : parse(text) };
  if (status === 409) return { status: 'conflict', version };
  if (status === 412) return { status: 'conditionFailed', version };
  return { status: headers['idempotency-replayed'] ? 'replayed' : 'ok', version };
}
