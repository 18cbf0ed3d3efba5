import { LogLimit } from '../../process/log-limit.ts';
import type { Logger } from '../../process/logger.ts';

const MAX_SHOWN_CHARACTERS = 32;

/** Escapes a client's text, so that it cannot control a terminal. */
function printable(value: string): string {
  return encodeURIComponent(value.slice(0, MAX_SHOWN_CHARACTERS).toWellFormed());
}

/** Logs requests that probably do not have the effect that their sender intended. */
export class ClientMistakes {
  readonly #logger: Logger;
  readonly #limit: LogLimit;

  constructor(logger: Logger) {
    this.#logger = logger;
    this.#limit = new LogLimit(logger);
  }

  /** Logs a request that is refused because its proxy, or the network or instance id that it specifies, is not accepted. */
  noteUnidentified(address: string, reason: string): void {
    if (this.#limit.allows('unidentified client'))
      this.#logger.warn({ address }, `cannot identify the client of a request from ${address}: ${reason}`);
  }

  noteRefusedGateway(address: string, reason: string): void {
    if (this.#limit.allows('refused gateway')) this.#logger.warn({ address }, `refused a gateway: ${reason}`);
  }

  /**
   * Logs a `wait` parameter that is neither true nor false. Such a request returns immediately instead of becoming a
   * long poll, so the client probably repeats it in a tight loop.
   */
  noteIgnoredWait(address: string | null, value: string): void {
    if (!this.#limit.allows('ignored wait')) return;
    this.#logger.warn(
      { address },
      `ignored wait=${printable(value)} from ${address ?? 'an unknown client'}, and responded immediately; a long poll needs wait=true&prev_version=VERSION&timeout=SECONDS`,
    );
  }

  /** Logs a long poll that specifies its version in an unknown parameter, or with an invalid value. */
  noteIgnoredVersion(address: string | null, parameter: string): void {
    if (!this.#limit.allows('ignored version')) return;
    this.#logger.warn(
      { address },
      `ignored the parameter ${printable(parameter)} from ${address ?? 'an unknown client'}, so its long polls return every second; the client must pass the X-Metad-Version of the previous response as prev_version`,
    );
  }
}
