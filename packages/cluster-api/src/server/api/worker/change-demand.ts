import type { RequestListener } from 'node:http';

/** After this time without a request and without a waiting client, changes are held back. */
export const QUIET_MS = 1_000;

export interface ChangeDemandOptions {
  /** Number of long polls and streams that wait for changes now. */
  readonly waiting: () => number;
  readonly onChange: (isWatched: boolean) => void;
}

/**
 * Decides whether the HTTP thread needs each change immediately. That is the case from the first request until
 * `QUIET_MS` passes without a request or a waiting client. Otherwise `Outbox` in the consensus thread holds changes
 * back, so that writes don't wake an idle thread.
 */
export class ChangeDemand {
  readonly #options: ChangeDemandOptions;
  readonly #ticker: NodeJS.Timeout;
  #isWatched = false;
  #hadRequest = false;

  constructor(options: ChangeDemandOptions) {
    this.#options = options;
    this.#ticker = setInterval(() => this.#tick(), QUIET_MS);
  }

  noteRequest(): void {
    this.#hadRequest = true;
    if (!this.#isWatched) this.#set(true);
  }

  /** Returns a listener that notes each request. */
  noting(listener: RequestListener): RequestListener {
    return (request, response) => {
      this.noteRequest();
      listener(request, response);
    };
  }

  stop(): void {
    clearInterval(this.#ticker);
  }

  #tick(): void {
    if (this.#isWatched && !this.#hadRequest && this.#options.waiting() === 0) this.#set(false);
    this.#hadRequest = false;
  }

  #set(isWatched: boolean): void {
    this.#isWatched = isWatched;
    this.#options.onChange(isWatched);
  }
}
