import type { Cluster } from '../../harness/cluster.ts';
import { send } from '../../harness/http.ts';
import type { Node } from '../../harness/node-set.ts';

/** Enough to last until the fault. Further posts repeat reports, which must succeed too. */
const HOSTS = 500;

const addressOf = (host: number): string => `10.1.${host >> 7}.${(host & 127) + 1}`;

/** Hosts that report their boot. */
export class Reporters {
  readonly #cluster: Cluster;
  #life = 0;
  #posted = 0;
  #acknowledged = new Set<string>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Gives each host a new instance id, so that it can report again. Waits until these nodes know that. */
  async reinstall(nodes: readonly Node[]): Promise<void> {
    const manage = this.#cluster.client([1]);
    this.#life += 1;
    this.#posted = 0;
    this.#acknowledged = new Set();
    if (this.#life === 1) await manage.networks.put('default', { reports: true });
    await manage.batch({
      do: Array.from({ length: HOSTS }, (_, host) => ({
        put: `/v1/hosts/reporter-${host}`,
        value: { addresses: [addressOf(host)], instanceId: `i-${host}-${this.#life}` },
      })),
    });
    for (const { ports } of nodes) await send({ port: ports.metadata, path: '/?consistency=linearizable' });
  }

  /** Posts the report of the next host. Throws unless it is acknowledged. */
  async post({ id, ports }: Node): Promise<void> {
    const host = this.#posted % HOSTS;
    this.#posted += 1;
    const { status, text } = await send({
      port: ports.metadata,
      method: 'POST',
      path: '/phone-home',
      headers: { 'X-Forwarded-For': addressOf(host) },
      body: `instance_id=i-${host}-${this.#life}&hostname=life-${this.#life}`,
    });
    if (status !== 200) throw new Error(`node ${id} took no report of reporter-${host}: ${status} ${text}`);
    this.#acknowledged.add(`reporter-${host}`);
  }

  /** Returns the number of acknowledged reports. Throws if one is not stored. */
  async verify(): Promise<number> {
    const missing = new Set(this.#acknowledged);
    let cursor: string | null = null;
    do {
      const query: string = cursor === null ? '' : `?cursor=${cursor}`;
      const page = JSON.parse((await this.#cluster.manage(1, 'GET', `/v1/reports${query}`)).text);
      for (const { name, boot } of page.reports)
        if (boot?.hostname === `life-${this.#life}`) missing.delete(name);
      cursor = page.cursor;
    } while (cursor !== null);
    if (missing.size > 0) throw new Error(`acknowledged reports are lost: ${[...missing]}`);
    return this.#acknowledged.size;
  }
}
