import type { EventQueue } from '../../../packages/raft-core/simulation/event-queue.ts';

/** The line that all outgoing connections of a process share. Its buffer has no limit. */
export class Uplink {
  bytesPerMs = Number.POSITIVE_INFINITY;
  delayMs = 0;
  #freeAt = 0;

  get isNarrow(): boolean {
    return Number.isFinite(this.bytesPerMs);
  }

  /** Calls `leave` when the last of these bytes has passed the line. */
  carry(queue: EventQueue, bytes: number, leave: () => void): void {
    this.#freeAt = Math.max(this.#freeAt, queue.now) + bytes / this.bytesPerMs;
    const waitMs = Math.ceil(this.#freeAt - queue.now) + this.delayMs;
    if (waitMs === 0) leave();
    else queue.after(waitMs, leave);
  }
}
