import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { MetadDependencies } from '@metad/metad-api';
import { SERVE_STALE_FILE } from '../../config/node-config.ts';
import { LogLimit } from '../../process/log-limit.ts';
import type { Logger } from '../../process/logger.ts';

/**
 * The switch with which a stale node serves all guests: the file `serve-stale` in its data directory. It is a file,
 * because an operator must be able to set it in an outage, without a quorum, a token or a restart.
 */
export function serveStaleSwitch(
  dataDir: string,
  logger: Logger,
): Pick<MetadDependencies, 'servesStale' | 'onStaleRefusal'> {
  const file = resolve(dataDir, SERVE_STALE_FILE);
  const limit = new LogLimit(logger);
  if (existsSync(file)) logger.info(`${file} exists, so this node serves all guests even while it is stale`);
  return {
    servesStale: () => existsSync(file),
    onStaleRefusal(address) {
      if (!limit.allows('refused by a stale node')) return;
      logger.warn(
        { address },
        `refused a request from ${address}, because this node is stale and the address may have a new owner; if your site never reuses addresses, create the file ${file} to serve all guests from stale data`,
      );
    },
  };
}
