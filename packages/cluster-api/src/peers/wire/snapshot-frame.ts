import type { InstallSnapshot, SnapshotMeta, Term } from '@metad/raft-core';
import { INTEGER, malformed, mapped, matching, numbered, TEXT, VIEW } from './codec.ts';
import { MESSAGE, SNAPSHOT_META } from './message-codec.ts';
import { TERM } from './record-codec.ts';

/**
 * Frames from the sender of a snapshot. `id` identifies a transfer on its connection, and is repeated in each response.
 */
export type SnapshotRequest =
  /** Begins or resumes a transfer. The response says how much the receiver already has. */
  | {
      readonly type: 'offer';
      readonly id: number;
      /** The term of the sender. A later leader replaces an earlier one. */
      readonly term: Term;
      readonly meta: SnapshotMeta;
      /** The size of the whole snapshot. */
      readonly bytes: number;
      /** SHA-256 in hex. Offers with the same checksum have the same bytes. */
      readonly checksum: string;
    }
  | { readonly type: 'chunk'; readonly id: number; readonly offset: number; readonly bytes: Uint8Array }
  /** `bytes` is one zstd frame. `offset` refers to the uncompressed snapshot. */
  | {
      readonly type: 'compressedChunk';
      readonly id: number;
      readonly offset: number;
      readonly bytes: Uint8Array;
    }
  /** All bytes are sent. The receiver verifies them, and then passes `message` to its Raft core. */
  | { readonly type: 'finish'; readonly id: number; readonly message: InstallSnapshot };

/** Frames from the receiver. */
export type SnapshotAnswer =
  /** Everything before `offset` is written: continue there. Also sent during verification, to show that it continues. */
  | { readonly type: 'progress'; readonly id: number; readonly offset: number }
  /** The receiver has passed the message of `finish` to its Raft core. */
  | { readonly type: 'done'; readonly id: number }
  | { readonly type: 'refused'; readonly id: number; readonly reason: string };

export type SnapshotFrame = SnapshotRequest | SnapshotAnswer;

export function isSnapshotRequest(frame: SnapshotFrame): frame is SnapshotRequest {
  return frame.type === 'offer' || isChunk(frame) || frame.type === 'finish';
}

export type ChunkFrame = Extract<SnapshotRequest, { type: 'chunk' | 'compressedChunk' }>;

export function isChunk(frame: SnapshotFrame): frame is ChunkFrame {
  return frame.type === 'chunk' || frame.type === 'compressedChunk';
}

const INSTALL_SNAPSHOT = mapped(
  MESSAGE,
  (message: InstallSnapshot) => message,
  (message) =>
    message.type === 'installSnapshot'
      ? message
      : malformed(`a snapshot transfer must end with an installSnapshot, not a ${message.type}`),
);

/** The bytes are not copied, because a chunk is nearly the whole frame, and is soon written to disk. */
const CHUNK = { id: INTEGER, offset: INTEGER, bytes: VIEW };

export const SNAPSHOT_FRAME = numbered<SnapshotFrame>('snapshot frame', {
  offer: [
    0,
    { id: INTEGER, term: TERM, meta: SNAPSHOT_META, bytes: INTEGER, checksum: matching(/^[\da-f]{64}$/) },
  ],
  chunk: [1, CHUNK],
  finish: [2, { id: INTEGER, message: INSTALL_SNAPSHOT }],
  progress: [3, { id: INTEGER, offset: INTEGER }],
  done: [4, { id: INTEGER }],
  refused: [5, { id: INTEGER, reason: TEXT }],
  compressedChunk: [6, CHUNK],
});
