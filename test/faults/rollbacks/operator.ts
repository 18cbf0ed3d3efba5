import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '@metad/raft-core/simulation';
import { expect } from 'vitest';
import type { Cluster } from '../../harness/cluster.ts';
import { metadctlOk } from '../../harness/metadctl.ts';
import { TestGateway, writeManageCertificate } from '../../harness/test-gateway.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { startLearner } from '../learner.ts';

export const MISHAPS = ['clone', 'revertOne', 'revertAll', 'restore'] as const;

export interface Shape {
  readonly voters: number;
  readonly hasLearner: boolean;
}

const [LEARNER, COPY] = [4, 9];

/** Copies, reverts and restores the members of a cluster, and then does what the nodes and the runbooks advise. */
export class Operator {
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** Folders with the disks of all members. */
  readonly #snapshots: string[] = [];
  /** Each backup has the key of a gateway that was revoked right after it. */
  readonly #backups: { readonly file: string; readonly name: string; readonly gateway: TestGateway }[] = [];
  #ca = '';

  constructor(cluster: Cluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  async setUp({ voters, hasLearner }: Shape): Promise<void> {
    const cluster = this.#cluster;
    const tls = await writeManageCertificate(cluster.scratch('tls'));
    const flags = [...tls.flags, '--catch_up_wait', '100ms'];
    this.#ca = tls.ca;
    for (let id = 1; id <= voters; id += 1) await cluster.add(id, ...flags);
    await cluster.form(voters);
    if (hasLearner) await startLearner(cluster, LEARNER, { flags });
  }

  /** Takes a snapshot of all disks at one moment, and a backup. */
  async save(): Promise<void> {
    const cluster = this.#cluster;
    const folder = cluster.scratch('saved');
    for (const id of cluster.ids) cluster.pause(id);
    for (const id of cluster.ids)
      cpSync(cluster.node(id).dataDir, join(folder, `${id}`), { recursive: true });
    for (const id of cluster.ids) cluster.resume(id);
    this.#snapshots.push(folder);

    const [name, file, key] = [`hv${this.#backups.length}`, join(folder, 'backup'), join(folder, 'key')];
    await this.#metadctl(`gateway add ${name} --out ${key} --network lan=br0`);
    const gateway = await TestGateway.fromFile(key);
    await waitUntil(async () => (await this.#probe(gateway, 1)) === 200, 'the key to work');
    await this.#metadctl(`backup ${file}`);
    await this.#metadctl(`gateway remove ${name} --yes`);
    this.#backups.push({ file, name, gateway });
  }

  async clone(): Promise<void> {
    const cluster = this.#cluster;
    const isAlone = cluster.ids.length === 1;
    await cluster.clone(this.#pick(cluster.ids), COPY);
    cluster.launch(COPY);
    if (isAlone) await cluster.ready(COPY);
    else
      await waitUntil(
        async () => (await this.#readiness(COPY)).includes('If this node is a copy'),
        'the advice',
      );
    const written = await cluster.manage(COPY, 'PUT', '/v1/data/watched/value', 'at the copy');
    expect(written.status).toBe(isAlone ? 200 : 503);
    await cluster.discard(COPY);
  }

  /** Reverts a member that the cluster can lose, or its only member. */
  async revertOne(): Promise<void> {
    const cluster = this.#cluster;
    const id = this.#pick(cluster.ids.length === 2 ? [LEARNER] : cluster.ids);
    const other = cluster.ids.find((one) => one !== id) ?? id;
    await this.#revert([id], this.#snapshots.at(-1) ?? '');
    const isQuarantined = async () => /quarantine/.test(await this.#readiness(id));
    // A node that has lost nothing that the others know of just catches up.
    await waitUntil(async () => (await this.#isCurrent(id)) || isQuarantined(), `node ${id} to settle`);
    if (!(await isQuarantined())) return;
    await this.#wipe([id]);
    await this.#join(id, `replace ${id}`, other);
  }

  async revertAll(): Promise<void> {
    await this.#revert(this.#cluster.ids, this.#pick(this.#snapshots));
  }

  async restore(): Promise<void> {
    const cluster = this.#cluster;
    const { file, name, gateway } = this.#pick(this.#backups);
    const { dataDir, addr } = cluster.node(1);
    await this.#wipe(cluster.ids);
    const advice = await metadctlOk('restore', file, '--data_dir', dataDir, '--advertise_cluster', addr);
    await cluster.start(1);
    for (const id of cluster.ids.slice(1)) await this.#join(id, 'add', 1);
    for (const id of cluster.ids)
      expect(await this.#probe(gateway, id), `the revoked key at node ${id}`).toBe(503);
    await this.#metadctl(`gateway remove ${name} --yes`);
    expect(advice).toContain('metadctl confirm-restore');
    await this.#metadctl('confirm-restore --yes');
    expect(await this.#probe(gateway, 1)).toBe(401);
  }

  async #revert(ids: readonly number[], snapshot: string): Promise<void> {
    const cluster = this.#cluster;
    await this.#wipe(ids);
    for (const id of this.#random.shuffled(ids)) {
      cpSync(join(snapshot, `${id}`), cluster.node(id).dataDir, { recursive: true });
      cluster.launch(id);
    }
  }

  async #wipe(ids: readonly number[]): Promise<void> {
    await this.#cluster.kill9(...ids);
    for (const id of ids) rmSync(this.#cluster.node(id).dataDir, { recursive: true });
  }

  async #join(id: number, command: string, through: number): Promise<void> {
    const cluster = this.#cluster;
    cluster.launch(id, '--standby');
    await cluster.listening(id);
    await this.#metadctl(
      `member ${command} ${id} ${cluster.node(id).addr}${id === LEARNER ? ' --learner' : ''}`,
      through,
    );
    await cluster.ready(id);
  }

  async #probe(gateway: TestGateway, id: number): Promise<number | undefined> {
    const { status } = await gateway.probe(this.#cluster.node(id).ports.manage);
    gateway.hangUp();
    return status;
  }

  async #readiness(id: number): Promise<string> {
    return (await this.#cluster.manage(id, 'GET', '/ready')).text;
  }

  async #isCurrent(id: number): Promise<boolean> {
    return (await this.#cluster.manage(id, 'GET', '/current')).status === 200;
  }

  #metadctl(line: string, id = 1): Promise<string> {
    const endpoint = `https://127.0.0.1:${this.#cluster.node(id).ports.manage}`;
    return metadctlOk(...line.split(' '), '--endpoints', endpoint, '--ca', this.#ca);
  }

  #pick<T>(items: readonly T[]): T {
    return this.#random.pick(items) as T;
  }
}
