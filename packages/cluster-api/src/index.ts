export { type ConfigOutcome, loadConfig } from './server/config/load-config.ts';
export type { LogLevel, NodeConfig, NodeLimits, Start } from './server/config/node-config.ts';
export { Daemon, type DaemonOptions } from './server/daemon/daemon.ts';
export { createLogger } from './server/process/logger.ts';
