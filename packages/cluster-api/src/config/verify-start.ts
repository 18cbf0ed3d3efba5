import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { NOT_YET_VALID } from '../certificates/refusal-causes.ts';
import { type ConfigOutcome, refusal } from './load-config.ts';
import type { NodeConfig } from './node-config.ts';
import { describeFaults, findTlsFaults, type TlsFault } from './tls-faults.ts';

/**
 * Adds the faults of the certificates to the outcome of `loadConfig`. `--check` fails for each fault that breaks links.
 * A real start fails only if the node would be useless: a node that has data, or needs no peers, can serve until the
 * files are corrected.
 */
export async function verifyStart(outcome: ConfigOutcome): Promise<ConfigOutcome> {
  if (outcome.type === 'exit') return outcome;
  const { config, isCheck } = outcome;
  const isError = ({ brokenLinks, kind }: TlsFault): boolean =>
    isCheck ? brokenLinks !== 'none' : brokenLinks === 'all' && kind !== NOT_YET_VALID && isNewMember(config);
  const faults = await findTlsFaults(config.tls);
  const errors = describeFaults(faults.filter(isError));
  const warnings = [...outcome.warnings, ...describeFaults(faults).filter((text) => !errors.includes(text))];
  return errors.length > 0 ? refusal(errors, warnings) : { ...outcome, warnings };
}

/** Whether the node has no data yet, and needs links with other nodes to get any. */
function isNewMember({ start, dataDir }: NodeConfig): boolean {
  const hasPeers = start.type === 'initialCluster' ? start.members.size > 1 : start.type !== 'single';
  return hasPeers && !existsSync(join(dataDir, 'log.db'));
}
