import { setTimeout } from 'node:timers/promises';

/** Shows on a terminal what a command waits for, in one line that the next text replaces. Scripts don't see it. */
export function showProgress(text: string): void {
  // A line that wraps could not be replaced.
  if (process.stderr.isTTY)
    process.stderr.write(`\r\u001b[K${text.slice(0, (process.stderr.columns || 200) - 1)}`);
}

export function hideProgress(): void {
  showProgress('');
}

const LOG_EVERY_MS = 10_000;

/**
 * Returns a function that shows which part of a long job is under way, and how long the rest will take. Without a terminal, it
 * writes a line every ten seconds, so that a log shows that the job is alive.
 */
export function partProgress(verb: string): (done: number, all: number) => void {
  const start = performance.now();
  let logged = start;
  return (done, all) => {
    const now = performance.now();
    const seconds = done < 2 ? 0 : Math.round((((now - start) / done) * (all - done)) / 1000);
    const text = `${verb} part ${done + 1} of ${all}${seconds > 0 ? `, about ${seconds} s left` : ''}`;
    showProgress(text);
    if (process.stderr.isTTY || now - logged < LOG_EVERY_MS) return;
    logged = now;
    process.stderr.write(`metadctl: ${text}\n`);
  };
}

const POLL_MS = 250;

export interface WaitOptions {
  readonly signal: AbortSignal;
  /** How long to wait. Default: until the user interrupts the command. */
  readonly patienceMs?: number;
  /** Returns the error for the last obstacle after `patienceMs`. */
  readonly giveUp?: (obstacle: string) => Error;
}

/**
 * Polls `read` until `findObstacle` returns null, and returns the last result. Meanwhile a terminal shows the obstacle.
 */
export async function waitUntil<T>(
  read: () => Promise<T>,
  findObstacle: (found: T) => string | null,
  { signal, patienceMs = Number.POSITIVE_INFINITY, giveUp = Error }: WaitOptions,
): Promise<T> {
  const deadline = performance.now() + patienceMs;
  try {
    for (;;) {
      const found = await read();
      const obstacle = findObstacle(found);
      if (obstacle === null) return found;
      if (performance.now() > deadline) throw giveUp(obstacle);
      showProgress(obstacle);
      await setTimeout(POLL_MS, undefined, { signal });
    }
  } finally {
    hideProgress();
  }
}
