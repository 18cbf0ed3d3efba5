import { renameSync } from 'node:fs';
import { basename, join } from 'node:path';
import { assert, compareLogId, type LogId } from '@metad/raft-core';
import { createDirectory, databasesIn, removeDatabase, syncDirectory } from '../files/durable-file.ts';
import { namingFile, StoreError } from '../files/store-error.ts';
import { decodeLogId } from '../log/entry-codec.ts';
import { runSnapshotJob, runSnapshotWorker, type SnapshotJob } from './snapshot-jobs.ts';
import type { SnapshotManifest, SnapshotOrigin } from './snapshot-manifest.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { type SnapshotOffer, SnapshotReceiver } from './snapshot-receiver.ts';

export interface SnapshotFile {
  readonly file: string;
  /** The last entry that it includes. */
  readonly last: LogId;
}

/** A snapshot that was received and verified, but not installed yet. */
export interface ReceivedSnapshot {
  readonly file: string;
  readonly manifest: SnapshotManifest;
}

export interface SnapshotSource extends SnapshotOrigin {
  readonly stateFile: string;
}

/**
 * The directory `snapshots`. It has the newest snapshot of this node, older ones that are still being sent, and
 * received ones. A file without `.part` in its name is complete and synced.
 */
export class SnapshotStore {
  readonly #directory: string;
  readonly #onStep: (step: SnapshotStep) => void;
  #snapshots: SnapshotFile[];
  readonly #readers = new Map<string, number>();
  /** The manifests of files that were verified since the start. */
  readonly #verified = new Map<string, SnapshotManifest>();
  /** Files that only stay until their readers are done. */
  readonly #discarded = new Set<string>();
  readonly #closing = new AbortController();
  #building = false;
  #receiver: SnapshotReceiver | null = null;
  #receiverCount = 0;
  #received: ReceivedSnapshot[] = [];

  private constructor(directory: string, snapshots: SnapshotFile[], onStep: (step: SnapshotStep) => void) {
    this.#directory = directory;
    this.#snapshots = snapshots;
    this.#onStep = onStep;
  }

  /** Creates the directory if it does not exist, and removes unfinished files. */
  static open(directory: string, onStep: (step: SnapshotStep) => void): SnapshotStore {
    const snapshots: SnapshotFile[] = [];
    createDirectory(directory, 'the snapshot directory');
    for (const file of databasesIn(directory)) {
      const last = logIdOfName(basename(file));
      if (last !== null) snapshots.push({ file, last });
      else if (UNFINISHED_FILE.test(basename(file))) removeDatabase(file);
    }
    return new SnapshotStore(directory, snapshots.sort(byAge), onStep);
  }

  /** The newest snapshot that this node has taken; null if there is none. */
  get newest(): SnapshotFile | null {
    return this.#snapshots.findLast(({ file }) => !this.#discarded.has(file)) ?? null;
  }

  get isBuilding(): boolean {
    return this.#building;
  }

  /**
   * Takes a snapshot in a worker thread; only one at a time. When this resolves, the snapshot is on disk, and older
   * snapshots without readers are removed. Rejects with a StoreError, or with the reason of `signal` once that is
   * aborted.
   */
  async build(source: SnapshotSource, signal?: AbortSignal): Promise<SnapshotManifest> {
    const job = this.#beginBuild(source);
    try {
      const ending = AbortSignal.any([this.#closing.signal, ...(signal ? [signal] : [])]);
      const manifest = await runSnapshotWorker(job, ending);
      signal?.throwIfAborted();
      return this.#publish(manifest);
    } finally {
      this.#endBuild();
    }
  }

  /** `build` that blocks this thread. */
  buildSync(source: SnapshotSource): SnapshotManifest {
    const job = this.#beginBuild(source);
    try {
      return this.#publish(runSnapshotJob(job));
    } finally {
      this.#endBuild();
    }
  }

  /** Verifies and opens the newest snapshot, to send it. Returns null if there is none. Removes it if it is damaged. */
  async openNewest(): Promise<SnapshotReader | null> {
    const { newest } = this;
    if (newest === null) return null;
    const release = this.#addReader(newest.file);
    try {
      const known = this.#verified.get(newest.file);
      const manifest =
        known ?? (await runSnapshotWorker({ type: 'verify', file: newest.file }, this.#closing.signal));
      if (this.#discarded.has(newest.file)) {
        release();
        return null;
      }
      this.#verified.set(newest.file, manifest);
      return new SnapshotReader(newest.file, manifest, release);
    } catch (error) {
      release();
      this.#dropIfDamaged(newest, error);
      return null;
    }
  }

  openNewestSync(): SnapshotReader | null {
    const { newest } = this;
    if (newest === null) return null;
    try {
      const manifest =
        this.#verified.get(newest.file) ?? runSnapshotJob({ type: 'verify', file: newest.file });
      this.#verified.set(newest.file, manifest);
      return new SnapshotReader(newest.file, manifest, this.#addReader(newest.file));
    } catch (error) {
      this.#dropIfDamaged(newest, error);
      return null;
    }
  }

  /**
   * Forgets which snapshots were verified, so that each is verified again before it is sent. Call it after another node
   * has refused a snapshot of this node.
   */
  doubt(): void {
    this.#verified.clear();
  }

  /**
   * Returns the receiver for an offered snapshot. If the same offer is repeated after a broken connection, the transfer
   * continues with the same receiver. A different offer drops the unfinished receiver, which must have no running call.
   * A complete snapshot is kept until it is installed or dropped.
   */
  receive(offer: SnapshotOffer): SnapshotReceiver {
    const current = this.#receiver;
    if (current !== null && !current.hasEnded && current.offer.checksum === offer.checksum) return current;
    this.#abandonReceiver();
    this.#receiverCount += 1;
    const file = join(this.#directory, `received-${this.#receiverCount}.part`);
    this.#receiver = new SnapshotReceiver(file, {
      offer,
      signal: this.#closing.signal,
      onComplete: (manifest) => this.#keepReceived({ file, manifest }),
    });
    return this.#receiver;
  }

  /** The newest snapshot that was received but not installed yet. */
  get received(): ReceivedSnapshot | null {
    return this.#received.at(-1) ?? null;
  }

  /** Removes and returns the received snapshot up to `last`, to install it. Drops older ones. */
  takeReceived(last: LogId): ReceivedSnapshot {
    const taken = this.#received.find(({ manifest }) => compareLogId(manifest.meta.last, last) === 0);
    assert(taken !== undefined, 'only a complete snapshot can be installed');
    if (this.#receiver?.file === taken.file) this.#receiver = null;
    const older = this.#received.filter(({ manifest }) => compareLogId(manifest.meta.last, last) < 0);
    for (const { file } of older) removeDatabase(file);
    this.#received = this.#received.filter((other) => other !== taken && !older.includes(other));
    return taken;
  }

  /** Drops all received snapshots, complete or not. No call of a receiver may be running. */
  dropReceived(): void {
    this.#abandonReceiver();
    for (const { file } of this.#received) removeDatabase(file);
    this.#received = [];
  }

  /** Cancels jobs in worker threads. They reject with an AbortError. */
  close(): void {
    this.#closing.abort();
  }

  #abandonReceiver(): void {
    const current = this.#receiver;
    this.#receiver = null;
    if (current === null || current.hasEnded || current.isComplete) return;
    current.abandonSync();
  }

  #keepReceived(received: ReceivedSnapshot): void {
    const others = this.#received.filter(({ file }) => file !== received.file);
    this.#received = [...others, received].sort((a, b) =>
      compareLogId(a.manifest.meta.last, b.manifest.meta.last),
    );
    this.#onStep('received');
  }

  #beginBuild(source: SnapshotSource): SnapshotJob {
    assert(!this.#building, 'only one snapshot can be taken at a time');
    this.#building = true;
    return { type: 'build', plan: { ...source, to: join(this.#directory, BUILDING) } };
  }

  /** Removes the file of a failed build, because the log may need its disk space. */
  #endBuild(): void {
    this.#building = false;
    removeDatabase(join(this.#directory, BUILDING));
  }

  #publish(manifest: SnapshotManifest): SnapshotManifest {
    this.#onStep('built');
    const { last } = manifest.meta;
    const built = join(this.#directory, BUILDING);
    const file = join(this.#directory, nameOfLogId(last));
    if ((this.#readers.get(file) ?? 0) > 0) {
      // A snapshot of the same entry is being sent. The new file may have other bytes, so the old file stays.
      return this.#verified.get(file) ?? manifest;
    }
    namingFile(file, () => renameSync(built, file));
    this.#onStep('renamed');
    syncDirectory(this.#directory);
    this.#verified.set(file, manifest);
    this.#snapshots = [...this.#snapshots.filter((other) => other.file !== file), { file, last }].sort(byAge);
    this.removeOld();
    this.#onStep('oldRemoved');
    return manifest;
  }

  /** Keeps a file from being removed until the returned function is called. */
  #addReader(file: string): () => void {
    this.#readers.set(file, (this.#readers.get(file) ?? 0) + 1);
    return () => {
      const left = (this.#readers.get(file) ?? 0) - 1;
      if (left > 0) this.#readers.set(file, left);
      else this.#readers.delete(file);
      this.removeOld();
    };
  }

  /** Removes all snapshots except the newest one and those with readers. */
  removeOld(): void {
    const { newest } = this;
    this.#snapshots = this.#snapshots.filter((snapshot) => {
      if (snapshot === newest || (this.#readers.get(snapshot.file) ?? 0) > 0) return true;
      this.#remove(snapshot.file);
      return false;
    });
  }

  /**
   * Durably removes all snapshots of this node. A snapshot that is being sent gets no new readers, and is removed when
   * its current readers are done.
   * @internal
   */
  discardAll(): void {
    for (const { file } of this.#snapshots) this.#discarded.add(file);
    this.removeOld();
    syncDirectory(this.#directory);
  }

  /** Removes all snapshots without readers, even the newest one, to free disk space. */
  removeUnread(): void {
    const isRead = ({ file }: SnapshotFile) => (this.#readers.get(file) ?? 0) > 0;
    const unread = this.#snapshots.filter((snapshot) => !isRead(snapshot));
    this.#snapshots = this.#snapshots.filter(isRead);
    for (const { file } of unread) this.#remove(file);
  }

  /**
   * Removes the snapshots that end before the entry `index`. Returns false while such a snapshot is still being sent,
   * or while any snapshot is being built or received.
   * @internal
   */
  removeBefore(index: number): boolean {
    const old = this.#snapshots.filter(({ last }) => last.index < index);
    const unread = old.filter(({ file }) => !this.#readers.has(file));
    this.#snapshots = this.#snapshots.filter((snapshot) => !unread.includes(snapshot));
    for (const { file } of unread) this.#remove(file);
    const isReceiving = this.#receiver?.hasEnded === false || this.#received.length > 0;
    return unread.length === old.length && !this.#building && !isReceiving;
  }

  #dropIfDamaged({ file }: SnapshotFile, error: unknown): void {
    if (!(error instanceof StoreError) || error.code !== 'damaged') throw error;
    this.#snapshots = this.#snapshots.filter((snapshot) => snapshot.file !== file);
    this.#remove(file);
  }

  #remove(file: string): void {
    this.#readers.delete(file);
    this.#verified.delete(file);
    this.#discarded.delete(file);
    removeDatabase(file);
  }
}

const BUILDING = 'building.part';
/** Unfinished files of this class. Other files in the directory are left alone. */
const UNFINISHED_FILE = /^(building|received-\d+)\.part$/;

/** The steps of taking and receiving a snapshot. Tests crash after each of them. */
export type SnapshotStep = 'built' | 'renamed' | 'oldRemoved' | 'received';

function nameOfLogId({ term, leader, index }: LogId): string {
  return `${term}-${leader}-${index}.db`;
}

function logIdOfName(name: string): LogId | null {
  const match = /^(\d+)-(\d+)-(\d+)\.db$/.exec(name);
  if (match === null) return null;
  return decodeLogId([Number(match[1]), Number(match[2]), Number(match[3])]);
}

function byAge(a: SnapshotFile, b: SnapshotFile): number {
  return compareLogId(a.last, b.last);
}
