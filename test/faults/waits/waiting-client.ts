import { setTimeout as sleep } from 'node:timers/promises';
import { json, type Reply, send, versionOf } from '../../harness/http.ts';
import type { Asked, ClientState, PatchMessage } from './client-state.ts';
import { MISSING, sorted } from './model-view.ts';

/** Much longer than a test, so that only a change can end such a wait. A lost wake-up is then noticed. */
const LONG_WAIT_S = 600;
const SHORT_WAIT_S = 1;
/** Timers may fire this much too early. */
const TIMER_SLACK_MS = 5;
/** Maximum time until a client abandons its wait. */
const MAX_STAY_MS = 400;
/** The pause after a refusal. The node is stopping or catching up. */
const PAUSE_MS = 25;
const SILENCE_MS = (LONG_WAIT_S + 60) * 1000;

/**
 * A client of the metadata API that follows the documentation. It reads once, and then waits with the version
 * of the last answer. It changes to another node if the current one does not answer. Some clients also
 * abandon waits, use short waits, or read again.
 */
export class WaitingClient {
  readonly client: ClientState;
  readonly #ended = new AbortController();
  readonly #running: Promise<void>;
  /** If true, all waits are long, so that only a change ends them. */
  #isCalm = false;

  constructor(client: ClientState) {
    this.client = client;
    this.#running = this.#run();
  }

  setCalm(isCalm: boolean): void {
    this.#isCalm = isCalm;
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { random, number } = this.client;
    while (!this.#ended.signal.aborted) {
      const isRestless = !this.#isCalm && number % 4 === 0;
      if (this.client.version === null || (isRestless && random.chance(0.2))) await this.#ask(null);
      else if (isRestless && random.chance(0.3)) await this.#leave();
      else await this.#ask(isRestless ? SHORT_WAIT_S : LONG_WAIT_S);
    }
  }

  /** Waits for a short time, and then changes to another node without an answer. */
  async #leave(): Promise<void> {
    await this.#ask(LONG_WAIT_S, AbortSignal.timeout(this.client.random.below(MAX_STAY_MS)));
    this.client.move();
  }

  /** Sends one request: a wait of `waits` seconds, or a read if that is null. */
  async #ask(waits: number | null, leave?: AbortSignal): Promise<void> {
    const { client } = this;
    const asked = client.ask();
    const signal = AbortSignal.any([this.#ended.signal, ...(leave ? [leave] : [])]);
    try {
      const { path, headers } = this.#request(waits);
      const port = asked.node.ports.metadata;
      const reply = await send({ port, path, headers, timeoutMs: SILENCE_MS, signal });
      if (reply.status === 503) await this.#goAway(reply);
      else this.#look(reply, asked, waits);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Error && 'code' in error)) throw error;
      // A node without current data resets the connection instead of answering.
      if (error.code === 'ECONNRESET') client.tally.sentAway += 1;
      else if (error.code !== 'ECONNREFUSED') client.cut(asked);
      client.move();
      await sleep(PAUSE_MS);
    }
  }

  /** Clients use different ways to name the version that they have seen. */
  #request(waits: number | null): { readonly path: string; readonly headers: Record<string, string> } {
    const { host, path, version, number } = this.client;
    const headers: Record<string, string> = { Accept: 'application/json', 'X-Forwarded-For': host };
    if (this.client.usesPatches) {
      const wait = waits === null ? '' : `&wait=true&timeout=${waits}`;
      return { path: `${path}?patch=true&base=${this.client.cursor}${wait}`, headers };
    }
    if (version === null) return { path, headers };
    const hasTag = number % 5 === 3;
    if (hasTag) headers['If-None-Match'] = `"${version}.json"`;
    else if (waits === null || number % 2 === 0) headers['X-Metad-Version'] = `${version}`;
    if (waits === null) return { path, headers };
    const since = hasTag ? '' : `&prev_version=${version}`;
    return { path: `${path}?wait=true${since}&timeout=${waits}`, headers };
  }

  async #goAway(reply: Reply): Promise<void> {
    const { client } = this;
    if (reply.headers['retry-after'] === undefined) client.problem(`503 without Retry-After: ${reply.text}`);
    client.tally.sentAway += 1;
    client.move();
    await sleep(PAUSE_MS);
  }

  #look(reply: Reply, asked: Asked, waits: number | null): void {
    const { client } = this;
    const seen = client.usesPatches && reply.status === 200 ? '' : seenIn(reply, client.seen);
    if (seen === null) {
      client.problem(`${reply.status} ${reply.text}`);
      return;
    }
    // A node that stops ends its waits like timeouts, and closes the connection.
    const isSentAway = reply.headers.connection === 'close';
    const inTime = waits !== null && performance.now() - asked.atMs < waits * 1000 - TIMER_SLACK_MS;
    const isWoken = inTime && !isSentAway;
    const version = versionOf(reply);
    if (client.usesPatches) client.seePatched(asked, json(reply) as PatchMessage, { version, isWoken });
    else client.see(asked, { version, seen, isWoken });
    if (waits === null) client.tally.reads += 1;
    else if (isWoken) client.tally.woken += 1;
    else client.tally.timeouts += 1;
  }
}

/** Returns null if the answer contains no state. */
function seenIn(reply: Reply, before: string): string | null {
  switch (reply.status) {
    case 200:
      return sorted(json(reply));
    case 304:
      return before;
    case 404:
      return MISSING;
    default:
      return null;
  }
}
