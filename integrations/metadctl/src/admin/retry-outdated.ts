import { setTimeout } from 'node:timers/promises';
import { statusOf } from '../framework/command-error.ts';

/** How long other changes may keep overtaking a change. */
const PATIENCE_MS = 30_000;
const MAX_PAUSE_MS = 250;

/**
 * Repeats a membership change while the cluster refuses its condition. `attempt` must read the status, check its guards,
 * and send the change with that status as `basedOn`. `mayHaveApplied` tells it that an earlier response was lost.
 */
export async function retryOutdated<T>(attempt: (mayHaveApplied: boolean) => Promise<T>): Promise<T> {
  let deadline: number | undefined;
  for (let mayHaveApplied = false; ;) {
    try {
      return await attempt(mayHaveApplied);
    } catch (error) {
      deadline ??= performance.now() + PATIENCE_MS;
      if (statusOf(error) !== 412 || performance.now() > deadline) throw error;
      mayHaveApplied ||= Object(error).mayHaveApplied === true;
      await setTimeout(Math.random() * MAX_PAUSE_MS);
    }
  }
}
