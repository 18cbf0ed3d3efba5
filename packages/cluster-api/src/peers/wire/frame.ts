import { WireError, WireReader } from '@metad/kv-store/internal';
import type { LogIndex, Message } from '@metad/raft-core';
import { Packr, RESERVE_START_SPACE } from 'msgpackr/pack';
import { CALL, CALL_OUTCOME, type Call, type CallOutcome } from './call.ts';
import {
  BYTES,
  checked,
  FLAG,
  INTEGER,
  listOf,
  mapped,
  numbered,
  record,
  TEXT,
  trailing,
  VIEW,
} from './codec.ts';
import { COMPARISON_FRAME, type ComparisonFrame } from './comparison-frame.ts';
import { MEMBER_CALL_FRAMES, type MemberCallFrame } from './member-call-table.ts';
import { MESSAGE } from './message-codec.ts';
import { INDEX } from './record-codec.ts';
import { SNAPSHOT_FRAME, type SnapshotFrame } from './snapshot-frame.ts';
import { SPEED_REPORT, type SpeedReport } from './speed-report.ts';

// The frames of a link, and their encoding. A frame is a 32-bit length, followed by a msgpack array whose first element
// is the number of the frame type. Before you change any encoding, see protocol.ts.

/** The digest of all entries up to `index`, on one node. See `StateMachine.digest` of kv-store. */
export interface DigestMark {
  readonly index: LogIndex;
  readonly digest: string;
  /** The version at that index. It may be absent until the sender's state has reached feature level 9. */
  readonly version?: number;
}

export type PeerFrame =
  | { readonly type: 'messages'; readonly messages: readonly Message[] }
  /**
   * A node forwards a write or a membership change to the leader. `id` is chosen by the caller, and is unique among its
   * open calls on the connection. The `answer` repeats it.
   */
  | { readonly type: 'call'; readonly id: number; readonly call: Call }
  | { readonly type: 'answer'; readonly id: number; readonly outcome: CallOutcome }
  /** Nobody waits for this membership change any more. The leader ends it, unless it has begun. */
  | { readonly type: 'cancel'; readonly id: number }
  | MemberCallFrame
  /** A voter asks an invited learner for its status. The response is JSON. */
  | { readonly type: 'statusCall'; readonly id: number }
  | { readonly type: 'statusAnswer'; readonly id: number; readonly text: string }
  /** A frame of a snapshot transfer, in either direction. */
  | { readonly type: 'snapshot'; readonly frame: SnapshotFrame }
  /** Digests of what the sender has applied. */
  | { readonly type: 'digests'; readonly marks: readonly DigestMark[] }
  /** A frame of a consistency check, or of a repair. */
  | { readonly type: 'comparison'; readonly frame: ComparisonFrame }
  /** How many bytes of writes fit on the sender's disk. */
  | { readonly type: 'disk'; readonly writableBytes: number }
  /** Asks for the other node's wall clock, and shows that the sender is alive. `sentAt` is the sender's monotonic clock. */
  | { readonly type: 'ping'; readonly sentAt: number }
  /** The response to a ping, with its `sentAt` and the wall clock, both in whole milliseconds. */
  | { readonly type: 'pong'; readonly sentAt: number; readonly time: number; readonly speed?: SpeedReport }
  /** The next bytes of the sender's bulk frames, which the receiver confirms with `fragmentReceived`: see bulk-queue.ts. */
  | { readonly type: 'fragment'; readonly isBacklogged: boolean; readonly bytes: Uint8Array }
  | { readonly type: 'fragmentReceived' };

/** Encodes a frame with its length prefix. */
export function encodeFrame(frame: PeerFrame): Buffer {
  const bytes = packr.pack(FRAME.write(frame), RESERVE_START_SPACE | FRAME_HEADER_BYTES);
  bytes.writeUInt32BE(bytes.length - FRAME_HEADER_BYTES, 0);
  return bytes;
}

/**
 * Encodes a frame in several parts, to be sent one after the other. The bytes of a snapshot chunk or a fragment are
 * a part of their own, and are not copied. Copying a whole snapshot would keep the garbage collector busy.
 */
export function encodeFrameParts(frame: PeerFrame): readonly Uint8Array[] {
  if (frame.type === 'fragment' && frame.bytes.byteLength > MAX_COPIED_BYTES)
    return withLastValue({ ...frame, bytes: NO_BYTES }, frame.bytes);
  if (frame.type === 'snapshot' && frame.frame.type === 'chunk' && frame.frame.bytes.byteLength > MAX_UINT16)
    return withLastValue({ ...frame, frame: { ...frame.frame, bytes: NO_BYTES } }, frame.frame.bytes);
  return [encodeFrame(frame)];
}

/** Encodes a frame whose last value is empty, puts the header of `bytes` in its place, and corrects both lengths. */
function withLastValue(frame: PeerFrame, bytes: Uint8Array): readonly Uint8Array[] {
  const empty = encodeFrame(frame);
  const header = bytes.byteLength > MAX_UINT16 ? BIN32_HEADER : BIN16_HEADER;
  const lengthBytes = header.length - 1;
  const head = Buffer.concat([empty.subarray(0, -EMPTY_BIN_BYTES), header]);
  head.writeUIntBE(bytes.byteLength, head.length - lengthBytes, lengthBytes);
  head.writeUInt32BE(head.length - FRAME_HEADER_BYTES + bytes.byteLength, 0);
  return [head, bytes];
}

/** Decodes the body of a frame. Throws a {@link WireError} if `encodeFrame` can't have written it. */
export function decodeFrame(body: Uint8Array): PeerFrame {
  const reader = new WireReader(body);
  const frame = FRAME.read(reader);
  reader.end();
  return frame;
}

// Records are an extension of msgpackr that depends on earlier frames. Frames are plain msgpack.
const packr = new Packr({ useRecords: false });

const NO_BYTES = Buffer.alloc(0);
/** A shorter fragment costs less to copy than to write separately. */
const MAX_COPIED_BYTES = 4096;
const MAX_UINT16 = 0xffff;
// From the msgpack specification: an empty bin8, and a bin16 and a bin32 whose lengths are filled in later.
const EMPTY_BIN_BYTES = 2;
const BIN16_HEADER = Buffer.from([0xc5, 0, 0]);
const BIN32_HEADER = Buffer.from([0xc6, 0, 0, 0, 0]);

const DIGEST_BYTES = 32;
const DIGEST = mapped(
  checked(BYTES, ({ length }) => length !== DIGEST_BYTES && `a digest must have ${DIGEST_BYTES} bytes`),
  (hex: string) => Buffer.from(hex, 'hex'),
  (bytes) => Buffer.from(bytes).toString('hex'),
);
const DIGEST_MARK = record<DigestMark>({ index: INDEX, digest: DIGEST, version: trailing(INTEGER) });

const FRAME = numbered<PeerFrame>('frame', {
  messages: [0, { messages: listOf(MESSAGE) }],
  call: [1, { id: INTEGER, call: CALL }],
  answer: [2, { id: INTEGER, outcome: CALL_OUTCOME }],
  ping: [3, { sentAt: INTEGER }],
  snapshot: [4, { frame: SNAPSHOT_FRAME }],
  digests: [5, { marks: listOf(DIGEST_MARK) }],
  pong: [6, { sentAt: INTEGER, time: INTEGER, speed: trailing(SPEED_REPORT) }],
  disk: [7, { writableBytes: INTEGER }],
  statusCall: [10, { id: INTEGER }],
  statusAnswer: [11, { id: INTEGER, text: TEXT }],
  comparison: [14, { frame: COMPARISON_FRAME }],
  fragment: [15, { isBacklogged: FLAG, bytes: VIEW }],
  fragmentReceived: [16, {}],
  cancel: [17, { id: INTEGER }],
  // The numbers 8, 9, 12, 13, 18 and 19.
  ...MEMBER_CALL_FRAMES,
});

/** A frame starts with the length of its body, a big-endian 32-bit number. */
export const FRAME_HEADER_BYTES = 4;

/**
 * Splits a stream of bytes into frames, however the bytes are divided into chunks. Each byte is copied at most once.
 * A body that lies in one chunk is a view of the chunk. Any other body is collected in a buffer of its final size.
 */
export class FrameParser {
  readonly #maxFrameBytes: number;
  readonly #header = Buffer.alloc(FRAME_HEADER_BYTES);
  #headerFilled = 0;
  /** The body that is being collected. */
  #body: Buffer | null = null;
  #bodyFilled = 0;

  constructor(maxFrameBytes: number) {
    this.#maxFrameBytes = maxFrameBytes;
  }

  /**
   * Yields the bodies that `chunk` completes. They are valid as long as the chunk is. Throws a {@link WireError} for
   * a frame that is too long. Then the rest of the stream can't be read.
   */
  *push(chunk: Buffer): Generator<Buffer, void> {
    let at = 0;
    while (at < chunk.length) {
      if (this.#body) {
        const copied = chunk.copy(this.#body, this.#bodyFilled, at);
        this.#bodyFilled += copied;
        at += copied;
        if (this.#bodyFilled < this.#body.length) return;
        const body = this.#body;
        this.#reset();
        yield body;
        continue;
      }
      const copied = chunk.copy(this.#header, this.#headerFilled, at);
      this.#headerFilled += copied;
      at += copied;
      if (this.#headerFilled < FRAME_HEADER_BYTES) return;
      const length = this.#bodyLength();
      if (chunk.length - at < length) {
        this.#body = Buffer.allocUnsafeSlow(length);
        continue;
      }
      this.#reset();
      yield chunk.subarray(at, at + length);
      at += length;
    }
  }

  #bodyLength(): number {
    const length = this.#header.readUInt32BE(0);
    if (length > this.#maxFrameBytes) {
      throw new WireError(`a frame of ${length} bytes is over the limit of ${this.#maxFrameBytes}`);
    }
    return length;
  }

  #reset(): void {
    this.#headerFilled = 0;
    this.#body = null;
    this.#bodyFilled = 0;
  }
}
