import { randomUUID } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../harness/cluster.ts';
import { addGateways, buildFleet, GuestFleet } from '../../harness/guest-fleet.ts';
import { send, versionOf } from '../../harness/http.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { buildPreviousRelease } from '../../harness/previous-release.ts';
import { writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { PeerNetwork } from '../causes/peer-network.ts';
import { SlowNodes } from '../causes/slow-nodes.ts';

export const VOTERS = [1, 2, 3];
export const LEARNER = 4;
export const TENANTS = ['red', 'blue'];

/** Three voters and a learner whose links can fail, and real relays. */
export class FaultySite implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly network = new PeerNetwork();
  readonly slow: SlowNodes;
  /** Writes avoid this node. Guests don't. */
  slowNode: number | null = null;
  /** Whether the nodes start with the previous release. */
  readonly #isPrevious: boolean;
  readonly #addresses = new Map<number, string>();
  readonly #relays: GuestFleet[] = [];
  #gateway = { program: '', ca: '', keys: [] as string[] };

  constructor(cluster: Cluster, { isPrevious = false } = {}) {
    this.cluster = cluster;
    this.slow = new SlowNodes(cluster, this.network, [...VOTERS, LEARNER]);
    this.#isPrevious = isPrevious;
  }

  /** `flagsOf` returns further flags for all starts of a node. */
  async open(flagsOf: (id: number) => readonly string[] = () => []): Promise<void> {
    const { cluster } = this;
    const program = await buildFleet();
    const tls = await writeManageCertificate(cluster.scratch('tls'));
    for (const id of [...VOTERS, LEARNER]) {
      const [port = 0] = await cluster.ports(1);
      this.#addresses.set(id, `127.0.0.1:${port}`);
      const flags = ['--advertise_cluster', `127.0.0.1:${port}`, '--trusted_proxies', '127.0.0.1'];
      const { ports } = await cluster.add(id, ...tls.flags, ...flags, ...flagsOf(id));
      await this.network.route(id, port, ports.cluster);
      if (this.#isPrevious) cluster.install(id, buildPreviousRelease().metad);
    }
    await this.#found();
    await this.#join(LEARNER);
    const keys = await addGateways(cluster.node(1).ports.manage, 1, TENANTS);
    this.#gateway = { program, keys, ca: readFileSync(tls.ca, 'utf8') };
    await cluster.converged();
  }

  /** Starts a relay that knows these nodes and no others. */
  async startRelay(ids: readonly number[], preferred: readonly number[] = []): Promise<GuestFleet> {
    const nodes = ids.map((id) => this.cluster.node(id).ports);
    const Prefer = preferred.map((id) => `https://127.0.0.1:${this.cluster.node(id).ports.manage}`);
    const options = { ...this.#gateway, nodes, guests: 0, relay: { Prefer, HasFixedNodes: true } };
    const relay = new GuestFleet(this.#gateway.program, options);
    this.#relays.push(relay);
    await waitUntil(async () => (await relay.report()).states.current === ids.length, 'the relay');
    return relay;
  }

  /** Repeats a batch until it is acknowledged, and returns its version. */
  async write(...operations: object[]): Promise<number> {
    const request = {
      headers: { 'Idempotency-Key': randomUUID() },
      body: JSON.stringify({ do: operations }),
    };
    const reply = await waitUntil(async () => {
      const [id = 0] = this.cluster.runningIds.filter((one) => one !== this.slowNode);
      const port = this.cluster.node(id).ports.manage;
      const attempt = await send({ ...request, method: 'POST', path: '/v1/batch', port });
      return attempt.status <= 500 && attempt;
    }, 'a write');
    if (reply.status !== 200) throw new Error(`a write has failed: ${reply.text}`);
    return versionOf(reply);
  }

  async backUp(): Promise<string> {
    const file = join(this.cluster.scratch('backup'), 'metad.backup');
    await metadctlOk('backup', file, ...this.cluster.endpoints(1));
    return file;
  }

  /** The learner of the old cluster runs until the new one has its voters. */
  async restore(backup: string): Promise<void> {
    await this.restoreVoters(backup);
    await this.replaceLearner();
  }

  async restoreVoters(backup: string): Promise<void> {
    await this.#wipe(...VOTERS);
    await this.#found('--trust_backup', '--restore', backup);
  }

  /** Adds the learner again with an empty data directory, after the cluster has lost it. */
  async replaceLearner(): Promise<void> {
    await this.#wipe(LEARNER);
    await this.#join(LEARNER);
  }

  /** Ends all faults. */
  async heal(): Promise<void> {
    const { cluster } = this;
    this.slow.heal();
    this.network.heal();
    for (const id of cluster.ids) if (!cluster.runningIds.includes(id)) cluster.launch(id);
    for (const id of cluster.ids) await this.untilCurrent(id, true);
    this.slowNode = null;
  }

  async untilCurrent(id: number, isCurrent: boolean): Promise<void> {
    const ask = () => send({ port: this.cluster.node(id).ports.manage, path: '/current' });
    await waitUntil(async () => ((await ask()).status === 200) === isCurrent, `node ${id} to change`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.slow.heal();
    for (const relay of this.#relays) relay[Symbol.dispose]();
    await this.cluster.kill9(...this.cluster.runningIds);
    await this.network.close();
  }

  async #wipe(...ids: number[]): Promise<void> {
    await this.cluster.kill9(...ids);
    for (const id of ids) rmSync(this.cluster.node(id).dataDir, { recursive: true });
  }

  async #found(...flags: string[]): Promise<void> {
    await this.cluster.start(1, ...flags);
    await Promise.all(VOTERS.slice(1).map((id) => this.#join(id)));
    await waitUntil(async () => 'Ok' in (await this.cluster.changeMembership(1, VOTERS)), 'three voters');
  }

  async #join(id: number): Promise<void> {
    const { cluster } = this;
    cluster.launch(id, '--standby');
    await cluster.listening(id);
    await waitUntil(
      async () => 'Ok' in (await cluster.addLearner(1, id, this.#addresses.get(id))),
      `node ${id}`,
    );
    await cluster.ready(id);
  }
}
