import { WireError, type WireReader } from '@metad/kv-store/internal';
import { type InstallSnapshot, type SnapshotMeta, type Term, term, unreachable } from '@metad/raft-core';
import { readMessage, readSnapshotMeta, writeMessage, writeSnapshotMeta } from './message-codec.ts';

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

const OFFER = 0;
const CHUNK = 1;
const FINISH = 2;
const PROGRESS = 3;
const DONE = 4;
const REFUSED = 5;
const COMPRESSED_CHUNK = 6;

/** Encoded as `[kind, id, …fields]`. */
export function writeSnapshotFrame(frame: SnapshotFrame): unknown[] {
  switch (frame.type) {
    case 'offer':
      return [OFFER, frame.id, frame.term, writeSnapshotMeta(frame.meta), frame.bytes, frame.checksum];
    case 'chunk':
      return [CHUNK, frame.id, frame.offset, frame.bytes];
    case 'compressedChunk':
      return [COMPRESSED_CHUNK, frame.id, frame.offset, frame.bytes];
    case 'finish':
      return [FINISH, frame.id, writeMessage(frame.message)];
    case 'progress':
      return [PROGRESS, frame.id, frame.offset];
    case 'done':
      return [DONE, frame.id];
    case 'refused':
      return [REFUSED, frame.id, frame.reason];
    default:
      return unreachable(frame);
  }
}

/** Throws a {@link WireError} unless a complete, well-formed frame comes next. */
export function readSnapshotFrame(reader: WireReader): SnapshotFrame {
  const fields = reader.array();
  const kind = reader.integer();
  const id = reader.integer();
  if (kind === OFFER && fields === 6) {
    return {
      type: 'offer',
      id,
      term: term(reader.integer()),
      meta: readSnapshotMeta(reader),
      bytes: reader.integer(),
      checksum: readChecksum(reader),
    };
  }
  if (kind === CHUNK && fields === 4) {
    // Not copied: a chunk is nearly the whole frame, and is soon written to disk.
    return { type: 'chunk', id, offset: reader.integer(), bytes: reader.view() };
  }
  if (kind === COMPRESSED_CHUNK && fields === 4)
    return { type: 'compressedChunk', id, offset: reader.integer(), bytes: reader.view() };
  if (kind === FINISH && fields === 3) return { type: 'finish', id, message: readInstallSnapshot(reader) };
  if (kind === PROGRESS && fields === 3) return { type: 'progress', id, offset: reader.integer() };
  if (kind === DONE && fields === 2) return { type: 'done', id };
  if (kind === REFUSED && fields === 3) return { type: 'refused', id, reason: reader.string() };
  throw new WireError(`unknown snapshot frame ${kind} of ${fields} fields`);
}

function readInstallSnapshot(reader: WireReader): InstallSnapshot {
  const message = readMessage(reader);
  if (message.type !== 'installSnapshot')
    throw new WireError(`a snapshot transfer must end with an installSnapshot, not a ${message.type}`);
  return message;
}

function readChecksum(reader: WireReader): string {
  const checksum = reader.string();
  if (!/^[\da-f]{64}$/.test(checksum)) throw new WireError('a checksum must have 64 hex digits');
  return checksum;
}
