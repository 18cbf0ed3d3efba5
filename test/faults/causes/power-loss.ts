import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Random } from '@metad/raft-core/simulation';
import { afterAll } from 'vitest';
import type { NodeSet } from '../../harness/node-set.ts';
import { waitUntil } from '../../harness/wait-until.ts';
import { compile } from './preload.ts';

// A killed process leaves its unsynced writes in the page cache. These disks lose them, as in a power failure.

export const FILE_SYSTEMS = ['ext4', 'xfs'] as const;
export type FileSystem = (typeof FILE_SYSTEMS)[number];

/** The unsynced changes that reach the disk before the power fails. */
export interface Writeback {
  /** Selects the pages. */
  readonly seed: number;
  /** The share of the unsynced pages. A value between 0 and 100 produces torn writes. */
  readonly percent: number;
  /** Makes names and sizes durable, which exposes files that were renamed before they were synced. */
  readonly commitsJournal: boolean;
}

export const NO_WRITEBACK: Writeback = { seed: 0, percent: 0, commitsJournal: false };

export function randomWriteback(random: Random): Writeback {
  return { seed: random.below(2 ** 31), percent: 30 * random.below(4), commitsJournal: random.chance(0.7) };
}

/** XFS needs at least 300 MB. The image is sparse. */
const IMAGE_SIZE = '512M';
const FORMAT_FLAGS = { ext4: ['-b', '4096'], xfs: [] };
/** ext4 must not commit on a timer, or flush a file because it is renamed: both would hide a missing fsync. */
const MOUNT_OPTIONS = { ext4: 'loop,noauto_da_alloc,noinit_itable,commit=600', xfs: 'loop,nouuid' };

let program: string | undefined;

/** The compiled `cut-power.c`. */
export function cutPowerProgram(): string {
  program ??= compile('cut-power');
  return program;
}

/** An empty file system on a loop device. Call `remove` before you delete its mount point. */
export class PowerDisk {
  readonly folder: string;
  readonly #fileSystem: FileSystem;
  readonly #images: string;
  #boots = 0;

  constructor(folder: string, fileSystem: FileSystem) {
    removeLeftovers();
    mkdirSync(folder, { recursive: true });
    this.folder = folder;
    this.#fileSystem = fileSystem;
    this.#images = realpathSync(mkdtempSync(join(tmpdir(), `${imagePrefix()}${process.pid}-`)));
    try {
      run('truncate', '--size', IMAGE_SIZE, this.image);
      run(`mkfs.${fileSystem}`, '-q', ...FORMAT_FLAGS[fileSystem], this.image);
      this.#mount();
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  get image(): string {
    return join(this.#images, `${this.#boots}.img`);
  }

  /** Makes everything durable, for example the files that a test has prepared. */
  sync(): void {
    run('sync', '--file-system', this.folder);
  }

  /** Cuts the power and mounts the disk again. Processes that use the disk must be stopped first, and killed later. */
  cut({ seed, percent, commitsJournal }: Writeback = NO_WRITEBACK): void {
    const old = this.image;
    run(cutPowerProgram(), this.folder, old, `${seed}`, `${percent}`, commitsJournal ? '1' : '0');
    run('umount', '--lazy', this.folder);
    // Continue with a copy, because a stopped process or another mount namespace can keep the old file system alive.
    this.#boots += 1;
    run('cp', '--sparse=always', old, this.image);
    rmSync(old);
    this.#mount();
  }

  remove(): void {
    removeImages(this.#images);
  }

  #mount(): void {
    run('mount', '-t', this.#fileSystem, '-o', MOUNT_OPTIONS[this.#fileSystem], this.image, this.folder);
  }
}

/** Cuts the power of the nodes of a test cluster. */
export class PowerLoss {
  readonly #cluster: NodeSet;
  readonly #disks = new Map<number, PowerDisk>();

  constructor(cluster: NodeSet) {
    this.#cluster = cluster;
  }

  /** Mounts an empty disk as the data directory of a node that is not running. Replaces an earlier disk. */
  attach(id: number, fileSystem: FileSystem): void {
    this.#disks.get(id)?.remove();
    this.#disks.set(id, new PowerDisk(this.#cluster.node(id).dataDir, fileSystem));
  }

  disk(id: number): PowerDisk {
    const disk = this.#disks.get(id);
    if (!disk) throw new Error(`node ${id} has no disk that can lose power`);
    return disk;
  }

  /**
   * Cuts the power of these nodes at the same moment. Afterward, their disks are mounted and the nodes can be started.
   * With `random`, writes are torn. Without it, all unsynced changes are lost.
   */
  async cut(ids: readonly number[], random?: Random): Promise<void> {
    const running = ids.filter((id) => this.#cluster.runningIds.includes(id));
    for (const id of running) this.#cluster.pause(id);
    try {
      for (const id of running) {
        const node = this.#cluster.process(id);
        await waitUntil(() => node.exit !== null || isStopped(node.pid), `node ${id} to stop`);
      }
      for (const id of ids) this.disk(id).cut(random && randomWriteback(random));
    } finally {
      await this.#cluster.kill9(...running);
    }
  }

  /** Kills the nodes and removes their disks. Call it before the cluster's `close`. */
  async close(): Promise<void> {
    await this.#cluster.kill9(...this.#cluster.runningIds);
    for (const disk of this.#disks.values()) disk.remove();
    this.#disks.clear();
  }
}

/** Call it after `useCluster`: Vitest runs the last `afterAll` hook first. */
export function usePowerLoss(cluster: NodeSet): PowerLoss {
  const power = new PowerLoss(cluster);
  afterAll(() => power.close());
  return power;
}

/** Whether SIGSTOP has stopped every thread of a process. */
export function isStopped(pid: number | undefined): boolean {
  const tasks = `/proc/${pid}/task`;
  return readdirSync(tasks).every((task) =>
    /^State:\s+T/m.test(readFileSync(join(tasks, task, 'status'), 'utf8')),
  );
}

/** The reason why this process cannot cut the power, or null if it can. */
export function whyNoPowerLoss(): string | null {
  const folder = mkdtempSync(join(tmpdir(), 'metad-mount-'));
  try {
    for (const fileSystem of FILE_SYSTEMS) new PowerDisk(folder, fileSystem).remove();
    cutPowerProgram();
    return null;
  } catch (error) {
    return `power cuts need root, loop devices, mkfs.ext4, mkfs.xfs and cc: ${String(error).replaceAll('\n', ' ')}`;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** A process id follows the prefix. The prefix contains the PID namespace in which that id is valid. */
function imagePrefix(): string {
  return `metad-power-${readlinkSync('/proc/self/ns/pid').replace(/\D/g, '')}-`;
}

/** Removes the disks of killed test processes. */
function removeLeftovers(): void {
  const [parent, prefix] = [realpathSync(tmpdir()), imagePrefix()];
  for (const name of readdirSync(parent)) {
    if (!name.startsWith(prefix) || existsSync(`/proc/${Number.parseInt(name.slice(prefix.length), 10)}`))
      continue;
    try {
      removeImages(join(parent, name));
    } catch {
      // Another test process is removing the same disk.
    }
  }
}

/** Unmounts the images in a directory, and deletes it. The kernel then releases their loop devices. */
function removeImages(images: string): void {
  const mounts = readFileSync('/proc/self/mounts', 'utf8');
  for (const [, device = '', folder = ''] of mounts.matchAll(/^\/dev\/(loop\d+) (\S+)/gm)) {
    if (backingFile(device)?.startsWith(`${images}/`)) run('umount', '--lazy', folder);
  }
  rmSync(images, { recursive: true, force: true });
}

/** Null if another process has just released the device. */
function backingFile(device: string): string | null {
  try {
    return readFileSync(`/sys/block/${device}/loop/backing_file`, 'utf8');
  } catch {
    return null;
  }
}

function run(command: string, ...args: readonly string[]): void {
  execFileSync(command, args, { stdio: 'pipe', env: { PATH: `${process.env.PATH}:/usr/sbin:/sbin` } });
}
