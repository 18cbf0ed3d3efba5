import { redact } from '../process/redact.ts';
import type { NodeConfig } from './node-config.ts';

/** File paths are not listed, because a secret is sometimes passed where the name of its file is expected. */
const SHOWN = [
  ...['logLevel', 'start', 'mode', 'setting', 'host', 'network'],
  ...['advertiseCluster', 'advertiseManage', 'trustedProxies'],
];

/** Returns the settings of a node for a support bundle. */
export function redactedConfig(config: NodeConfig, logLevel: string): object {
  return redact({ ...config, logLevel, start: config.start.type }, { verbatim: SHOWN });
}
