import { networkNameOf } from '@metad/kv-store/internal/portable';
import { allAddressesOf } from '@metad/kv-store/internal/vm/host-model';
import type { HistoryEntry, ManagedNetwork, RefusalCause, RosterHost } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { Entry } from '../history/history-list.tsx';
import { readHistory } from '../history/read-history.ts';
import { UndoDialog } from '../history/undo-dialog.tsx';
import { Card } from '../parts/layout.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/** The node searches the history for each suspect. A few are enough, because one change usually explains many hosts. */
const MAX_SUSPECTS = 3;
const SEARCHED_VERSIONS = 20;

/** A part of a host, a profile or a network that can make a node refuse a guest. */
interface Suspect {
  readonly kind: 'host' | 'profile' | 'network';
  readonly name: string;
  /** What to look for in the history: kinds of change, such as `mapping`, or fields of records, such as `proxies`. */
  readonly parts: readonly string[];
}

const NETWORK_SETTINGS: Partial<Record<RefusalCause, keyof ManagedNetwork>> = {
  tokenMissing: 'session',
  proxy: 'proxies',
  neutron: 'neutron',
  unavailable: 'maxLag',
};
const HOST_CHANGES: Partial<Record<RefusalCause, readonly string[]>> = {
  tokenMissing: ['session'],
  noAccess: ['mapping', 'rule'],
  noBootFiles: ['file', 'profiles'],
};

/**
 * Shows the last changes of the settings that refuse these hosts, each with its Undo button. It shows nothing if the
 * history has no such change. `network` limits it to one network; it is empty for all.
 */
export function LikelyCauses({
  hosts,
  network,
}: {
  readonly hosts: readonly RosterHost[];
  readonly network: string;
}) {
  const signedIn = useSession();
  const [undoing, setUndoing] = useState<HistoryEntry | null>(null);
  const all = hosts.flatMap((host) => suspectsOf(host, network));
  const suspects = [...new Map(all.map((one) => [JSON.stringify(one), one])).values()]
    .sort((a, b) => Number(b.kind === 'network') - Number(a.kind === 'network'))
    .slice(0, MAX_SUSPECTS);
  const { value: causes = [] } = useRead(
    JSON.stringify(suspects),
    async (options) => {
      const found = new Map<number, HistoryEntry>();
      for (const suspect of suspects) {
        const { changes } = await readHistory(
          signedIn,
          { kind: suspect.kind, name: suspect.name, author: '' },
          { ...options, before: undefined, limit: SEARCHED_VERSIONS },
        );
        const cause = changes.find((entry) => changesSuspect(entry, suspect));
        if (cause !== undefined && !addsHost(cause)) found.set(cause.version, cause);
      }
      return [...found.values()].sort((a, b) => b.version - a.version);
    },
    { isCostly: true, keepsLast: true },
  );
  return (
    <>
      {causes.length > 0 && (
        <Card title="Changes that may have caused these refusals">
          <ol class="history">
            {causes.map((entry) => (
              <Entry key={entry.version} entry={entry} isBrief onUndo={() => setUndoing(entry)} />
            ))}
          </ol>
        </Card>
      )}
      {undoing && <UndoDialog entry={undoing} onClose={() => setUndoing(null)} />}
    </>
  );
}

function suspectsOf(host: RosterHost, network: string): Suspect[] {
  const { name, session, standing, profiles = [] } = host;
  const cause = standing?.cause;
  if (!cause) return [];
  // The session mode of a host overrides that of its network.
  const setting = cause === 'tokenMissing' && session ? undefined : NETWORK_SETTINGS[cause];
  const parts = HOST_CHANGES[cause];
  if (cause === 'noBootFiles' && parts)
    return [
      { kind: 'host', name, parts },
      ...profiles.map((one) => ({ kind: 'profile' as const, name: one, parts })),
    ];
  if (setting === undefined) return parts === undefined ? [] : [{ kind: 'host', name, parts }];
  const networks = network === '' ? allAddressesOf(host).map(networkNameOf) : [network];
  return networks.map((one) => ({ kind: 'network', name: one, parts: [setting] }));
}

function changesSuspect({ changed, records = [] }: HistoryEntry, { kind, parts }: Suspect): boolean {
  if (kind !== 'network' && [...(changed ?? []), ...records].some((one) => parts.includes(one.kind)))
    return true;
  return records.some(({ before, after }) =>
    parts.some((setting) => String(Object(before)[setting] ?? '') !== String(Object(after)[setting] ?? '')),
  );
}

/** A version that added a host is not shown as a cause: its undo would remove the host, and not help its guest. */
function addsHost({ records = [] }: HistoryEntry): boolean {
  return records.some(({ kind, before }) => kind === 'host' && before === null);
}
