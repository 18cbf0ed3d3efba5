import type { Message } from '@metad/raft-core';
import type { PeerFrame } from './wire/frame.ts';
import { kindOf, MEMBER_CALLS } from './wire/member-call-table.ts';
import { messageBytesAtMost } from './wire/message-codec.ts';

// Separates the bulk data of a link from heartbeats and other frames that must not wait behind it.

const FRAME_TARGET_BYTES = 1024 * 1024;

/**
 * Groups messages into frames that are small enough for the peer to process one while the next one arrives. A frame has
 * either only bulk messages or none.
 */
export function* batchesOf(
  messages: readonly Message[],
  maxFrameBytes: number,
): Generator<readonly Message[], void> {
  const maxBatchBytes = Math.min(FRAME_TARGET_BYTES, maxFrameBytes / 2);
  let batch: Message[] = [];
  let bytes = 0;
  for (const message of messages) {
    const messageBytes = messageBytesAtMost(message);
    const fits = bytes + messageBytes <= maxBatchBytes && isBulkMessage(message) === isBulkMessage(batch[0]);
    if (batch.length > 0 && !fits) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(message);
    bytes += messageBytes;
  }
  if (batch.length > 0) yield batch;
}

/**
 * Whether a frame belongs in the link's `BulkQueue`: it may be large, or must stay in order with frames that may be large.
 */
export function isBulk(frame: PeerFrame): boolean {
  switch (frame.type) {
    case 'messages':
      return isBulkMessage(frame.messages[0]);
    case 'call':
      // A member that waits for a backlog of entries must still learn that a handover waits for it.
      return frame.call.type !== 'awaitApplied';
    case 'cancel':
    case 'snapshot':
    case 'comparison':
      return true;
    case 'answer':
      return false;
    default:
      return 'outcome' in frame && MEMBER_CALLS[kindOf(frame)].isBulk?.(frame.outcome as never) === true;
  }
}

/** This includes an append without entries, because the peer would reject it if it overtook earlier entries. */
function isBulkMessage(message: Message | undefined): boolean {
  return message?.type === 'appendEntries';
}
