import type { Runtime } from '../../process/runtime.ts';

/** Limits the bytes per second that all snapshot transfers of a node send together. */
export class RateLimit {
  readonly #runtime: Pick<Runtime, 'now'>;
  readonly #bytesPerMs: number;
  #freeAt = 0;

  /** 0 means no limit. */
  constructor(runtime: Pick<Runtime, 'now'>, bytesPerSecond: number) {
    this.#runtime = runtime;
    this.#bytesPerMs = bytesPerSecond === 0 ? Number.POSITIVE_INFINITY : bytesPerSecond / 1000;
  }

  /** Returns how many milliseconds the caller must wait before it sends these bytes. */
  reserve(bytes: number): number {
    const now = this.#runtime.now();
    const start = Math.max(this.#freeAt, now - CATCH_UP_MS);
    this.#freeAt = start + bytes / this.#bytesPerMs;
    return Math.max(0, start - now);
  }
}

/** A sender may make up for a timer that is late by at most this time. */
const CATCH_UP_MS = 20;
