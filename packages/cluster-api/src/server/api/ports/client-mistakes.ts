import { LogLimit } from '../../process/log-limit.ts';
import type { Logger } from '../../process/logger.ts';

const MAX_SHOWN_CHARACTERS = 32;

/** Logs requests that are answered, but probably not as their sender has meant. */
export class ClientMistakes {
  readonly #logger: Logger;
  readonly #limit: LogLimit;

  constructor(logger: Logger) {
    this.#logger = logger;
    this.#limit = new LogLimit(logger);
  }

  /** Logs a request that is refused because the network or the instance id that it names is not accepted. */
  noteUnidentified(address: string, reason: string): void {
    if (this.#limit.allows('unidentified client'))
      this.#logger.warn({ address }, `cannot identify the client of a request from ${address}: ${reason}`);
  }

  /**
   * Logs a `wait` parameter that is neither true nor false. Such a request is answered at once instead of as a long
   * poll, so the client probably repeats it in a tight loop.
   */
  noteIgnoredWait(address: string | null, value: string): void {
    if (!this.#limit.allows('ignored wait')) return;
    // The value is the client's text, and must not control a terminal.
    const shown = encodeURIComponent(value.slice(0, MAX_SHOWN_CHARACTERS).toWellFormed());
    this.#logger.warn(
      { address },
      `ignored wait=${shown} from ${address ?? 'an unknown client'}, and answered at once; a long poll needs wait=true&prev_version=VERSION&timeout=SECONDS`,
    );
  }

  /** Logs an ignored X-Forwarded-For. Behind a proxy that is not trusted, every client gets the proxy's metadata. */
  noteUntrustedProxy(address: string): void {
    if (!this.#limit.allows('ignored X-Forwarded-For')) return;
    // Any client can send the header, so the advice has a condition.
    this.#logger.warn(
      { address },
      `ignored X-Forwarded-For from ${address}, which is not a trusted proxy; if it is your proxy, add it to --trusted_proxies`,
    );
  }
}
