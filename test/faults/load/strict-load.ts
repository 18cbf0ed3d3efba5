import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@metad/raft-core/simulation';
import type { Cluster } from '../../harness/cluster.ts';
import { type Reply, type Request, send } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { agreedContent } from './agreement.ts';
import { History } from './history.ts';
import { Ledger } from './ledger.ts';
import { type Client, sharedKey, strictClients } from './strict-clients.ts';

/** Flags with which a stall of a busy machine fails no request. */
export const PATIENT = ['--leader_wait', '15s', '--propose_timeout', '15s'];

export interface StrictLoadOptions {
  readonly cluster: Cluster;
  /** The prefix of all keys. It must be unused. */
  readonly name: string;
  /** The nodes that get requests. `allowReader` must have been called. */
  readonly through: readonly number[];
  readonly random: Random;
  readonly moreClients?: readonly Client[];
}

/** A request that got the right status. */
export interface Exchange {
  readonly isWrite: boolean;
  readonly status: number;
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** Between faults, the clients leave the processor to the nodes. */
const PAUSE_MS = 400;
const MAX_RUSH_MS = 60;

/** Clients that never retry. Unlike `Load`, it accepts no failed request and no unknown result. */
export class StrictLoad {
  readonly exchanges: Exchange[] = [];
  readonly #options: StrictLoadOptions;
  readonly #history = new History();
  readonly #failures: string[] = [];
  /** The number of finished turns of each client. */
  readonly #turns: number[];
  readonly #running: Promise<unknown>;
  /** Aborted while the clients must not pause. */
  #calm = new AbortController();
  #stopped = false;

  /**
   * Runs `story` under load. All nodes must be connected again when it ends. Throws if a request has failed, a
   * write is lost or applied twice, the nodes differ, or the history is not linearizable.
   */
  static async during(options: StrictLoadOptions, story: (load: StrictLoad) => Promise<void>): Promise<void> {
    const ledger = await Ledger.open(options.cluster, options.through[0] ?? 0);
    const load = new StrictLoad(options, ledger);
    try {
      await load.progress();
      await story(load);
      await load.#rush(() => load.progress());
    } finally {
      load.#stopped = true;
      load.#calm.abort();
      await load.#running;
    }
    throwIfAny(load.#failures);
    const call = load.#history.moment();
    load.#history.recordContent([sharedKey(options.name)], call, await agreedContent(options.cluster));
    throwIfAny([...(await ledger.differences()), ...load.#history.violations()]);
  }

  private constructor(options: StrictLoadOptions, ledger: Ledger) {
    this.#options = options;
    const { cluster, name, through, random, moreClients = [] } = options;
    const nodes = through.map((id) => cluster.node(id));
    const scene = { name, nodes, ledger, random, history: this.#history, ask: this.#ask.bind(this) };
    const clients = [...strictClients(scene), ...moreClients];
    this.#turns = clients.map(() => 0);
    this.#running = Promise.all(clients.map((client, index) => this.#run(client, index)));
  }

  /** Waits until each client has finished this many more turns. Throws if a request has failed. */
  async progress(turns = 1): Promise<void> {
    const goals = this.#turns.map((done) => done + turns);
    await waitUntil(
      () => this.#failures.length > 0 || goals.every((goal, index) => goal <= (this.#turns[index] ?? 0)),
      `${turns} more turns of each client`,
    );
    throwIfAny(this.#failures);
  }

  /**
   * Causes a fault at a random moment while no client pauses, so that it hits requests in every stage. Then waits
   * until each client has also finished `turns` turns that began after the fault.
   */
  async hit(fault: () => unknown, turns = 1): Promise<void> {
    await this.#rush(async () => {
      await sleep(this.#options.random.below(MAX_RUSH_MS));
      await fault();
      await this.progress(1 + turns);
    });
  }

  async #rush(meanwhile: () => Promise<void>): Promise<void> {
    this.#calm.abort();
    await meanwhile();
    this.#calm = new AbortController();
  }

  async #run(client: Client, index: number): Promise<void> {
    try {
      for (let turn = 0; !this.#stopped; turn += 1) {
        await client(turn);
        this.#turns[index] = turn + 1;
        // It rejects only when the pause is cut short. One shared signal would exceed the limit of listeners.
        await Promise.allSettled([sleep(PAUSE_MS, null, { signal: AbortSignal.any([this.#calm.signal]) })]);
      }
    } catch (error) {
      this.#failures.push(error instanceof Error ? error.message : String(error));
    }
  }

  async #ask(request: Request, ...statuses: number[]): Promise<Reply> {
    const { method = 'GET', path, port, body = '' } = request;
    const { cluster } = this.#options;
    const sentAt = performance.now();
    const failure = (result: string): Error => {
      const id = cluster.ids.find((one) => Object.values(cluster.node(one).ports).includes(port));
      const ms = Math.round(performance.now() - sentAt);
      return new Error(
        `node ${id}, ${method} ${path} ${body}: expected ${statuses}, got after ${ms} ms ${result}`,
      );
    };
    const reply = await send({ ...request, headers: { ...cluster.authorization, ...request.headers } }).catch(
      (error: unknown) => Promise.reject(failure(String(error))),
    );
    const { status, text, headers } = reply;
    if (!statuses.includes(status)) throw failure(`${status} ${headers['x-metad-error'] ?? text}`);
    const isWrite = method === 'PUT' || path === '/write';
    this.exchanges.push({ isWrite, status, sentAt, answeredAt: performance.now() });
    return reply;
  }
}

function throwIfAny(problems: readonly string[]): void {
  if (problems.length > 0) throw new Error(problems.join('\n'));
}
