import type { ObservedNode } from './observed-nodes.ts';
import { settle } from './test-node.ts';

interface Envelope {
  readonly version: number;
  readonly access: string;
  readonly value: unknown;
}

/** A guest that asks like `metad-agent`: one long poll for each path, each with a claim that speaks for all of them. */
export class ModelAgent {
  paths: readonly string[];
  /** The member that it asks. */
  at = 1;
  /** Whether its reload fails, whatever the data are. */
  isBroken = false;
  /** The step at which its last round has failed. Its check refuses the text `bad`. */
  failure: 'render' | 'check' | 'reload' | null = null;
  readonly #node: ObservedNode;
  readonly #client: string;
  #polls = new AbortController();
  #hasNews = false;

  constructor(node: ObservedNode, client: string, paths: readonly string[] = ['/self']) {
    this.#node = node;
    this.#client = client;
    this.paths = paths;
  }

  /** Reads all paths, applies them, and waits again. It also starts the agent. */
  async round(): Promise<void> {
    await this.stop();
    const [node, client, at] = [this.#node, this.#client, this.at];
    const states: Envelope[] = [];
    for (const path of this.paths)
      states.push((await (await node.read(client, `${path}?envelope=true`, { at })).json()) as Envelope);
    const isLockedOut = states.some(({ access }) => access === 'forbidden' || access === 'none');
    const isBad = JSON.stringify(states).includes('bad');
    this.failure = isLockedOut ? 'render' : isBad ? 'check' : this.isBroken ? 'reload' : null;
    this.#polls = new AbortController();
    const { signal } = this.#polls;
    for (const [i, path] of this.paths.entries()) {
      const version = states[i]?.version;
      const claim = this.failure ? `failed=${version}&step=${this.failure}` : `applied=${version}`;
      const target = `${path}?envelope=true&wait=true&timeout=600&prev_version=${version}&${claim}`;
      void node.read(client, target, { at, signal }).then(() => {
        this.#hasNews ||= !signal.aborted;
      });
    }
    await settle();
  }

  /** Begins a round if one of its long polls has ended. */
  async react(): Promise<void> {
    await settle();
    if (this.#hasNews) await this.round();
  }

  async stop(): Promise<void> {
    this.#polls.abort();
    this.#hasNews = false;
    await settle();
  }
}
