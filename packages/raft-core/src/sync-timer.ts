/** A new leader has synced twice, for its vote and for its first entry, so an earlier stall no longer affects it. */
const REMEMBERED_SYNCS = 2;
/** One tick does not prove that a sync was slow, because a tick can occur during even the shortest sync. */
const MIN_SLOW_TICKS = 2;

/** Measures this node's syncs in ticks, for slow-sync.ts. */
export class SyncTimer {
  readonly #recentTicks: number[] = [0];
  /** The age of the current sync, or null if there is none. */
  #ticks: number | null = null;

  start(): void {
    this.#ticks = 0;
  }

  tick(): void {
    if (this.#ticks !== null) this.#ticks += 1;
  }

  finish(): void {
    if (this.#ticks === null) return;
    if (this.#recentTicks.push(this.#ticks) > REMEMBERED_SYNCS) this.#recentTicks.shift();
    this.#ticks = null;
  }

  /** The shortest of the recent syncs if all of them were slow, and otherwise 0. */
  get steadyTicks(): number {
    const ticks = Math.min(...this.#recentTicks);
    return ticks >= MIN_SLOW_TICKS ? ticks : 0;
  }

  /** Whether a sync is in progress on a disk that is known to be slow, and is not overdue. */
  get isSlowAsUsual(): boolean {
    if (this.#ticks === null) return false;
    const usualTicks = Math.max(...this.#recentTicks);
    return usualTicks >= MIN_SLOW_TICKS && this.#ticks <= 2 * usualTicks;
  }
}
