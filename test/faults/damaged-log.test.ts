import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { MIN_FEATURE_LEVEL } from '@metad/kv-store/internal';
import { Random } from '@metad/raft-core/simulation';
import { describe, expect, onTestFinished, test } from 'vitest';
import { syncFile } from '../../packages/kv-store/src/files/durable-file.ts';
import { Cluster } from '../harness/cluster.ts';
import { metadctl, metadctlFailure, metadctlOk } from '../harness/metadctl.ts';
import { buildPreviousRelease } from '../harness/previous-release.ts';
import { METAD } from '../harness/script-process.ts';
import { waitUntil } from '../harness/wait-until.ts';
import { isLong, SEED } from '../runner/effort.ts';
import { LONG_ONLY, skipFor } from '../runner/skips.ts';
import { readWal, WAL_HEADER_BYTES } from '../simulation/wal-file.ts';
import { type FileSystem, PowerLoss, whyNoPowerLoss } from './causes/power-loss.ts';

// Node 3 is down while nodes 1 and 2 acknowledge writes and lose power. Then a file of node 2 is damaged. In the worst
// order, nodes 2 and 3 start first: they are a quorum, and only node 2 has the writes.

const WAL = 'log.db-wal';
const FRAME_BYTES = 24 + 4096;
const WRITES = 50;
const REFUSAL = /log\.db-wal is damaged: \d+ frames were synced.*--from-data-dir/;

/** The files that a power cut has left, which each experiment starts from. */
class Outage {
  readonly cluster = new Cluster();
  readonly power = new PowerLoss(this.cluster);
  readonly acknowledged: string[] = [];
  readonly #saved = this.cluster.scratch('saved');

  constructor() {
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') this.cluster.printLogs();
      await this.power.close();
      await this.cluster.close();
    });
  }

  async add(id: number, fileSystem: FileSystem): Promise<void> {
    await this.cluster.add(id, '--disk_reserve', '0');
    this.power.attach(id, fileSystem);
  }

  /** With `random`, the power fails during another write, and unsynced pages reach the disk in any order. */
  async cause(fileSystem: FileSystem, random?: Random): Promise<this> {
    const { cluster } = this;
    for (const id of [1, 2, 3]) await this.add(id, fileSystem);
    await cluster.form(3);
    await cluster.kill9(3);
    // A clean stop moves the first entries into log.db, so that a flip in that file can hit rows.
    await cluster.stop(2);
    await cluster.start(2);
    await this.write(2);
    const racing = Promise.allSettled(random ? [cluster.write(1, 'racing', 'x'.repeat(30_000))] : []);
    if (random) await cluster.metrics(2);
    await this.power.cut([1, 2], random);
    if ((await racing)[0]?.status === 'fulfilled') this.acknowledged.push('racing');
    for (const id of cluster.ids) cpSync(this.path(id), join(this.#saved, `${id}`), { recursive: true });
    return this;
  }

  /** Writes until the node's write-ahead log has many writes, and is too short for a checkpoint. */
  async write(id: number): Promise<void> {
    const first = this.acknowledged.length;
    const isNearCheckpoint = () => this.walEnd(id) > 235 * FRAME_BYTES;
    const isDone = () =>
      this.offsetOf(id, -WRITES / 2) < this.offsetOf(id, -WRITES / 2 + 1) && !isNearCheckpoint();
    while (this.acknowledged.length < first + WRITES || !isDone()) {
      const key = `write-${this.acknowledged.length}-key`;
      await this.cluster.write(id, key, 'acknowledged');
      this.acknowledged.push(key);
      // A node runs a checkpoint only when it is idle.
      if (isNearCheckpoint()) await setTimeout(250);
    }
  }

  async reset(): Promise<void> {
    await this.cluster.kill9(...this.cluster.runningIds);
    for (const id of [1, 2, 3]) {
      for (const name of readdirSync(this.path(id))) rmSync(this.path(id, name), { recursive: true });
      cpSync(join(this.#saved, `${id}`), this.path(id), { recursive: true });
    }
  }

  path(id: number, name = ''): string {
    return join(this.cluster.node(id).dataDir, name);
  }

  files(id: number): string[] {
    return readdirSync(this.path(id)).filter((name) => {
      const stats = statSync(this.path(id, name));
      return stats.isFile() && stats.size > 0;
    });
  }

  hashes(id: number): string[] {
    return this.files(id).map(
      (name) =>
        name +
        createHash('sha1')
          .update(readFileSync(this.path(id, name)))
          .digest('hex'),
    );
  }

  walEnd(id: number): number {
    return WAL_HEADER_BYTES + (readWal(this.path(id, WAL))?.frames ?? 0) * FRAME_BYTES;
  }

  /** The start of the first frame that contains an acknowledged write. -1 is the last write. */
  offsetOf(id: number, write: number): number {
    const used = readFileSync(this.path(id, WAL)).subarray(0, this.walEnd(id));
    const at = used.indexOf(this.acknowledged.at(write) ?? '');
    return at - ((at - WAL_HEADER_BYTES) % FRAME_BYTES);
  }

  flip(id: number, name: string, offset: number, bit = 0): void {
    const bytes = readFileSync(this.path(id, name));
    bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << bit), offset);
    writeFileSync(this.path(id, name), bytes);
  }

  /** Returns the node's log if it refuses to start. */
  async tryStart(id: number): Promise<string | null> {
    const node = this.cluster.launch(id);
    await waitUntil(async () => node.exit ?? (await this.cluster.metrics(id)), `node ${id} to start or exit`);
    return node.exit && node.log;
  }

  async lostWrites(id: number): Promise<string[]> {
    const keys = [...(await this.cluster.readAll(id)).keys()].join();
    return this.acknowledged.filter((key) => !keys.includes(key));
  }

  async startInWorstOrder(): Promise<{ readonly refusal: string | null; readonly lost: readonly string[] }> {
    const { cluster } = this;
    const refusal = await this.tryStart(2);
    if (refusal !== null) return { refusal, lost: [] };
    cluster.launch(3);
    // The checksum of an entry is verified only when the entry is read.
    const node = cluster.process(2);
    const lost = await waitUntil(
      async () => (node.exit ? [] : await this.lostWrites(3)),
      'a read from node 3',
    );
    if (lost.length > 0) return { refusal: null, lost };
    await cluster.start(1);
    return {
      refusal: node.exit && node.log,
      lost: await waitUntil(() => this.lostWrites(1), 'a read from node 1'),
    };
  }

  /** Follows the advice of the refusal. Returns the writes that the restored cluster does not have. */
  async restoreFrom(id: number, { isDamaged = false } = {}): Promise<string[]> {
    const { cluster } = this;
    const backup = join(cluster.scratch('backup'), 'recovered.backup');
    const before = this.hashes(id);
    const output = await metadctlOk('backup', backup, '--from_data_dir', this.path(id));
    expect(output).toMatch(/version:? +\d+/);
    expect(output).toMatch(/cluster:? +[0-9a-f]{8}/);
    expect(output.includes('may be missing acknowledged writes'), output).toBe(isDamaged);
    expect(this.hashes(id)).toEqual(before);
    const restored = (await cluster.add(10 + cluster.ids.length)).id;
    await cluster.start(restored, '--trust_backup', '--restore', backup);
    return await this.lostWrites(restored);
  }
}

const TARGETS = [
  'synced',
  'unused',
  'header',
  'other file',
  'synced',
  'synced',
  'last write',
  'synced',
  'other file',
  'synced',
] as const;

async function flipBits(outage: Outage, random: Random, count: number): Promise<void> {
  // The last acknowledged write proves that the write before it was synced.
  const proven = outage.offsetOf(2, -2) + FRAME_BYTES;
  const end = outage.walEnd(2);
  const others = outage.files(2).filter((name) => name !== WAL);
  const outcomes: Record<string, number> = {};
  for (let round = 0; round < count; round++) {
    await outage.reset();
    const target = TARGETS[round % TARGETS.length] ?? 'synced';
    const name = target === 'other file' ? (others[random.below(others.length)] ?? '') : WAL;
    const [from = 0, to = 0] = {
      header: [0, WAL_HEADER_BYTES],
      synced: [WAL_HEADER_BYTES, proven],
      'last write': [proven, end],
      unused: [end, end + 10 * FRAME_BYTES],
      'other file': [0, statSync(outage.path(2, name)).size],
    }[target];
    const offset = from + random.below(to - from);
    outage.flip(2, name, offset, random.below(8));
    const { refusal, lost } = await outage.startInWorstOrder();
    const where = `byte ${offset} of ${name} (${target})`;
    const undecidable = target === 'last write' ? outage.acknowledged.at(-1) : undefined;
    expect(
      lost.filter((key) => key !== undecidable),
      `silently lost writes after a flip in ${where}`,
    ).toEqual([]);
    if (target === 'unused') expect(refusal, where).toBeNull();
    else if (target === 'synced' || target === 'header') expect(refusal, where).toMatch(REFUSAL);
    else if (refusal !== null) expect(refusal, where).toContain(name.replace(/-wal$/, ''));
    const outcome = `${target}: ${refusal ? 'refused' : `${lost.length} lost`}`;
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  }
  if (isLong) console.log(outcomes);
}

describe('a damaged log after a power cut', { ...skipFor(whyNoPowerLoss()), timeout: 900_000 }, () => {
  const cuts = isLong ? (['ext4', 'xfs', 'ext4', 'xfs'] as const) : (['ext4'] as const);
  for (const [index, fileSystem] of cuts.entries()) {
    test(`flipped bits lose no write without a refusal: cut ${index + 1} on ${fileSystem}, seed ${SEED}`, async () => {
      const random = new Random(SEED * cuts.length + index);
      const outage = await new Outage().cause(fileSystem, random);
      expect(await outage.startInWorstOrder(), 'without damage').toEqual({ refusal: null, lost: [] });
      await outage.reset();
      await flipBits(outage, random, isLong ? 50 : 5);
    });
  }

  test('the intact voter keeps all writes, whether or not the damage is detected', async () => {
    const outage = await new Outage().cause('xfs');
    const { cluster } = outage;
    const middle = outage.offsetOf(2, -20);
    outage.flip(2, WAL, middle);
    expect(await outage.tryStart(2)).toMatch(REFUSAL);
    await Promise.all([3, 1].map((id) => cluster.start(id)));
    expect(await outage.lostWrites(3)).toEqual([]);

    // A truncated file has lost its sync marks too.
    await outage.reset();
    truncateSync(outage.path(2, WAL), middle);
    expect((await outage.startInWorstOrder()).lost).toHaveLength(20);
    const intact = cluster.launch(1);
    await waitUntil(
      () => /contradicts committed entry.*--from-data-dir/.test(intact.log),
      'a quarantine of node 1',
    );
    const early = ['backup', join(cluster.scratch('backup'), 'early'), '--from_data_dir', outage.path(1)];
    expect(await metadctlFailure(...early)).toContain('another process is using this data directory');
    await cluster.stop(1);
    expect(await outage.restoreFrom(1)).toEqual([]);
  });

  test('an idle single node detects damage of its last write, keeps its files, and can continue with the loss', async () => {
    const outage = new Outage();
    await outage.add(1, 'ext4');
    await outage.cluster.form(1);
    await outage.write(1);
    const last = outage.offsetOf(1, -1);
    await waitUntil(() => {
      const previous = outage.walEnd(1) - 2 * FRAME_BYTES;
      const endsTransaction = readFileSync(outage.path(1, WAL)).readUInt32BE(previous + 4) > 0;
      return previous >= last && endsTransaction;
    }, 'a transaction after the last write');
    // An idle node syncs this file every second.
    syncFile(outage.path(1, WAL));
    await outage.power.cut([1]);
    outage.flip(1, WAL, last + 100);
    const before = outage.hashes(1);
    expect(await metadctlFailure('verify', outage.path(1))).toMatch(REFUSAL);
    expect(await outage.tryStart(1)).toMatch(REFUSAL);
    expect(outage.hashes(1)).toEqual(before);
    const folder = outage.cluster.scratch('backups');
    const backUp = async (...args: string[]) => (await metadctl('backup', '--from_data_dir', ...args)).output;
    expect(await backUp(folder, join(folder, 'a'))).toContain('has no log.db');
    expect(await backUp(outage.path(1), folder)).toContain('needs a file or a pipe');
    expect(await backUp(outage.path(1), join(folder, 'a'), '--from_state', 'b')).toContain('not both');
    expect(await outage.restoreFrom(1, { isDamaged: true })).toEqual(outage.acknowledged.slice(-1));
  });

  test(
    'the previous release and this one open the logs that the other has left in a power cut',
    LONG_ONLY,
    async () => {
      const outage = new Outage();
      const { cluster } = outage;
      const random = new Random(SEED);
      const released = buildPreviousRelease().metad;
      await outage.add(1, 'ext4');
      for (const metad of [released, METAD, released, METAD]) {
        cluster.install(1, metad);
        // A single node would otherwise raise the level at once, and the previous release could not return.
        await cluster.start(1, '--max_feature_level', String(MIN_FEATURE_LEVEL));
        expect(await outage.lostWrites(1)).toEqual([]);
        await outage.write(1);
        await outage.power.cut([1], random);
      }
      outage.flip(1, WAL, WAL_HEADER_BYTES);
      expect(await outage.tryStart(1)).toMatch(REFUSAL);
    },
  );
});
