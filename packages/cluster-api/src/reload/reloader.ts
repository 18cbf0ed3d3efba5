import type { Logger } from 'pino';
import type { NodeConfig } from '../config/node-config.ts';
import type { Daemon } from '../daemon/daemon.ts';
import { reasonOf } from '../process/reason.ts';
import { readConfig } from './read-config.ts';

export interface ReloaderOptions {
  readonly args: readonly string[];
  readonly config: NodeConfig;
  readonly logger: Logger;
  /** Aborted when the node stops. */
  readonly signal: AbortSignal;
}

/**
 * Reads the settings again and applies the log level, the tokens and the certificates. Invalid settings are logged and change
 * nothing.
 */
export class Reloader {
  readonly #options: ReloaderOptions;
  #config: NodeConfig;
  #isRunning = false;
  #isWanted = false;

  constructor(options: ReloaderOptions) {
    this.#options = options;
    this.#config = options.config;
  }

  /** The last valid settings. */
  get config(): NodeConfig {
    return this.#config;
  }

  /** All calls during a reload share one more, so older settings never replace newer ones. */
  async reload(daemon: Daemon): Promise<void> {
    this.#isWanted = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.#isWanted && !this.#options.signal.aborted) {
      this.#isWanted = false;
      const config = await this.#read();
      if (config !== null) this.#apply(config, daemon);
    }
    this.#isRunning = false;
  }

  async #read(): Promise<NodeConfig | null> {
    const { args, logger, signal } = this.#options;
    try {
      const outcome = await readConfig(args, signal);
      if (outcome.type === 'exit') throw new Error(outcome.output.trim());
      for (const warning of outcome.warnings) logger.warn(warning);
      return outcome.config;
    } catch (error) {
      if (!signal.aborted) logger.error(`cannot reload the settings: ${reasonOf(error)}`);
      return null;
    }
  }

  #apply(config: NodeConfig, daemon: Daemon): void {
    const { logger } = this.#options;
    const { logLevel, manageTokens, clusterTokens, tls } = config;
    this.#config = config;
    logger.level = logLevel;
    daemon.reload({ logLevel, manageTokens, clusterTokens, tls });
    logger.info({ logLevel }, 'reloaded the tokens, the certificates and the log level');
  }
}
