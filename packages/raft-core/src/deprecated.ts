// What programs written for 0.1.0 need. Only index.ts imports this file.

import { assert } from './assert.ts';
import { bootstrapLog as currentLog } from './bootstrap.ts';
import type { Entry } from './entry.ts';

interface BootstrapLog extends ReturnType<typeof currentLog> {
  /** @deprecated Use `entries`. */
  readonly entry: Entry;
}

/** Returns the log and the hard state that form a new cluster. Every initial voter persists them before it starts. */
export function bootstrapLog(...args: Parameters<typeof currentLog>): BootstrapLog {
  const log = currentLog(...args);
  const [entry] = log.entries;
  assert(entry !== undefined, 'the first entry holds the membership');
  return { ...log, entry };
}
