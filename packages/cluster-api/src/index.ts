export { configurationPage } from './base/config/configuration-page.ts';
export { type ConfigOutcome, loadConfig } from './base/config/load-config.ts';
export type { LogLevel, NodeConfig, NodeLimits, Start } from './base/config/node-config.ts';
export { createLogger } from './base/process/logger.ts';
export { Daemon, type DaemonOptions } from './daemon/daemon.ts';
export { settingsMarkdown } from './deprecated.ts';
