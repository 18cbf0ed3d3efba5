import type { WireChunk } from './compression.ts';

/** Enough for the compressed snapshot of 100,000 hosts. The rest of a larger snapshot is prepared for each transfer. */
const MAX_BYTES = 64 * 1024 * 1024;

export interface PreparedChunk {
  /** The size before compression. */
  readonly fileBytes: number;
  readonly wire: WireChunk;
}

/** Keeps the chunks of snapshots for other transfers, because compression is most of what a transfer costs the sender. */
export class SharedChunks {
  readonly #chunks = new Map<string, Promise<PreparedChunk>>();
  #bytes = 0;

  /** `checksum` identifies the snapshot. All transfers use the same chunk size. */
  async get(checksum: string, offset: number, prepare: () => Promise<PreparedChunk>): Promise<PreparedChunk> {
    const key = `${checksum} ${offset}`;
    const known = this.#chunks.get(key);
    if (known !== undefined) return await known;
    if (this.#bytes >= MAX_BYTES) return await prepare();
    const preparing = prepare();
    this.#chunks.set(key, preparing);
    const chunk = await preparing;
    this.#bytes += chunk.wire.bytes.byteLength;
    return chunk;
  }
}
