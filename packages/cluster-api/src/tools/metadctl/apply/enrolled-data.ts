import { isAtOrBelow } from '@metad/kv-store';
import { mayBeEnrolledName } from '@metad/kv-store/internal';
import { isForbidden } from '../data/selection.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import { nullIfUnsupported } from '../framework/feature-level.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ActualState } from './actual-state.ts';

// Enrolled hosts come and go with their VMs, so files can't list them. `export` and `--prune` leave their data alone.

/** Returns the host whose data have this path, if its name could be that of an enrolled host. */
export function possiblyEnrolledOwner(path: string): string {
  const [, top, name = ''] = path.split('/', 3);
  return top === 'nodes' && mayBeEnrolledName(name) ? name : '';
}

/** Returns the enrolled hosts that have data within `prune`, and that the files don't list. */
export async function findSparedHosts(
  desired: DesiredState,
  actual: ActualState,
  prune: readonly string[],
  { client, signal, warn }: ManageSession,
): Promise<ReadonlySet<string>> {
  const spared = new Set<string>();
  for (const path of prune.length === 0 ? [] : actual.values.keys()) {
    const name = desired.data.values.has(path) ? '' : possiblyEnrolledOwner(path);
    if (name !== '' && !desired.hosts.has(name) && prune.some((root) => isAtOrBelow(path, root)))
      spared.add(name);
  }
  if (spared.size === 0) return spared;
  const enrolled = new Set<string>();
  const read = async () => {
    for await (const host of client.hosts.list({ prefix: 'vm-', signal }))
      if (host.enrolled) enrolled.add(host.name);
  };
  try {
    await nullIfUnsupported(read());
    return new Set([...spared].filter((name) => enrolled.has(name)));
  } catch (error) {
    if (!isForbidden(error)) throw error;
    warn(
      `this credential can't tell which hosts are enrolled, so --prune spares data such as /nodes/${[...spared][0]}`,
    );
    return spared;
  }
}
