import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Random } from '@metad/raft-core/simulation';
import { expect } from 'vitest';
import { useCluster } from '../../harness/cluster.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { findLoss, type Write, WriteStream } from '../../harness/write-stream.ts';
import { type FileSystem, isStopped, usePowerLoss } from '../causes/power-loss.ts';
import { requirePreload } from '../causes/preload.ts';
import { SlowDisks } from '../causes/slow-disks.ts';
import { SHORT_LOG } from '../kill-loop.ts';
import { type Activity, moreWrites, type Round } from './activities.ts';

export const SCOPES = ['a follower', 'the leader', 'all nodes'] as const;

export interface Cut {
  readonly scope: (typeof SCOPES)[number];
  readonly during: (round: Round) => Promise<Activity>;
  /** Delays every fsync of the victim. */
  readonly syncDelayMs?: number;
  readonly tearsWrites?: boolean;
}

/** A cluster that loses power repeatedly while clients write. Create it in the body of a suite. */
export class PowerRounds {
  readonly cluster = useCluster();
  readonly #spares = useCluster();
  readonly #power = usePowerLoss(this.cluster);
  readonly #sparePower = usePowerLoss(this.#spares);
  readonly #traps = this.cluster.scratch('traps');
  readonly #writes: Write[] = [];
  readonly #random: Random;
  #slowDisks: SlowDisks | undefined;
  #number = 0;

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  /** Starts one voter for each file system. */
  async form(fileSystems: readonly FileSystem[], { disablesFsync = false } = {}): Promise<void> {
    const { cluster } = this;
    for (const [index, fileSystem] of fileSystems.entries()) {
      const { id } = await cluster.add(index + 1, ...SHORT_LOG);
      this.#power.attach(id, fileSystem);
      const variables = { FAULT_SYNC_TRAP: this.#trapOf(id), ...(disablesFsync && { FAULT_NO_SYNC: '1' }) };
      cluster.preload(id, requirePreload('sync-trap'), variables);
    }
    this.#slowDisks = new SlowDisks(cluster, cluster.ids, requirePreload('slow-disk'));
    await cluster.form(fileSystems.length);
    if (disablesFsync) for (const id of cluster.ids) this.#power.disk(id).sync();
  }

  /** Throws if a node does not recover by itself, or if an acknowledged write of any round is lost. */
  async run(cut: Cut): Promise<void> {
    const { cluster } = this;
    this.#number += 1;
    const stream = new WriteStream(cluster, `round-${this.#number}`, 4);
    try {
      await this.#interrupt(cut, stream);
    } finally {
      await stream.stop();
      await this.#sparePower.close();
    }
    this.#writes.push(...stream.writes);
    for (const id of cluster.ids) {
      const lost = findLoss(
        this.#writes,
        await waitUntil(() => cluster.readAll(id), `a read from node ${id}`),
      );
      if (lost.length > 0) throw new Error(`node ${id}: ${lost.join('; ')}`);
      expect(cluster.process(id).log).not.toMatch(/damaged|quarantined/);
    }
  }

  async #interrupt(
    { scope, during, syncDelayMs = 0, tearsWrites = true }: Cut,
    stream: WriteStream,
  ): Promise<void> {
    const { cluster } = this;
    const leader = await cluster.leader();
    const candidates = cluster.ids.filter(
      (id) => scope === 'all nodes' || (id === leader) === (scope === 'the leader'),
    );
    const victim = this.#random.pick(candidates) ?? leader;
    this.#slowDisks?.set(victim, syncDelayMs);
    await moreWrites(stream, 10);
    const startSpare = () => this.#startSpare();
    const activity = await during({ cluster, number: this.#number, victim, stream, startSpare });

    const trap = `${1 + this.#random.below(activity.syncs.count)} ${activity.syncs.path}`;
    writeFileSync(this.#trapOf(victim), trap);
    let hasEnded = false;
    const ended = Promise.allSettled([activity.run()]).finally(() => {
      hasEnded = true;
    });
    await waitUntil(() => hasEnded || isStopped(cluster.process(victim).pid), `the sync ${trap}`);
    if (hasEnded) expect(await ended).toMatchObject([{ status: 'fulfilled' }]);
    console.info(
      `${during.name}: node ${victim} loses power ${hasEnded ? 'afterward' : `at the sync ${trap}`}`,
    );

    const [ids, spares] = scope === 'all nodes' ? [cluster.ids, this.#spares.runningIds] : [[victim], []];
    const random = tearsWrites ? this.#random : undefined;
    await Promise.all([this.#power.cut(ids, random), this.#sparePower.cut(spares, random)]);
    rmSync(this.#trapOf(victim));
    this.#slowDisks?.set(victim, 0);
    activity.checkDisk?.();

    for (const id of spares) this.#spares.launch(id);
    await Promise.all(ids.map((id) => cluster.start(id)));
    await ended;
    await activity.check?.();
  }

  async #startSpare() {
    const node = await this.#spares.add(100 + this.#number, '--standby');
    this.#sparePower.attach(node.id, this.#random.chance(0.5) ? 'ext4' : 'xfs');
    this.#spares.launch(node.id);
    await this.#spares.listening(node.id);
    return node;
  }

  #trapOf(id: number): string {
    return join(this.#traps, `${id}`);
  }
}
