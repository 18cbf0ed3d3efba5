import { isAtOrBelow } from '@metad/kv-store/internal';
import { allNetworksOf, dataPathOf, mayBeEnrolledName } from '@metad/kv-store/internal/vm';
import { plural, printable } from '../../../operator-shared/src/text.ts';
import { isForbidden, matcherOf } from '../data/selection.ts';
import type { DesiredState } from '../desired-state/desired-state.ts';
import type { ManageSession } from '../framework/manage-command.ts';
import type { ActualState } from './actual-state.ts';

// Enrolled hosts come and go with their VMs, so files can't list them. `export` and `--prune` leave their data alone.

/** Returns the host whose data have this path, if its name could be that of an enrolled host. */
export function possiblyEnrolledOwner(path: string): string {
  const [, top, name = ''] = path.split('/', 3);
  return top === 'nodes' && mayBeEnrolledName(name) ? name : '';
}

/** Returns those of the hosts that are enrolled, or all if the credential can't tell. */
async function keepEnrolled(
  spared: Set<string>,
  { client, signal, warn }: ManageSession,
): Promise<Set<string>> {
  if (spared.size === 0) return spared;
  const enrolled = new Set<string>();
  try {
    for await (const host of client.hosts.list({ prefix: 'vm-', signal }))
      if (host.enrolled) enrolled.add(host.name);
    return new Set([...spared].filter((name) => enrolled.has(name)));
  } catch (error) {
    if (!isForbidden(error)) throw error;
    warn(
      `this credential is not allowed to list hosts, so --prune keeps data that may belong to enrolled (automatically registered) hosts, such as /nodes/${[...spared][0]}`,
    );
    return spared;
  }
}

/** What `--prune` would remove if no host were enrolled. */
export interface Spared {
  /** The enrolled hosts that have data within `--prune`, and that the files don't list. */
  readonly hosts: ReadonlySet<string>;
  readonly warnings: readonly string[];
  /** How many of the values differ from the files: these have data for their host, or `--prune` names that host. */
  readonly differing: number;
}

const MAX_NAMED = 3;

/** `prune` has paths and networks. */
export async function findSpared(
  desired: DesiredState,
  actual: ActualState,
  prune: readonly string[],
  session: ManageSession,
): Promise<Spared> {
  const roots = prune.filter((one) => one.startsWith('/'));
  const candidates = [...(roots.length === 0 ? [] : actual.values.keys())].filter((path) => {
    const name = desired.data.values.has(path) ? '' : possiblyEnrolledOwner(path);
    return name !== '' && !desired.hosts.has(name) && roots.some((root) => isAtOrBelow(path, root));
  });
  const hosts = await keepEnrolled(new Set(candidates.map(possiblyEnrolledOwner)), session);
  const isExcluded = matcherOf(desired.exclude);
  const paths = candidates.filter((path) => hosts.has(possiblyEnrolledOwner(path)) && !isExcluded(path));
  const differing = paths.filter((path) => {
    const branch = dataPathOf(possiblyEnrolledOwner(path));
    return desired.data.branches.has(branch) || prune.some((root) => isAtOrBelow(root, branch));
  });
  const records = [...actual.hosts.values()].filter(
    (host) =>
      host.enrolled &&
      !desired.hosts.has(host.name) &&
      allNetworksOf(host).every((one) => prune.includes(one)),
  );
  const named = (differing.length > 0 ? differing : paths).slice(0, MAX_NAMED).map(printable).join(', ');
  const warnings: string[] = [];
  if (paths.length > 0)
    warnings.push(
      `--prune keeps ${plural(paths.length, 'value')} of enrolled hosts, such as ${named}; to remove one, use metadctl delete PATH, or list its host under "hosts" in the files. Enrolled hosts are hosts that were registered automatically`,
    );
  if (records.length > 0)
    warnings.push(
      `--prune keeps ${plural(records.length, 'enrolled host')}; metadctl host prune removes enrolled (automatically registered) hosts whose VM no longer exists`,
    );
  return { hosts, warnings, differing: differing.length };
}
