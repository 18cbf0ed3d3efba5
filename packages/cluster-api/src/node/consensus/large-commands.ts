/** A command of this size takes a second to cross a link of 2 Mbit/s. */
export const LARGE_COMMAND_BYTES = 256 * 1024;

/**
 * A node tracks a large command this many times longer than the client waits (ten minutes by default), so that a retry
 * can get the outcome. See `LargeWrites`.
 */
export const LARGE_TIMEOUT_FACTOR = 120;

export function isLargeCommand(command: Uint8Array): boolean {
  return command.byteLength >= LARGE_COMMAND_BYTES;
}
