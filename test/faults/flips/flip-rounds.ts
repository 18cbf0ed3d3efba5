import { Store } from '@metad/kv-store';
import type { Random } from '@metad/raft-core/simulation';
import { expect } from 'vitest';
import type { Cluster } from '../../harness/cluster.ts';
import { compareThrough, lastRepairOf } from '../../harness/comparison.ts';
import { stateFileOf } from '../../harness/disks.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { StrictLoad } from '../load/strict-load.ts';
import { addFreePages, type Damage } from './damage.ts';
import { answersOf, rowsOf } from './sample-cluster.ts';

export interface Victim {
  readonly id: number;
  readonly damage: Damage;
  /** Whether the damage happens while the node runs, instead of between a stop and a start. */
  readonly isRunning?: boolean;
  /** Whether it is made the leader, if it can still lead. */
  readonly leads?: boolean;
  /** Whether it is killed when it has set its state aside. */
  readonly isKilled?: boolean;
}

/** Damages nodes while strict clients use the healthy voters. Throws unless the cluster is whole afterwards. */
export class FlipRounds {
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #token: string;
  #rounds = 0;

  /** `token` is that of a credential in the state. */
  constructor(cluster: Cluster, random: Random, token: string) {
    this.#cluster = cluster;
    this.#random = random;
    this.#token = token;
  }

  /** `meanwhile` runs after the damage, and before the test asks for a comparison. Returns the repaired nodes. */
  async run(victims: readonly Victim[], meanwhile?: () => Promise<void>): Promise<number[]> {
    const cluster = this.#cluster;
    const healthy = cluster.ids.filter((id) => !victims.some((victim) => victim.id === id));
    const repairsOf = (ids: number[]) => Promise.all(ids.map((id) => lastRepairOf(cluster, id)));
    const before = await repairsOf(healthy);
    const { configs } = (await cluster.metrics(await cluster.leader(this.#trusted))).Ok.membership_config
      .membership;
    const through = healthy.filter((id) => configs[0]?.includes(id)).slice(0, 2);
    this.#rounds += 1;
    const options = { cluster, name: `round-${this.#rounds}`, through, random: this.#random };
    await StrictLoad.during(options, async (load) => {
      await Promise.all(victims.map((victim) => this.#damage(victim)));
      await meanwhile?.();
      await load.progress();
      await Promise.all([
        this.#untilEqual(through[0] ?? 0),
        ...victims.map((one) => this.#killInRepair(one)),
      ]);
    });
    await this.#expectSameContent(through[0] ?? 0);
    expect(await repairsOf(healthy), `the repairs of the healthy nodes ${healthy}`).toEqual(before);
    const repairs = await repairsOf(victims.map(({ id }) => id));
    return victims.filter((_, i) => repairs[i] !== 0).map(({ id }) => id);
  }

  get #trusted(): number[] {
    return this.#cluster.runningIds.filter((id) => !this.#cluster.node(id).isInvited);
  }

  async #damage({ id, damage, isRunning, leads }: Victim): Promise<void> {
    const cluster = this.#cluster;
    const hit = () => console.info(`node ${id}: ${damage(stateFileOf(cluster, id), this.#random)}`);
    expect(await cluster.stop(id), `the end of node ${id}`).toMatchObject({ code: 0 });
    forgetRepair(cluster.node(id).dataDir);
    addFreePages(stateFileOf(cluster, id));
    if (!isRunning) hit();
    cluster.launch(id);
    await this.#until(`node ${id} to serve or to notice its damage`, async () => {
      if (this.#hasNoticed(id)) return true;
      if ((await cluster.manage(id, 'GET', '/ready')).status !== 200) return false;
      if (leads) await cluster.post(id, '/transfer-leader', id);
      return !leads || (await cluster.metrics(id)).Ok.state === 'Leader';
    });
    if (isRunning) hit();
    // The damage gets into the node's caches, or makes its readers fail. Not for a running node: its writer may still have
    // the right page in memory, and undo the damage in the file before a comparison can see it.
    else await answersOf(cluster, id, this.#token).catch(() => null);
  }

  #hasNoticed(id: number): boolean {
    return this.#cluster.process(id).log.includes('serves nothing until it is repaired');
  }

  async #killInRepair({ id, isKilled }: Victim): Promise<void> {
    if (!isKilled) return;
    const cluster = this.#cluster;
    const step = this.#random.pick(['serves nothing until it is repaired', 'receiving a snapshot']) ?? '';
    await this.#until(`node ${id} to log "${step}"`, () => cluster.process(id).log.includes(step));
    await cluster.kill9(id);
    cluster.launch(id);
  }

  async #untilEqual(through: number): Promise<void> {
    const cluster = this.#cluster;
    await this.#until('a comparison in which all nodes agree', async () => {
      for (const id of cluster.ids)
        if ((await cluster.manage(id, 'GET', '/ready')).status !== 200) return false;
      const { nodes } = await compareThrough(cluster, through);
      return Object.values(nodes).every(({ verdict }) => verdict === 'agrees');
    });
  }

  /** Like `waitUntil`, but throws as soon as a process has ended by itself. */
  async #until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    const cluster = this.#cluster;
    const ended = () => cluster.ids.filter((id) => cluster.process(id).exit?.code);
    await waitUntil(() => ended().length > 0 || holds(), what);
    expect(ended(), 'the nodes that have ended').toEqual([]);
  }

  /** The nodes still write by themselves now and then, as when they publish a signing key. */
  async #expectSameContent(healthy: number): Promise<void> {
    const cluster = this.#cluster;
    const contentOf = async (id: number) => ({
      rows: rowsOf(cluster, id),
      answers: await answersOf(cluster, id, this.#token),
    });
    await expect
      .poll(async () => {
        const { rows, answers } = await contentOf(healthy);
        expect([rows[0], answers.credential]).toEqual(['ok', 200]);
        for (const id of cluster.ids.filter((one) => one !== healthy)) {
          const other = await contentOf(id);
          const expected = Object.fromEntries(Object.keys(other.answers).map((key) => [key, answers[key]]));
          expect(other, `node ${id}`).toEqual({ rows, answers: expected });
        }
        return cluster.runningIds;
      })
      .toEqual(cluster.ids);
  }
}

/** A node that was repaired less than an hour ago would go into quarantine. */
export function forgetRepair(dataDir: string): void {
  const store = Store.open(dataDir);
  store.log.saveRepairRecord({ lastRepair: null });
  store.close();
}
