import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KeyPair, learnerIdOf } from '../../packages/cluster-api/src/invitations/key-pair.ts';
import { send } from './http.ts';
import { releasePorts, reservePorts, reserveRecordedPort } from './ports.ts';
import { type Exit, METAD, ScriptProcess } from './script-process.ts';
import { waitUntil } from './wait-until.ts';

const LOG_TAIL_CHARS = 20_000;
const PROBE_TIMEOUT_MS = 2_000;
/** A timed comparison writes an entry at a moment that a test can't know. The flag turns them on again. */
const NO_TIMED_COMPARISONS = { METAD_COMPARE_INTERVAL: '0' };

export interface Node {
  readonly id: number;
  readonly ports: { readonly metadata: number; readonly manage: number; readonly cluster: number };
  readonly dataDir: string;
  /** `HOST:PORT` of the cluster port. */
  readonly addr: string;
  readonly flags: readonly string[];
  /** Then `id` is only its name in the test, and it has no cluster port. */
  readonly isInvited?: true;
  /** The id of the member that this node is a copy of. Then `id` is only its name in the test. */
  readonly copyOf?: number;
}

/** Real `metad` processes on this machine, with their ports and directories. */
export class NodeSet {
  readonly #nodes = new Map<number, Node>();
  readonly #processes = new Map<number, ScriptProcess>();
  readonly #environments = new Map<number, NodeJS.ProcessEnv>();
  /** The `metad` script of each node that runs another release. */
  readonly #releases = new Map<number, string>();
  readonly #ports: number[] = [];
  readonly #root = mkdtempSync(join(tmpdir(), 'metad-e2e-'));

  /** Sorted, because nodes that are added at once get their ports in any order. */
  get ids(): number[] {
    return [...this.#nodes.keys()].sort((a, b) => a - b);
  }

  get runningIds(): number[] {
    return this.ids.filter((id) => this.#processes.get(id)?.exit === null);
  }

  /** Creates an empty directory for other files of a test. */
  scratch(name: string): string {
    return mkdtempSync(join(this.#root, `${name}-`));
  }

  /** Reserves ports and a data directory for a node. Does not start it. */
  async add(id: number, ...flags: string[]): Promise<Node> {
    const [cluster = 0] = await this.ports(1);
    return this.#add(id, cluster, flags);
  }

  /** Like `add`, for a node whose cluster port is part of a recorded membership. */
  async addRecorded(id: number, clusterPort: number): Promise<Node> {
    await reserveRecordedPort(clusterPort);
    this.#ports.push(clusterPort);
    return this.#add(id, clusterPort, []);
  }

  async #add(id: number, cluster: number, flags: readonly string[]): Promise<Node> {
    const [metadata = 0, manage = 0] = await this.ports(2);
    const node = {
      id,
      ports: { metadata, manage, cluster },
      dataDir: join(this.#root, `node-${id}`),
      addr: `127.0.0.1:${cluster}`,
      flags,
    };
    this.#nodes.set(id, node);
    return node;
  }

  /** Like `add`, for an invited learner. Later calls with the same name only replace its invitation. */
  async addInvited(name: number, invitation: string, ...flags: string[]): Promise<Node> {
    writeFileSync(this.invitationFile(name), invitation, { mode: 0o600 });
    const added =
      this.#nodes.get(name) ??
      (await this.add(name, '--invitation_file', this.invitationFile(name), ...flags));
    this.#nodes.set(name, { ...added, isInvited: true });
    return this.node(name);
  }

  /**
   * Copies the data directory of a member, as a clone of its VM would, to a node called `name` with other ports. Does not
   * start the copy. A running member is paused meanwhile. `ids` includes the copy until `discard` is called.
   */
  async clone(id: number, name: number): Promise<Node> {
    const { dataDir, flags, isInvited, copyOf = id } = this.node(id);
    const copy = { ...(await this.add(name, ...flags)), copyOf, ...(isInvited && { isInvited }) };
    this.#nodes.set(name, copy);
    const isRunning = this.runningIds.includes(id);
    if (isRunning) this.pause(id);
    try {
      cpSync(dataDir, copy.dataDir, { recursive: true });
    } finally {
      if (isRunning) this.resume(id);
    }
    return copy;
  }

  /** Kills a node if it runs, deletes its data, and forgets it. */
  async discard(id: number): Promise<void> {
    if (this.runningIds.includes(id)) await this.kill9(id);
    rmSync(this.node(id).dataDir, { recursive: true, force: true });
    this.#nodes.delete(id);
    this.#processes.delete(id);
  }

  invitationFile(name: number): string {
    return join(this.#root, `invitation-${name}`);
  }

  /** The id that an invited learner has given itself at its first start. */
  idOf(name: number): number {
    const secret = readFileSync(join(this.node(name).dataDir, 'learner-key'), 'utf8').trim();
    return learnerIdOf(new KeyPair(secret).publicKey);
  }

  /** Reserves ports for this test until `close`. */
  async ports(count: number): Promise<number[]> {
    const ports = await reservePorts(count);
    this.#ports.push(...ports);
    return ports;
  }

  /** Sets environment variables for later starts of a node. */
  setEnvironment(id: number, environment: NodeJS.ProcessEnv): void {
    this.#environments.set(id, environment);
  }

  /** Adds a library and its variables to the environment of later starts of a node. */
  preload(id: number, library: string, variables: NodeJS.ProcessEnv): void {
    const earlier = this.#environments.get(id);
    const LD_PRELOAD = `${earlier?.LD_PRELOAD ?? ''} ${library}`.trim();
    this.setEnvironment(id, { ...earlier, ...variables, LD_PRELOAD });
  }

  /**
   * Forms a cluster of nodes 1 to `size`, and waits until all are ready. Nodes that were added before keep
   * their flags.
   */
  async form(size: number, ...flags: string[]): Promise<void> {
    const ids = Array.from({ length: size }, (_, index) => index + 1);
    for (const id of ids) if (!this.#nodes.has(id)) await this.add(id);
    const initial = ids.map((id) => `${id}=${this.node(id).addr}`).join(',');
    const forming = size === 1 ? [] : ['--initial_cluster', initial];
    for (const id of ids) this.launch(id, ...forming, ...flags);
    for (const id of ids) await this.ready(id);
  }

  node(id: number): Node {
    const node = this.#nodes.get(id);
    if (!node) throw new Error(`there is no node ${id}`);
    return node;
  }

  process(id: number): ScriptProcess {
    const process = this.#processes.get(id);
    if (!process) throw new Error(`node ${id} was never started`);
    return process;
  }

  /** The flags that start a node with its ports and its data. */
  args(id: number): string[] {
    const { ports, dataDir, flags, isInvited, copyOf = id } = this.node(id);
    const listen = (port: number): string => `127.0.0.1:${port}`;
    return [
      ...(isInvited ? [] : ['--id', String(copyOf)]),
      ...['--data_dir', dataDir, '--xff'],
      ...['--listen', listen(ports.metadata), '--listen_manage', listen(ports.manage)],
      ...(isInvited ? [] : ['--listen_cluster', listen(ports.cluster)]),
      ...flags,
    ];
  }

  /** Sets the `metad` script for later starts of a node. */
  install(id: number, metad: string): void {
    this.#releases.set(id, metad);
  }

  /** Starts a node without waiting for it. */
  launch(id: number, ...flags: string[]): ScriptProcess {
    if (this.runningIds.includes(id)) throw new Error(`node ${id} runs already`);
    const release = this.#releases.get(id) ?? METAD;
    const environment = { ...(release === METAD && NO_TIMED_COMPARISONS), ...this.#environments.get(id) };
    const process = new ScriptProcess(release, [...this.args(id), ...flags], environment);
    this.#processes.set(id, process);
    return process;
  }

  /** Starts a node and waits until it is ready. An existing data directory needs no further flags. */
  async start(id: number, ...flags: string[]): Promise<void> {
    this.launch(id, ...flags);
    await this.ready(id);
  }

  /** Waits until a node knows a leader and has caught up. */
  async ready(id: number): Promise<void> {
    await this.#whileRunning(id, 'ready', async () => {
      const reply = await send({
        port: this.node(id).ports.manage,
        path: '/ready',
        timeoutMs: PROBE_TIMEOUT_MS,
      });
      return reply.status === 200;
    });
  }

  /** Waits until a node listens on its ports. A standby node never becomes ready. */
  async listening(id: number): Promise<void> {
    const { ports } = this.node(id);
    for (const port of [ports.cluster, ports.manage]) {
      await this.#whileRunning(id, 'listening', async () => {
        const reply = await send({ port, path: '/health', timeoutMs: PROBE_TIMEOUT_MS });
        return reply.status === 200;
      });
    }
  }

  async #whileRunning(id: number, what: string, condition: () => Promise<boolean>): Promise<void> {
    try {
      const outcome = await waitUntil(
        async () => this.process(id).exit ?? (await condition()),
        `node ${id} ${what}`,
      );
      if (outcome !== true)
        throw new Error(`node ${id} ended with ${JSON.stringify(outcome)} before it was ${what}`);
    } catch (error) {
      // Outside of a test, nothing else would print the log.
      console.error(
        `---- node ${id}, the end of its log ----\n${this.process(id).log.slice(-LOG_TAIL_CHARS)}`,
      );
      throw error;
    }
  }

  /** Lets these nodes serve all guests while they are stale, until the returned function is called. */
  serveStale(...ids: readonly number[]): () => void {
    const files = ids.map((id) => {
      const { dataDir } = this.node(id);
      mkdirSync(dataDir, { recursive: true, mode: 0o700 });
      const file = join(dataDir, 'serve-stale');
      writeFileSync(file, '');
      return file;
    });
    return () => {
      for (const file of files) rmSync(file);
    };
  }

  /** Stops a node with SIGTERM. */
  stop(id: number): Promise<Exit> {
    return this.process(id).end('SIGTERM');
  }

  kill9(...ids: readonly number[]): Promise<Exit[]> {
    return Promise.all(ids.map((id) => this.process(id).end('SIGKILL')));
  }

  pause(id: number): void {
    this.process(id).signal('SIGSTOP');
  }

  resume(id: number): void {
    this.process(id).signal('SIGCONT');
  }

  printLogs(): void {
    for (const [id, process] of this.#processes) {
      const state = process.exit ? `ended ${JSON.stringify(process.exit)}` : 'runs';
      console.error(
        `---- node ${id} (${state}), the end of its log ----\n${process.log.slice(-LOG_TAIL_CHARS)}`,
      );
    }
  }

  /** Kills all nodes and deletes their data. */
  async close(): Promise<void> {
    await this.kill9(...this.runningIds);
    releasePorts(this.#ports);
    rmSync(this.#root, { recursive: true, force: true });
  }
}
