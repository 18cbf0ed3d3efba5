// What programs written for 0.1.0 need. Only index.ts imports this file.

import type { Command, WriteCommand } from './commands/command.ts';
import { encodeCommand as encodeCurrent, stampWrite } from './commands/command-codec.ts';
import { markHandled } from './files/worker.ts';
import * as restore from './restore.ts';

/** @deprecated Use `markHandled`. */
export const awaitedLater = markHandled;

/** @deprecated Use the version that `restoreBackup` returns. */
export const VERSION_STEP = restore.VERSION_STEP;

/** @deprecated Use the version that `restoreBackup` returns. */
export const versionAfterRestore = restore.versionAfterRestore;

/** @deprecated Use `stampWrite`. */
export function stampTime(command: Uint8Array, timeMs: number): void {
  stampWrite(command, { time: timeMs, undoBytes: Number.MAX_SAFE_INTEGER });
}

type FirstLevelWrite = Omit<WriteCommand, 'undoBytes'>;

/** Throws a CommandFormatError if `decodeCommand` would refuse the bytes. */
export function encodeCommand(command: Command): Uint8Array;
/** @deprecated Make writes with `writeOf`. `level` has no effect: use `commandForLevel`. */
export function encodeCommand(command: Command | FirstLevelWrite, level?: number): Uint8Array;
export function encodeCommand(command: Command | FirstLevelWrite): Uint8Array {
  if (command.type !== 'write' || 'undoBytes' in command) return encodeCurrent(command);
  return encodeCurrent({ ...command, undoBytes: null });
}
