import type { Cluster } from '../../harness/cluster.ts';
import { json, versionOf } from '../../harness/http.ts';

interface HistoryPage {
  readonly changes: readonly {
    readonly version: number;
    readonly changed: readonly { readonly path: string; readonly after: string | null }[];
  }[];
  readonly next: number | null;
}

const PAGE_VERSIONS = 200;

/** The changes that clients were promised. The cluster's history must have exactly these. */
export class Ledger {
  readonly #promised: string[] = [];
  readonly #cluster: Cluster;
  readonly #node: number;
  readonly #since: number;

  /** Covers all later changes of the data, so a late repeat of an earlier write shows too. */
  static async open(cluster: Cluster, node: number): Promise<Ledger> {
    return new Ledger(cluster, node, versionOf(await cluster.manage(node, 'GET', '/v1/history?limit=1')));
  }

  private constructor(cluster: Cluster, node: number, since: number) {
    this.#cluster = cluster;
    this.#node = node;
    this.#since = since;
  }

  promise(key: string, value: string): void {
    this.#promised.push(`/${key} = ${value}`);
  }

  /** Describes each change that is missing, repeated or unexpected. There must be no writes meanwhile. */
  async differences(): Promise<string[]> {
    const promised = Map.groupBy(this.#promised, (change) => change);
    const made = Map.groupBy(await this.#made(), ({ change }) => change);
    return [...new Set([...promised.keys(), ...made.keys()])].flatMap((change) => {
      const expected = promised.get(change)?.length ?? 0;
      const versions = made.get(change)?.map(({ version }) => version) ?? [];
      if (versions.length === expected) return [];
      return [`${change}: expected ${expected} in the history, found the versions [${versions}]`];
    });
  }

  async #made(before?: number): Promise<{ change: string; version: number }[]> {
    const query = `limit=${PAGE_VERSIONS}${before === undefined ? '' : `&before=${before}`}`;
    const reply = await this.#cluster.manage(this.#node, 'GET', `/v1/history?${query}`);
    if (reply.status !== 200) throw new Error(`cannot read the history: ${reply.status} ${reply.text}`);
    const { changes, next } = json(reply) as HistoryPage;
    const made = changes
      .filter(({ version }) => version > this.#since)
      .flatMap(({ version, changed }) =>
        changed.map(({ path, after }) => ({ change: `${path} = ${after}`, version })),
      );
    return next === null || next <= this.#since ? made : [...made, ...(await this.#made(next))];
  }
}
