import { vi } from 'vitest';

const LIMIT_MS = 30_000;

/** Repeats `check` until it throws nothing. `vi.waitFor` gives up after a second, which a busy machine can exceed. */
export function waitFor<T>(check: () => T | Promise<T>, { interval = 50 } = {}): Promise<T> {
  return vi.waitFor(check, { timeout: LIMIT_MS, interval });
}
