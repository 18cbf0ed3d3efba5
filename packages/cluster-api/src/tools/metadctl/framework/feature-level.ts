import { isMacClient, MACS_LEVEL } from '@metad/kv-store/internal';
import { CommandError, EXIT, statusOf } from './command-error.ts';
import type { ManageSession } from './manage-command.ts';

// The feature level says which commands all members of the cluster understand. Hosts, ranges and networks need level 3.
// During a rolling upgrade from release 0.2.0, the cluster is still below that level. These functions detect that, so
// that a command can fall back or say what to do.

/**
 * Awaits a list of records, such as hosts or profiles. Returns null if the cluster's feature level is too low for them
 * (409), or if the node's release has no such list (404).
 */
export async function nullIfUnsupported<T>(listing: Promise<T>): Promise<T | null> {
  try {
    return await listing;
  } catch (error) {
    if (statusOf(error) === 409 || statusOf(error) === 404) return null;
    throw error;
  }
}

export function needsUpgrade(feature: string, level = 3): CommandError {
  return new CommandError(
    `${feature} needs feature level ${level}; upgrade all nodes, and check the level with metadctl status`,
    EXIT.failed,
  );
}

/** Throws a CommandError if the cluster's level is too low for a feature. Without a status, the write decides. */
export async function expectFeatures(
  needs: readonly { readonly feature: string; readonly level: number }[],
  { client, signal }: Pick<ManageSession, 'client' | 'signal'>,
): Promise<void> {
  const status = needs.length === 0 ? null : await nullIfUnsupported(client.cluster.status({ signal }));
  const unmet = status && needs.find(({ level }) => status.feature_level < level);
  if (unmet) throw needsUpgrade(unmet.feature, unmet.level);
}

/** Throws a CommandError below feature level 3. */
export async function expectLevel(feature: string, { client, signal }: ManageSession): Promise<void> {
  if ((await nullIfUnsupported(client.networks.page({ pageSize: 1, signal }))) === null)
    throw needsUpgrade(feature);
}

/**
 * Awaits a request about `address`. A node up to release 0.5.0 refuses a MAC address as invalid (400), which becomes
 * the advice to upgrade. So the request must be valid in every other respect. A newer node reports the required feature
 * level itself.
 */
export async function unlessMacsAreUnknown<T>(address: string, asking: Promise<T>): Promise<T> {
  try {
    return await asking;
  } catch (error) {
    if (isMacClient(address) && statusOf(error) === 400) throw needsUpgrade('a MAC address', MACS_LEVEL);
    throw error;
  }
}
