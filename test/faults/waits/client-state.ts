import { Random } from '@metad/raft-core/simulation';
import type { Cluster } from '../../harness/cluster.ts';
import { mergePatch } from '../../harness/merge-patch.ts';
import type { Node } from '../../harness/node-set.ts';
import type { ScriptProcess } from '../../harness/script-process.ts';
import type { Viewer } from './checker.ts';
import { MISSING, sorted } from './model-view.ts';
import type { Recording } from './recording.ts';

export interface ClientStateOptions extends Viewer {
  readonly number: number;
  readonly cluster: Cluster;
  readonly recording: Recording;
  readonly seed: number;
}

/** The number of each kind of answer that a client got. */
export interface ClientTotals {
  /** Waits that ended before their timeout. */
  woken: number;
  timeouts: number;
  reads: number;
  /** Responses with a patch that is not empty. */
  patches: number;
  /** Refusals by nodes that stop or catch up. */
  sentAway: number;
  /** Connections that were closed without an answer. */
  cut: number;
}

/** A request in progress. */
export interface Asked {
  readonly node: Node;
  /** The process that received it. */
  readonly process: ScriptProcess;
  readonly atMs: number;
}

/** A response to a client that has requested patches. A missing path has the value null. */
export interface PatchMessage {
  readonly cursor: string;
  readonly base?: string;
  readonly patch?: object;
  readonly value?: unknown;
}

/** From this age on, a node may send the whole document without a change. */
const MIN_COPY_AGE_MS = 29 * 60_000;

/** The state of a client: its node and its last answer. Records all its answers. */
export class ClientState {
  readonly tally: ClientTotals = { woken: 0, timeouts: 0, reads: 0, patches: 0, sentAway: 0, cut: 0 };
  readonly random: Random;
  readonly host: string;
  readonly path: string;
  readonly number: number;
  /** Half of the clients request patches. Their cursor is empty before the first response. */
  readonly usesPatches: boolean;
  cursor = '';
  #copy: unknown = null;
  #wholeAtMs = 0;
  readonly #cluster: Cluster;
  readonly #recording: Recording;
  #version: number | null = null;
  #seen = '';
  #node: number;

  constructor({ number, host, path, cluster, recording, seed }: ClientStateOptions) {
    this.number = number;
    this.usesPatches = number % 14 >= 7;
    this.host = host;
    this.path = path;
    this.#cluster = cluster;
    this.#recording = recording;
    this.random = new Random(seed * 1000 + number);
    this.#node = this.random.pick(cluster.ids) ?? 0;
  }

  /** The data of the last answer, in the format of `see`. */
  get seen(): string {
    return this.#seen;
  }

  /** The version of the last answer, or null if there was none. */
  get version(): number | null {
    return this.#version;
  }

  /** The node that it uses. */
  get node(): number {
    return this.#node;
  }

  ask(): Asked {
    const node = this.#cluster.node(this.#node);
    return { node, process: this.#cluster.process(node.id), atMs: performance.now() };
  }

  /** Changes to another node. */
  move(): void {
    const others = this.#cluster.ids.filter((id) => id !== this.#node);
    this.#node = this.random.pick(others) ?? this.#node;
  }

  /** Records an answer. `isWoken`: it ended a wait before the timeout. */
  see(
    { node, process }: Asked,
    {
      version,
      seen,
      isWoken,
    }: { readonly version: number; readonly seen: string; readonly isWoken: boolean },
  ): void {
    const before = this.#version;
    if (before !== null && version < before) {
      this.problem(`node ${node.id} answered version ${version} after version ${before}`);
      return;
    }
    this.#version = version;
    this.#seen = seen;
    const wokenFrom = isWoken ? before : null;
    const client = this.number;
    this.#recording.observe({ type: 'view', client, node: node.id, process, version, seen, wokenFrom });
  }

  /** Applies the message to the client's copy, and records the result like a whole response. */
  seePatched(
    asked: Asked,
    message: PatchMessage,
    { version, isWoken }: { version: number; isWoken: boolean },
  ): void {
    const { cursor, base, patch, value } = message;
    const mayHaveExpired = patch === undefined && performance.now() - this.#wholeAtMs > MIN_COPY_AGE_MS;
    if (patch === undefined) this.#wholeAtMs = performance.now();
    else if (base !== this.cursor) this.problem(`a patch has the base ${base} instead of ${this.cursor}`);
    else if (Object.keys(patch).length > 0) this.tally.patches += 1;
    this.#copy = patch === undefined ? value : mergePatch(this.#copy, patch);
    this.cursor = cursor;
    const seen = this.#copy === null ? MISSING : sorted(this.#copy);
    this.see(asked, { version, seen, isWoken: isWoken && !mayHaveExpired });
  }

  /** Records a connection that was closed without an answer after it had been accepted. */
  cut({ node, process, atMs }: Asked): void {
    this.tally.cut += 1;
    const heldMs = performance.now() - atMs;
    this.#recording.cuts.push({ client: this.number, node: node.id, process, heldMs });
  }

  problem(what: string): void {
    this.#recording.problems.push(`client ${this.number}, ${this.host} at ${this.path}: ${what}`);
  }
}
