import type { Logger } from 'pino';

/** Maximum number of lines of one kind per minute. An unknown client must not be able to fill the disk. */
const MAX_LINES = 10;
const MINUTE_MS = 60_000;

/**
 * Rate-limits the log lines that clients or peers can cause. At the end of each minute, it logs how many lines were
 * left out.
 */
export class LogLimit {
  readonly #logger: Logger;
  /** The current minute of each kind. */
  readonly #minutes = new Map<string, Minute>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * Returns whether one more line of this kind may be logged now. Each kind takes memory and a timer, so callers must
   * use few kinds.
   */
  allows(kind: string): boolean {
    const minute = this.#minutes.get(kind) ?? this.#beginMinute(kind);
    if (minute.lines >= MAX_LINES) {
      minute.leftOut += 1;
      return false;
    }
    minute.lines += 1;
    return true;
  }

  /** Logs how many lines were left out, and clears the timers. */
  stop(): void {
    for (const [kind, minute] of this.#minutes) this.#endMinute(kind, minute);
  }

  #beginMinute(kind: string): Minute {
    const timer = setTimeout(() => this.#endMinute(kind, minute), MINUTE_MS).unref();
    const minute: Minute = { lines: 0, leftOut: 0, timer };
    this.#minutes.set(kind, minute);
    return minute;
  }

  #endMinute(kind: string, { leftOut, timer }: Minute): void {
    clearTimeout(timer);
    this.#minutes.delete(kind);
    if (leftOut > 0)
      this.#logger.warn({ kind, leftOut }, `${leftOut} similar log lines were suppressed by the rate limit`);
  }
}

interface Minute {
  lines: number;
  leftOut: number;
  readonly timer: NodeJS.Timeout;
}
