import type { Logger } from 'pino';
import type { ConfigOutcome } from '../../config/load-config.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { planReload, type ReloadPlan } from '../../config/reload-plan.ts';
import { verifyStart } from '../../config/verify-start.ts';
import { reasonOf } from '../../process/reason.ts';
import { configOnDisk } from '../../process/vitals.ts';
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
  #recheck: NodeJS.Timeout | undefined;
  #isReading = false;
  #isReadRequested = false;
  /** The node to which the next read is applied. Null: that read is only a check. */
  #target: Daemon | null = null;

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
  reload(daemon: Daemon): Promise<void> {
    this.#target = daemon;
    return this.check();
  }

  /** Reads the settings, and records whether they are valid for the next start. */
  async check(): Promise<void> {
    this.#isReadRequested = true;
    if (this.#isReading) return;
    this.#isReading = true;
    while (this.#isReadRequested && !this.#options.signal.aborted) {
      const daemon = this.#target;
      this.#target = null;
      this.#isReadRequested = false;
      const plan = await this.#read();
      if (plan !== null && daemon !== null) this.#apply(plan, daemon);
    }
    this.#isReading = false;
  }

  async #read(): Promise<ReloadPlan | null> {
    const { args, logger, signal } = this.#options;
    try {
      const outcome = await readConfig(args, signal);
      await this.#noteValidity(outcome);
      return await planReload(this.#config, outcome);
    } catch (error) {
      if (!signal.aborted) logger.error(`cannot reload the settings: ${reasonOf(error)}`);
      return null;
    }
  }

  async #noteValidity(outcome: ConfigOutcome): Promise<void> {
    const checked = outcome.type === 'exit' ? outcome : await verifyStart({ ...outcome, isCheck: true });
    configOnDisk.isInvalid = checked.type === 'exit';
    clearTimeout(this.#recheck);
    if (checked.type !== 'exit') return;
    this.#options.logger.warn(`the next start may fail: ${checked.output.trim()}`);
    // Check again later, because the fix may be in a file that only the new settings refer to, and such files are not
    // watched.
    this.#recheck = setTimeout(() => void this.check(), RETRY_MS).unref();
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
