// Exports that programs written for release 0.1.0 need. Only index.ts imports this file.

import { stampWrite } from './commands/command-codec.ts';
import { VERSION_STEP as STEP } from './commands/version.ts';
import { markHandled } from './files/worker.ts';
import * as restore from './restore.ts';

/** @deprecated Use `markHandled`. */
export const awaitedLater = markHandled;

/** @deprecated Use the version that `restoreBackup` returns. */
export const VERSION_STEP = STEP;

/** @deprecated Use the version that `restoreBackup` returns. */
export const versionAfterRestore = restore.versionAfterRestore;

/** @deprecated Use `stampWrite`. */
export function stampTime(command: Uint8Array, timeMs: number): void {
  stampWrite(command, { time: timeMs, undoBytes: Number.MAX_SAFE_INTEGER });
}
