export { configurationPage } from './config/configuration-page.ts';
export type { LogLevel, NodeLimits, Start } from './config/node-config.ts';
export {
  type ConfigOutcome,
  createLogger,
  Daemon,
  type DaemonOptions,
  loadConfig,
  type NodeConfig,
  settingsMarkdown,
} from './deprecated.ts';
