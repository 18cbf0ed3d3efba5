import type { Cluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { isLong } from '../../runner/effort.ts';
import { agreedContent } from './agreement.ts';
import { Clients } from './clients.ts';
import { History } from './history.ts';
import { allowReader } from './requests.ts';

const KEYS = 4;
/** While a test waits for an election or a start, the clients leave the processor to the nodes. */
const WAITING_SLOWNESS = isLong ? 1 : 3;

/** Clients that write and read during a test with faults. At the end, their history is checked. */
export class Load {
  readonly history = new History();
  readonly clients: Clients;
  readonly #cluster: Cluster;
  readonly #keys: readonly string[];

  static async start(cluster: Cluster, name: string): Promise<Load> {
    await waitUntil(() => allowReader(cluster.node(1)).then(() => true), 'the rule of the reader');
    return new Load(cluster, name);
  }

  private constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster;
    this.#keys = Array.from({ length: KEYS }, (_, key) => `${name}/${key}`);
    this.clients = new Clients({
      nodes: cluster.ids.map((id) => cluster.node(id)),
      keys: this.#keys,
      history: this.history,
      seed: name.length,
    });
  }

  /** Waits until this many more writes are acknowledged. */
  async moreWrites(writes = 30): Promise<void> {
    const { tally } = this.clients;
    const before = tally.ok;
    this.clients.slowness = 1;
    await waitUntil(() => tally.ok >= before + writes, `${writes} more acknowledged writes`);
    this.clients.slowness = WAITING_SLOWNESS;
  }

  /** Stops the clients. Once all nodes agree, returns the violations of linearizability. */
  async problems(): Promise<string[]> {
    await this.clients.stop();
    const call = this.history.moment();
    const content = await agreedContent(this.#cluster);
    this.history.recordContent(this.#keys, call, content);
    return this.history.violations();
  }
}
