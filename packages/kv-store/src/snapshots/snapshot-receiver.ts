import { writeSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { assert, type SnapshotMeta } from '@metad/raft-core';
import { PRIVATE_FILE, removeDatabase, withHandle } from '../files/durable-file.ts';
import { namingFile, namingFileAsync, StoreError } from '../files/store-error.ts';
import { markHandled } from '../files/worker.ts';
import { runSnapshotJob, runSnapshotWorker, type SnapshotJob } from './snapshot-jobs.ts';
import type { SnapshotManifest } from './snapshot-manifest.ts';
import { MAX_CHUNK_BYTES } from './snapshot-reader.ts';

/** The announcement of a snapshot by its sender. Two offers with the same checksum are for the same bytes. */
export interface SnapshotOffer {
  readonly meta: SnapshotMeta;
  readonly bytes: number;
  /** SHA-256 of the file, as in its SnapshotManifest. */
  readonly checksum: string;
}

export type ChunkOutcome =
  /** The next chunk must start at `offset`. */
  | { readonly type: 'written'; readonly offset: number }
  /** Not written: the next chunk must start at `offset`. */
  | { readonly type: 'misplaced'; readonly offset: number };

export type ReceiveOutcome =
  /** Verified and on disk: `Store.write` can install it. */
  | { readonly type: 'complete'; readonly manifest: SnapshotManifest }
  /** The bytes from `offset` on are missing. */
  | { readonly type: 'incomplete'; readonly offset: number }
  /** The snapshot is damaged, was written by a newer release, or is not the announced one. Its bytes were dropped. */
  | { readonly type: 'refused'; readonly message: string };

export interface ReceiverOptions {
  readonly offer: SnapshotOffer;
  /** Cancels a running verification. */
  readonly signal: AbortSignal;
  readonly onComplete: (manifest: SnapshotManifest) => void;
}

/**
 * The file is synced each time it has grown by this many bytes. One sync at the end would take long and delay the syncs
 * of the log.
 */
const maxUnsyncedBytes = 8 * 1024 * 1024;

/** Writes the chunks of one snapshot to a file, in order. The caller must wait for each call to end. */
export class SnapshotReceiver {
  readonly file: string;
  readonly #options: ReceiverOptions;
  #offset = 0;
  #handle: FileHandle | null = null;
  #unsyncedBytes = 0;
  /** The last sync, which runs while the next chunks are written. */
  #syncing: Promise<void> = Promise.resolve();
  #state: 'open' | 'complete' | 'ended' = 'open';

  constructor(file: string, options: ReceiverOptions) {
    this.file = file;
    this.#options = options;
    removeDatabase(file);
  }

  get offer(): SnapshotOffer {
    return this.#options.offer;
  }

  get isComplete(): boolean {
    return this.#state === 'complete';
  }

  /** Whether the received bytes were dropped. This receiver can't be used anymore. */
  get hasEnded(): boolean {
    return this.#state === 'ended';
  }

  /** The number of received bytes, where the next chunk must start. */
  get offset(): number {
    return this.#offset;
  }

  async write(offset: number, chunk: Uint8Array): Promise<ChunkOutcome> {
    if (!this.#expects(offset, chunk)) return { type: 'misplaced', offset: this.#offset };
    await namingFileAsync(this.file, async () => {
      this.#handle ??= await open(this.file, offset === 0 ? 'w' : 'r+', PRIVATE_FILE);
      const { bytesWritten } = await this.#handle.write(chunk, 0, chunk.byteLength, offset);
      this.#checkFullyWritten(bytesWritten, chunk);
      await this.#syncGradually(this.#handle, chunk.byteLength);
    });
    return this.#advance(chunk);
  }

  writeSync(offset: number, chunk: Uint8Array): ChunkOutcome {
    if (!this.#expects(offset, chunk)) return { type: 'misplaced', offset: this.#offset };
    namingFile(this.file, () =>
      withHandle(this.file, offset === 0 ? 'w' : 'r+', (handle) =>
        this.#checkFullyWritten(writeSync(handle, chunk, 0, chunk.byteLength, offset), chunk),
      ),
    );
    return this.#advance(chunk);
  }

  /** Syncs and verifies the received file. */
  async finish(): Promise<ReceiveOutcome> {
    await this.#closeHandle();
    await namingFileAsync(this.file, () => this.#syncing);
    if (this.#offset < this.offer.bytes) return { type: 'incomplete', offset: this.#offset };
    try {
      return this.#checkAgainstOffer(await runSnapshotWorker(this.#verification(), this.#options.signal));
    } catch (error) {
      return this.#refuseIfBad(error);
    }
  }

  finishSync(): ReceiveOutcome {
    if (this.#offset < this.offer.bytes) return { type: 'incomplete', offset: this.#offset };
    try {
      return this.#checkAgainstOffer(runSnapshotJob(this.#verification()));
    } catch (error) {
      return this.#refuseIfBad(error);
    }
  }

  /** Drops the received bytes. No other call may be running. */
  async abandon(): Promise<void> {
    this.#state = 'ended';
    await this.#closeHandle();
    removeDatabase(this.file);
  }

  abandonSync(): void {
    this.#state = 'ended';
    removeDatabase(this.file);
  }

  #expects(offset: number, chunk: Uint8Array): boolean {
    assert(this.#state !== 'ended', 'cannot write a chunk of a discarded snapshot');
    assert(chunk.byteLength <= MAX_CHUNK_BYTES, () => `a chunk cannot have ${chunk.byteLength} bytes`);
    return offset === this.#offset && offset + chunk.byteLength <= this.offer.bytes;
  }

  async #syncGradually(handle: FileHandle, written: number): Promise<void> {
    this.#unsyncedBytes += written;
    if (this.#unsyncedBytes < maxUnsyncedBytes) return;
    await this.#syncing;
    this.#unsyncedBytes = 0;
    this.#syncing = markHandled(handle.datasync());
  }

  /** A disk that is nearly full writes only a part, and reports the error with the next write. */
  #checkFullyWritten(written: number, chunk: Uint8Array): void {
    if (written === chunk.byteLength) return;
    throw new StoreError(
      'io',
      `${this.file}: only ${written} of ${chunk.byteLength} bytes could be written; check the free space on this disk`,
    );
  }

  #advance(chunk: Uint8Array): ChunkOutcome {
    this.#offset += chunk.byteLength;
    return { type: 'written', offset: this.#offset };
  }

  #verification(): SnapshotJob {
    return { type: 'syncAndVerify', file: this.file };
  }

  /** Completes the transfer if the verified file is the offered snapshot, and refuses it otherwise. */
  #checkAgainstOffer(manifest: SnapshotManifest): ReceiveOutcome {
    const { meta, bytes, checksum } = this.offer;
    const hasOfferedBytes = manifest.checksum === checksum && manifest.bytes === bytes;
    if (!hasOfferedBytes || !isDeepStrictEqual(manifest.meta, meta)) {
      return this.#refuse(
        `the received snapshot was discarded, because it does not match the snapshot that the sender announced for log entry ${meta.last.index}`,
      );
    }
    this.#state = 'complete';
    this.#options.onComplete(manifest);
    return { type: 'complete', manifest };
  }

  #refuseIfBad(error: unknown): ReceiveOutcome {
    if (error instanceof StoreError && (error.code === 'damaged' || error.code === 'newerFormat')) {
      return this.#refuse(error.message);
    }
    throw error;
  }

  #refuse(message: string): ReceiveOutcome {
    this.#state = 'ended';
    removeDatabase(this.file);
    return { type: 'refused', message };
  }

  async #closeHandle(): Promise<void> {
    const handle = this.#handle;
    this.#handle = null;
    // `finish` reports an error of this sync. A dropped file needs no sync.
    await Promise.allSettled([this.#syncing]);
    await handle?.close();
  }
}
