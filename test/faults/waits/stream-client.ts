import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Asked, ClientState } from './client-state.ts';
import { MISSING, sorted } from './model-view.ts';

/** The maximum time until a client changes to another node. */
const MAX_STAY_MS = 2_000;
const PAUSE_MS = 25;
/** Nodes send heartbeats more often than this. A silent node is treated as dead. */
const SILENCE_MS = 60_000;

/**
 * A client of event streams. Like a browser, it reconnects with the last event id, to the same node or to
 * another.
 */
export class StreamClient {
  readonly client: ClientState;
  readonly #ended = new AbortController();
  readonly #running: Promise<void>;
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
      const isRestless = !this.#isCalm && number % 2 === 0;
      const leave = isRestless ? [AbortSignal.timeout(random.below(MAX_STAY_MS))] : [];
      await this.#follow(AbortSignal.any([this.#ended.signal, ...leave]));
      this.client.move();
      if (!this.#ended.signal.aborted) await sleep(PAUSE_MS);
    }
  }

  /** Reads one stream until it ends. */
  async #follow(signal: AbortSignal): Promise<void> {
    const { client } = this;
    const asked = client.ask();
    try {
      const response = await this.#open(asked, signal);
      if (response.statusCode === 503) {
        client.tally.sentAway += 1;
        response.resume();
        return;
      }
      const isTold = await this.#read(response, asked);
      if (isTold) client.tally.sentAway += 1;
      else client.cut(asked);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Error && 'code' in error)) throw error;
      // A node without current data resets the connection instead of answering.
      if (error.code === 'ECONNRESET') client.tally.sentAway += 1;
      else if (error.code !== 'ECONNREFUSED') client.cut(asked);
    }
  }

  #open({ node }: Asked, signal: AbortSignal): Promise<http.IncomingMessage> {
    const { host, version, usesPatches, cursor } = this.client;
    const path = usesPatches ? `${this.client.path}?patch=true` : this.client.path;
    const headers = {
      Accept: 'text/event-stream',
      'X-Forwarded-For': host,
      ...(version === null ? {} : { 'Last-Event-ID': usesPatches ? cursor : `${version}` }),
    };
    return new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port: node.ports.metadata, path, headers, agent: false, signal };
      const request = http.get(options, resolve);
      request.on('error', reject);
      request.setTimeout(SILENCE_MS, () => request.destroy());
    });
  }

  /** Returns whether the node announced that it stops. */
  async #read(response: http.IncomingMessage, asked: Asked): Promise<boolean> {
    if (response.statusCode !== 200) {
      this.client.problem(`a stream was answered ${response.statusCode}`);
      return true;
    }
    let rest = '';
    for await (const chunk of response.setEncoding('utf8')) {
      const events = `${rest}${chunk}`.split('\n\n');
      rest = events.pop() ?? '';
      for (const event of events) if (this.#take(event, asked)) return true;
    }
    return false;
  }

  /** Handles one event. Returns true if it is the last one. */
  #take(text: string, asked: Asked): boolean {
    const { client } = this;
    const fields = new Map(text.split('\n').map((line) => splitField(line)));
    if (fields.get('event') === 'stopping') return true;
    const id = fields.get('id');
    if (id === undefined) return false;
    const data = fields.get('data');
    if (client.usesPatches) {
      const parsed = JSON.parse(data ?? '');
      const message = { cursor: id, ...(fields.get('event') === 'patch' ? parsed : { value: parsed }) };
      const isWoken = client.version !== null;
      if (isWoken) client.tally.woken += 1;
      client.seePatched(asked, message, { version: Number.parseInt(id, 10), isWoken });
      return false;
    }
    // A heartbeat means that the visible data is unchanged up to its id.
    const isState = data !== undefined;
    const seen = !isState
      ? client.seen
      : fields.get('event') === 'missing'
        ? MISSING
        : sorted(JSON.parse(data));
    const isWoken = isState && client.version !== null;
    if (isWoken) client.tally.woken += 1;
    client.see(asked, { version: Number(id), seen, isWoken });
    return false;
  }
}

function splitField(line: string): [name: string, value: string] {
  const colon = line.indexOf(': ');
  return colon < 0 ? [line, ''] : [line.slice(0, colon), line.slice(colon + 2)];
}
