import type { Logger } from 'pino';
import { reasonOf } from '../../../common/process/reason.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { planReload, type ReloadPlan } from '../../config/reload-plan.ts';
import type { Daemon } from '../daemon.ts';
import { readConfig } from './read-config.ts';

/**
 * Delay before another reload when a certificate is not yet valid. No file changes when it becomes valid, so nothing
 * else would trigger one.
 */
const RETRY_MS = 60_000;

export interface ReloaderOptions {
  readonly args: readonly string[];
  readonly config: NodeConfig;
  readonly logger: Logger;
  /** Aborted when the node stops. */
  readonly signal: AbortSignal;
}

/** Reads the settings again and applies the log level, the tokens and the certificates, as far as `planReload` allows. */
export class Reloader {
  readonly #options: ReloaderOptions;
  #config: NodeConfig;
  #retry: NodeJS.Timeout | undefined;
  #isReloading = false;
  #isReloadRequested = false;

  constructor(options: ReloaderOptions) {
    this.#options = options;
    this.#config = options.config;
  }

  /** The last valid settings. */
  get config(): NodeConfig {
    return this.#config;
  }

  /**
   * Reloads the settings. Reloads never overlap, so older settings never replace newer ones: all calls that arrive
   * during a reload share one further reload.
   */
  async reload(daemon: Daemon): Promise<void> {
    this.#isReloadRequested = true;
    if (this.#isReloading) return;
    this.#isReloading = true;
    while (this.#isReloadRequested && !this.#options.signal.aborted) {
      this.#isReloadRequested = false;
      const plan = await this.#read();
      if (plan !== null) this.#apply(plan, daemon);
    }
    this.#isReloading = false;
  }

  async #read(): Promise<ReloadPlan | null> {
    const { args, logger, signal } = this.#options;
    try {
      return await planReload(this.#config, await readConfig(args, signal));
    } catch (error) {
      if (!signal.aborted) logger.error(`cannot reload the settings: ${reasonOf(error)}`);
      return null;
    }
  }

  #apply({ config, warnings, error, isNotYetValid }: ReloadPlan, daemon: Daemon): void {
    const { logger } = this.#options;
    const { logLevel, manageTokens, clusterTokens, neutronSecrets, tls } = config;
    this.#config = config;
    for (const warning of warnings) logger.warn(warning);
    logger.level = logLevel;
    daemon.reload({ logLevel, manageTokens, clusterTokens, neutronSecrets, tls });
    clearTimeout(this.#retry);
    if (isNotYetValid) this.#retry = setTimeout(() => void this.reload(daemon), RETRY_MS).unref();
    const report = () => logger.info({ logLevel }, 'reloaded the tokens, the certificates and the log level');
    if (error === null) void daemon.linksRenewed().then(report);
    else logger.error(`cannot reload the settings: ${error}`);
  }
}
