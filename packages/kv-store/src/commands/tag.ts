/*
 * A node that forwards a write recognizes its log entry by a tag. The tag precedes the bytes of the command, and has no
 * effect on the state. It needs feature level 4.
 */

export interface Tag {
  /** A random number for the process that has forwarded the write. */
  readonly origin: number;
  /** The sequence number of the write within that process. */
  readonly serial: number;
}

/** The first byte of a command with a tag. The two numbers follow as big-endian doubles, then the command. */
export const TAGGED_FORMAT = 6;

const ORIGIN_OFFSET = 1;
const SERIAL_OFFSET = 9;
const COMMAND_OFFSET = 17;

export function withTag(command: Uint8Array, { origin, serial }: Tag): Uint8Array {
  const bytes = Buffer.allocUnsafe(COMMAND_OFFSET + command.byteLength);
  bytes[0] = TAGGED_FORMAT;
  bytes.writeDoubleBE(origin, ORIGIN_OFFSET);
  bytes.writeDoubleBE(serial, SERIAL_OFFSET);
  bytes.set(command, COMMAND_OFFSET);
  return bytes;
}

/** Returns null if the command has no tag. */
export function tagOf(bytes: Uint8Array): Tag | null {
  if (bytes[0] !== TAGGED_FORMAT || bytes.byteLength < COMMAND_OFFSET) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, COMMAND_OFFSET);
  return { origin: view.getFloat64(ORIGIN_OFFSET), serial: view.getFloat64(SERIAL_OFFSET) };
}

/** Returns the command after the tag. Expects bytes with a tag. */
export function untagged(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(COMMAND_OFFSET);
}
