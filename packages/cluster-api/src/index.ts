export { configurationPage } from './base/config/configuration-page.ts';
export type { LogLevel, NodeLimits, Start } from './base/config/node-config.ts';
export {
  type ConfigOutcome,
  createLogger,
  Daemon,
  type DaemonOptions,
  loadConfig,
  type NodeConfig,
  settingsMarkdown,
} from './deprecated.ts';
