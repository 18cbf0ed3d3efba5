import { promisify } from 'node:util';
import { zstdCompress, zstdDecompress } from 'node:zlib';

// Each chunk of a snapshot is compressed separately, so that a transfer can resume at any offset. The work runs in the
// thread pool of Node.js, and does not block the consensus thread.

/** A chunk that expands to more than this is refused. */
const MAX_CHUNK_BYTES = 1024 * 1024;
/** An output buffer that fits a usual chunk needs only one turn of the event loop. */
const OUTPUT_BUFFER_BYTES = 260 * 1024;

/** A part of a snapshot, as it is sent. */
export interface WireChunk {
  readonly type: 'chunk' | 'compressedChunk';
  readonly bytes: Uint8Array;
}

/** Returns the chunk uncompressed if compression does not make it smaller. */
export async function compressChunk(bytes: Uint8Array): Promise<WireChunk> {
  const compressed = await promisify(zstdCompress)(bytes, { chunkSize: OUTPUT_BUFFER_BYTES });
  if (compressed.length >= bytes.length) return { type: 'chunk', bytes };
  // The copy releases the output buffer, which is much larger, while the chunk waits in a queue.
  return { type: 'compressedChunk', bytes: Buffer.from(compressed) };
}

/** Rejects if the data is damaged or too large. */
export function decompressChunk(bytes: Uint8Array): Promise<Uint8Array> {
  const options = { chunkSize: OUTPUT_BUFFER_BYTES, maxOutputLength: MAX_CHUNK_BYTES };
  return promisify(zstdDecompress)(bytes, options);
}
