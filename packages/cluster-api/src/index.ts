export { type ConfigOutcome, loadConfig } from './config/load-config.ts';
export type { LogLevel, NodeConfig, NodeLimits, Start } from './config/node-config.ts';
export { Daemon, type DaemonOptions } from './daemon/daemon.ts';
export { createLogger } from './process/logger.ts';
