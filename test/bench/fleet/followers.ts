import { Agent, get } from 'node:http';
import { addressOf } from '../../../examples/learner-capacity/fleet.ts';

/** Connections that are opened at once. More would overflow the backlog of a server. */
const OPENING = 100;

/** Hosts that each read `/self` and then wait for its changes. */
export class Followers {
  /** These hosts take their next response, and then never ask again. */
  readonly stuck = new Set<number>();
  /** The last version that each host has got. */
  readonly versions: number[];
  readonly #ports: readonly number[];
  #agent = new Agent();
  #moves = 0;

  constructor(count: number, ports: readonly number[]) {
    this.versions = new Array<number>(count).fill(0);
    this.#ports = ports;
  }

  /** Closes all connections, and lets each host go on at the next node. */
  async move(): Promise<void> {
    this.stop();
    this.#agent = new Agent({ keepAlive: true, maxFreeSockets: this.versions.length });
    const hosts = [...this.versions.keys()].filter((host) => !this.stuck.has(host));
    for (let from = 0; from < hosts.length; from += OPENING)
      await Promise.all(hosts.slice(from, from + OPENING).map((host) => this.#ask(host, this.#moves)));
  }

  stop(): void {
    this.#moves += 1;
    this.#agent.destroy();
  }

  /** Resolves when the request is sent. */
  #ask(host: number, moves: number): Promise<void> {
    const seen = this.versions[host];
    const request = get({
      host: '127.0.0.1',
      port: this.#ports[(host + moves) % this.#ports.length],
      path: seen ? `/self?wait=true&timeout=600&prev_version=${seen}` : '/self',
      headers: { Accept: 'application/json', 'X-Forwarded-For': addressOf(host) },
      agent: this.#agent,
    });
    request.on('error', (error) => {
      if (moves === this.#moves) throw error;
    });
    request.on('response', (response) => {
      if (response.statusCode !== 200) throw new Error(`host ${host} got ${response.statusCode}`);
      this.versions[host] = Number(response.headers['x-metad-version']);
      response.resume().on('end', () => {
        if (!this.stuck.has(host) && moves === this.#moves) setImmediate(() => this.#ask(host, moves));
      });
    });
    return new Promise((resolve) => request.on('finish', resolve));
  }
}
