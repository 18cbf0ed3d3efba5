import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@metad/raft-core/simulation';
import { expect } from 'vitest';
import type { Cluster } from '../../harness/cluster.ts';
import { json, type Reply, send, versionOf } from '../../harness/http.ts';
import { waitUntil } from '../../harness/wait-until.ts';

const GUEST = '10.0.0.1';
/** The guest reads this branch, and no two writes give it the same value. */
const BRANCH = '/watched';
const TIMEOUT_MS = 3_000;

/** Clients that remember each version that any node has shown them, also those that the cluster has lost since. */
export class Witness {
  readonly problems: string[] = [];
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** The content at each version, in the order of the sightings. */
  readonly #seen = new Map<number, string>();
  #writes = 0;

  constructor(cluster: Cluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  async setUp(): Promise<void> {
    await this.#cluster.manage(1, 'PUT', '/v1/mapping', { [GUEST]: { watched: BRANCH } });
    await this.write(1);
  }

  /** Changes the branch, or something else, and reads the branch. */
  async write(id: number, path = `${BRANCH}/value`): Promise<void> {
    await waitUntil(async () => (await this.#put(id, path)).status === 200, `a write at node ${id}`);
    await this.#look(id);
  }

  /** Reads and writes at all nodes, including the copies, until `action` has finished. */
  async during(action: () => Promise<void>): Promise<void> {
    let isRunning = true;
    const clients = [true, false].map(async (writes) => {
      while (isRunning) {
        const id = this.#random.pick(this.#cluster.ids) ?? 1;
        // The node may be down.
        await (writes ? this.#put(id, `${BRANCH}/value`) : this.#look(id)).catch(() => null);
        await sleep(this.#random.below(40));
      }
    });
    try {
      await action();
    } finally {
      isRunning = false;
      await Promise.all(clients);
    }
  }

  /** Returns to a node with outdated versions, in each way that the API offers. Nobody else may write meanwhile. */
  async expectChangesNoticed(id: number): Promise<void> {
    const present = await this.#look(id, '?consistency=linearizable');
    const outdated = [...this.#seen].filter(([, text]) => text !== present.text).map(([version]) => version);
    const chosen = [...outdated.slice(-2), ...this.#random.shuffled(outdated).slice(0, 4)];
    await Promise.all(chosen.map((version) => this.#expectNoticed(id, version, present)));
  }

  async #expectNoticed(id: number, version: number, present: Reply): Promise<void> {
    const what = `version ${version} at node ${id}, which has version ${versionOf(present)}`;
    const current = { status: 200, text: present.text };
    const [tagged, polled, changes, written] = await Promise.all([
      this.#look(id, '', { 'If-None-Match': `"${version}.json"` }),
      this.#look(id, `?wait=true&prev_version=${version}`),
      this.#cluster.manage(id, 'GET', `/v1/changes?path=${BRANCH}&from=${version}`),
      this.#put(id, `${BRANCH}/value`, { 'If-Match': `"${version}"` }),
    ]);
    expect(tagged, `If-None-Match with ${what}`).toMatchObject(current);
    expect(polled, `a long poll from ${what}`).toMatchObject(current);
    expect(written.status, `If-Match with ${what}`).toBe(412);
    if (changes.status === 410) return;
    const before = JSON.parse(this.#seen.get(version) ?? '').value;
    expect(json(changes), `the changes from ${what}`).toHaveProperty('changes.0.changed.0.before', before);
  }

  #put(id: number, path: string, headers = {}): Promise<Reply> {
    const port = this.#cluster.node(id).ports.manage;
    const body = `"write ${++this.#writes}"`;
    return send({ port, method: 'PUT', path: `/v1/data${path}`, headers, body, timeoutMs: TIMEOUT_MS });
  }

  async #look(id: number, query = '', headers = {}): Promise<Reply> {
    const reply = await send({
      port: this.#cluster.node(id).ports.metadata,
      path: `/self/watched${query}`,
      headers: { Accept: 'application/json', 'X-Forwarded-For': GUEST, ...headers },
      timeoutMs: query === '' ? TIMEOUT_MS : undefined,
    });
    if (reply.status !== 200) return reply;
    const version = versionOf(reply);
    const known = this.#seen.get(version) ?? reply.text;
    if (known !== reply.text)
      this.problems.push(`version ${version} was ${known}, but is ${reply.text} at node ${id}`);
    this.#seen.set(version, known);
    return reply;
  }
}
