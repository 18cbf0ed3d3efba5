import { rmSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type SnapshotManifest, type Store, StoreError } from '@metad/kv-store';
import { type Problem, unavailable } from '@metad/metad-api/internal';
import { DamagedStateError } from '../../node/integrity/data-checks.ts';
import type { Confirm } from '../../node/snapshots/builds.ts';

export interface OpenBackup {
  readonly manifest: SnapshotManifest;
  /** The backup file. The caller must read it completely or cancel it. */
  readonly body: ReadableStream<Uint8Array>;
}

const BUSY_CAUSE = 'another backup of this node is in progress';
const BUSY: Problem = {
  ...unavailable(`${BUSY_CAUSE}: try again later`),
  details: { cause: BUSY_CAUSE, remedy: 'waitForBackup' },
};
const EMPTY = unavailable(
  'this node has nothing to back up: it is still waiting to be added to a cluster, or to receive its first data',
);

type BackupSource = Pick<Store, 'writeBackup'> & {
  readonly state: Pick<Store['state'], 'applied' | 'bytes'>;
};

/**
 * Takes backups of a running node, one at a time. If a quorum is available, the voters first compare their rows with
 * this node's, so that damage is not backed up. Then a separate thread copies the state into the data directory. The
 * copy is deleted before it is read, while its file is still open, so that a crash does not leave it there.
 */
export class Backups {
  readonly #store: BackupSource;
  readonly #spareBytes: () => number;
  readonly #confirm: Confirm;
  readonly #file: string;
  readonly #closing = new AbortController();
  #isBusy = false;
  #whyStopped = 'this node is stopping';

  /**
   * Removes an unfinished copy of an earlier process. `spareBytes` returns the free disk space beyond the reserve that
   * the node keeps for deletions and restarts.
   */
  constructor(
    store: BackupSource,
    dataDir: string,
    spareBytes: () => number,
    confirm: Confirm = async () => [],
  ) {
    this.#confirm = confirm;
    this.#store = store;
    this.#spareBytes = spareBytes;
    this.#file = join(dataDir, 'backup.part');
    rmSync(this.#file, { force: true });
  }

  /** Copies the state of this node. */
  async open(signal: AbortSignal): Promise<OpenBackup | Problem> {
    if (this.#isBusy) return BUSY;
    if (this.#store.state.applied.index === 0) return EMPTY;
    const shortage = this.#describeShortage();
    if (shortage !== null) return { reason: 'noRoom', message: shortage };
    this.#isBusy = true;
    let isHandedOver = false;
    const abortOrStop = AbortSignal.any([signal, this.#closing.signal]);
    try {
      const manifest = await this.#store.writeBackup(this.#file, abortOrStop, await this.#confirm());
      const handle = await this.#takeFile();
      isHandedOver = true;
      return { manifest, body: this.#stream(handle) };
    } catch (error) {
      if (error instanceof DamagedStateError) return unavailable(error.message);
      if (abortOrStop.aborted)
        return unavailable(
          `the backup was aborted because ${this.#whyStopped}: take the backup from another node`,
        );
      if (!(error instanceof StoreError)) throw error;
      return { reason: 'internal', message: error.message };
    } finally {
      if (!isHandedOver) {
        await rm(this.#file, { force: true });
        this.#isBusy = false;
      }
    }
  }

  /** Aborts a copy in progress. A download that has already started continues until its connection closes. */
  stop(why = this.#whyStopped): void {
    this.#whyStopped = why;
    this.#closing.abort(new Error(why));
  }

  /** Deletes the file while it is open. Its content can still be read until it is closed. */
  async #takeFile(): Promise<FileHandle> {
    const handle = await open(this.#file, 'r');
    await rm(this.#file);
    return handle;
  }

  #stream(handle: FileHandle): ReadableStream<Uint8Array> {
    return streamFile(handle, () => {
      this.#isBusy = false;
    });
  }

  #describeShortage(): string | null {
    const spare = Math.max(this.#spareBytes(), 0);
    const { bytes } = this.#store.state;
    if (spare >= bytes) return null;
    return (
      `a backup needs ${bytes} bytes, but the disk of this node has only ${spare} bytes free beyond the space that the node keeps in reserve: ` +
      'free some space, or take the backup from another node. If there is none, stop this node and use --from-data-dir'
    );
  }
}

const CHUNK_BYTES = 256 * 1024;
/** The stream is aborted if the client reads nothing for this long. */
const STALL_MS = 60_000;

/** Streams a file as fast as it is read. At the end, or when the reader stops, closes the file and calls `release` once. */
export function streamFile(handle: FileHandle, release: () => void): ReadableStream<Uint8Array> {
  let stall: NodeJS.Timeout | null = null;
  let isClosed = false;
  const close = async () => {
    if (stall !== null) clearTimeout(stall);
    if (isClosed) return;
    isClosed = true;
    await handle.close().finally(release);
  };
  return new ReadableStream<Uint8Array>(
    {
      pull: async (controller) => {
        if (stall !== null) clearTimeout(stall);
        try {
          const { bytesRead, buffer } = await handle.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES);
          if (bytesRead === 0) {
            // Close first: when the reader sees the end, the next backup must be possible.
            await close();
            controller.close();
            return;
          }
          controller.enqueue(buffer.subarray(0, bytesRead));
        } catch (error) {
          await close();
          throw error;
        }
        stall = setTimeout(() => {
          controller.error(
            new Error(`the backup was aborted because the client read nothing for ${STALL_MS / 1000} s`),
          );
          void close();
        }, STALL_MS).unref();
      },
      cancel: close,
    },
    { highWaterMark: 1 },
  );
}
