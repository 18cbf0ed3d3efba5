import type { Duplex } from 'node:stream';
import type { Message } from '@metad/raft-core';
import { messageBytesAtMost } from './wire/message-codec.ts';

// Keeps what a link sends at once small, so that a heartbeat never waits behind much data.

const FRAME_TARGET_BYTES = 1024 * 1024;

/** Groups messages into frames that are small enough for the peer to process one while the next one arrives. */
export function* batchesOf(
  messages: readonly Message[],
  maxFrameBytes: number,
): Generator<readonly Message[], void> {
  const maxBatchBytes = Math.min(FRAME_TARGET_BYTES, maxFrameBytes / 2);
  let batch: Message[] = [];
  let bytes = 0;
  for (const message of messages) {
    const messageBytes = messageBytesAtMost(message);
    if (batch.length > 0 && bytes + messageBytes > maxBatchBytes) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(message);
    bytes += messageBytes;
  }
  if (batch.length > 0) yield batch;
}

/** Larger than the high-water mark of any stream, so that a socket with more queued data emits 'drain'. */
const QUIET_BYTES = 128 * 1024;

/** Resolves once the socket has little queued data, or `closed` is aborted. */
export function whenQuiet(socket: Duplex, closed: AbortSignal): Promise<void> {
  if (closed.aborted || socket.writableLength <= QUIET_BYTES) return Promise.resolve();
  return new Promise((resolve) => {
    const end = () => {
      socket.off('drain', end);
      closed.removeEventListener('abort', end);
      resolve();
    };
    socket.on('drain', end);
    closed.addEventListener('abort', end);
  });
}
