import { readSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { assert } from '@metad/raft-core';
import { withHandle } from '../files/durable-file.ts';
import { namingFile, namingFileAsync } from '../files/store-error.ts';
import type { SnapshotManifest } from './snapshot-manifest.ts';

export const MAX_CHUNK_BYTES = 1024 * 1024;

/** Reads a verified snapshot, to send it. The file is kept until `close`, even if there is a newer snapshot. */
export class SnapshotReader {
  readonly manifest: SnapshotManifest;
  readonly #file: string;
  readonly #release: () => void;
  #handle: Promise<FileHandle> | null = null;
  #closed = false;

  constructor(file: string, manifest: SnapshotManifest, release: () => void) {
    this.#file = file;
    this.manifest = manifest;
    this.#release = release;
  }

  /** Reads up to `maxBytes` from `offset` on; none at the end of the file. Several reads can run at once. */
  read(offset: number, maxBytes: number): Promise<Uint8Array> {
    const length = this.#length(offset, maxBytes);
    return namingFileAsync(this.#file, async () => {
      this.#handle ??= open(this.#file, 'r');
      const handle = await this.#handle;
      // Not zeroed: only the bytes that were read are returned.
      const chunk = Buffer.allocUnsafeSlow(length);
      const { bytesRead } = await handle.read(chunk, 0, length, offset);
      return chunk.subarray(0, bytesRead);
    });
  }

  readSync(offset: number, maxBytes: number): Uint8Array {
    const length = this.#length(offset, maxBytes);
    return namingFile(this.#file, () =>
      withHandle(this.#file, 'r', (handle) => {
        const chunk = Buffer.alloc(length);
        return chunk.subarray(0, readSync(handle, chunk, 0, length, offset));
      }),
    );
  }

  /** Must not be called while a read is in progress. */
  async close(): Promise<void> {
    const opened = this.#handle;
    this.closeSync();
    // If the file could not be opened, the read has reported that.
    const [opening] = await Promise.allSettled([opened]);
    if (opening.status === 'fulfilled') await opening.value?.close();
  }

  closeSync(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#release();
  }

  #length(offset: number, maxBytes: number): number {
    assert(!this.#closed, 'a closed snapshot cannot be read');
    assert(maxBytes > 0 && maxBytes <= MAX_CHUNK_BYTES, () => `a chunk cannot have ${maxBytes} bytes`);
    return Math.max(Math.min(maxBytes, this.manifest.bytes - offset), 0);
  }
}
