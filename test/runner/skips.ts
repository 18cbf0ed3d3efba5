import type { TestOptions } from 'vitest';
import { isLong, isShortPass } from './effort.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** The summary of a run prints it. */
    skipReason?: string;
  }
}

/** The only reason that `.ci/run` accepts. */
export const LONG_RUN = 'long tests; run them with `npm run test:long`';

/**
 * Options for a test or a suite that may be skipped. Unlike `test.skipIf`, they tell the reporter why.
 *
 * @example test('counts fsync calls', skipFor(hasStrace ? null : 'strace is missing'), () => {});
 */
export function skipFor(reason: string | null): TestOptions {
  return reason === null ? {} : { skip: true, meta: { skipReason: reason } };
}

export const LONG_ONLY = skipFor(isLong || isShortPass ? null : LONG_RUN);
export const LINUX_ONLY = skipFor(
  process.platform === 'linux'
    ? null
    : 'this system is not Linux, so it may not have /proc, GNU tools or the addresses 127.0.0.2 and above',
);
