// The main entry of msgpackr would also load a native decoder in each thread.
import { Packr, RESERVE_START_SPACE, RESET_BUFFER_MODE } from 'msgpackr/pack';
import { WireError, WireReader } from './wire-reader.ts';

/** The part of MessagePack that commands use: nested lists of strings and of integers from 0 to 127. */
export type Plain = string | number | readonly Plain[];

// command-codec.bytes.test.ts fails if a new msgpackr writes other bytes than the released one. With msgpackr's
// extension "records", the integers from 64 to 127 would take two bytes.
const packr = new Packr({ useRecords: false });

const KEPT_BUFFER_BYTES = 64 * 1024;

/** Encodes a value after `headBytes` zeros, which the caller can overwrite. */
export function packPlain(value: Plain, headBytes: number): Buffer {
  // All encoders of a thread share one buffer. A command needs a copy: it lives long and is stamped in place.
  const bytes = Buffer.from(packr.pack(value, RESET_BUFFER_MODE | RESERVE_START_SPACE | headBytes));
  // The shared buffer never shrinks, so it is replaced after a large command. No earlier buffer can be reused for that,
  // because frames that wait to be sent to other nodes may be views of it.
  if (bytes.length > KEPT_BUFFER_BYTES) packr.useBuffer(Buffer.allocUnsafeSlow(KEPT_BUFFER_BYTES));
  return bytes.fill(0, 0, headBytes);
}

/** Throws a WireError unless the bytes from `start` on are one value, with lists nested at most `maxDepth` deep. */
export function unpackPlain(bytes: Uint8Array, start: number, maxDepth: number): Plain {
  const reader = new WireReader(bytes, start);
  const value = readPlain(reader, maxDepth);
  reader.end();
  return value;
}

/** Whether the lists from `start` on have more than `max` items in all. Decodes nothing, and is false for invalid bytes. */
export function exceedsItems(bytes: Uint8Array, start: number, max: number): boolean {
  const reader = new WireReader(bytes, start);
  try {
    for (let [read, items] = [0, 1]; read < items; read += 1) {
      if (reader.isAtArray) items += reader.array();
      else if (reader.isAtFixint) reader.integer();
      else reader.skipString();
      if (items > max) return true;
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
  }
  return false;
}

function readPlain(reader: WireReader, depth: number): Plain {
  if (reader.isAtFixint) return reader.integer();
  if (!reader.isAtArray) return reader.string();
  if (depth === 0) throw new WireError('lists are nested too deeply');
  const items: Plain[] = [];
  for (let left = reader.array(); left > 0; left -= 1) items.push(readPlain(reader, depth - 1));
  return items;
}
