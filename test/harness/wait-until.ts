import { setTimeout as sleep } from 'node:timers/promises';

const LIMIT_MS = 60_000;
/** The pause grows, because probes take processor time from the nodes that they wait for. */
const FIRST_PAUSE_MS = 20;
const MAX_PAUSE_MS = 100;

/**
 * Repeats `condition` until it returns something other than `false`, `null` or `undefined`, and resolves to
 * that. A condition that throws is repeated as well. Rejects after `limitMs` with `what` and the last result.
 */
export async function waitUntil<T>(
  condition: () => T | Promise<T>,
  what: string,
  limitMs = LIMIT_MS,
): Promise<NonNullable<Exclude<T, false>>> {
  const deadline = performance.now() + limitMs;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 1.25, MAX_PAUSE_MS)) {
    const { value, failure } = await attempt(condition);
    if (value !== undefined && value !== null && value !== false) {
      return value as NonNullable<Exclude<T, false>>;
    }
    if (performance.now() > deadline) {
      throw new Error(`waited ${limitMs / 1000} s for ${what}; last result: ${failure ?? value}`);
    }
    await sleep(pauseMs);
  }
}

async function attempt<T>(condition: () => T | Promise<T>): Promise<{ value?: T; failure?: unknown }> {
  try {
    return { value: await condition() };
  } catch (failure) {
    return { failure };
  }
}
