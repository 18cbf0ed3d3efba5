import { LogLimit } from '../../base/process/log-limit.ts';
import type { Logger } from '../../base/process/logger.ts';

/** Reports ignored `X-Forwarded-For` headers. Behind a proxy that is not trusted, every client gets the proxy's metadata. */
export class UntrustedProxies {
  readonly #logger: Logger;
  readonly #limit: LogLimit;

  constructor(logger: Logger) {
    this.#logger = logger;
    this.#limit = new LogLimit(logger);
  }

  /** For a request whose network or instance is not accepted. */
  noteUnidentified(address: string, reason: string): void {
    if (this.#limit.allows('unidentified client'))
      this.#logger.warn({ address }, `cannot identify the client of a request from ${address}: ${reason}`);
  }

  note(address: string): void {
    if (!this.#limit.allows('ignored X-Forwarded-For')) return;
    // Any client can send the header, so the advice has a condition.
    this.#logger.warn(
      { address },
      `ignored X-Forwarded-For from ${address}, which is not a trusted proxy; if it is your proxy, add it to --trusted_proxies`,
    );
  }
}
