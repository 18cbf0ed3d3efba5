import { STATE_FILTERS } from '@metad/metad-api/internal/vm/host-order';
import { useEffect, useRef, useState } from 'preact/hooks';
import { plural } from '../../../operator-shared/src/text.ts';
import { SearchBox, Select } from '../parts/controls.tsx';
import { Failure } from '../parts/notice.tsx';
import { shortened } from '../parts/text.tsx';
import { type HostFilter, LINKS, navigate } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { download, exportHosts } from './host-export.ts';

/** How often the networks and tenants in the drop-down lists are read. They rarely change. */
const CHOICES = { everyMs: 30_000 };
const MAX_PROFILES = 1000;
const MAX_CHOICE_CHARACTERS = 60;

/** The toolbar of the host list: search, filters and export. Each change of a filter navigates to a new link. */
export function HostFilters({
  filter,
  onEnter,
}: {
  readonly filter: HostFilter;
  readonly onEnter: () => void;
}) {
  const { client } = useSession();
  const { value: states } = useRead('choices', (options) => client.fleet.states(options), CHOICES);
  const { value: profiles } = useRead(
    'profiles',
    (options) => client.profiles.page({ ...options, pageSize: MAX_PROFILES }),
    CHOICES,
  );
  const choice = (
    part: 'network' | 'profile' | 'tenant' | 'state',
    label: string,
    names: readonly string[] = [],
  ) => (
    <Select
      label={label}
      options={[...new Set(['', ...names, filter[part]])]}
      value={filter[part]}
      textOf={(name) => (name === '' ? `All ${part}s` : shortened(name, MAX_CHOICE_CHARACTERS))}
      onChange={(name) => navigate(LINKS.hosts({ ...filter, [part]: name }))}
    />
  );
  return (
    <div class="toolbar filters">
      <SearchBox
        label="Search hosts"
        placeholder="Name, VM, address or instance id"
        value={filter.query}
        onInput={(query) => navigate(LINKS.hosts({ ...filter, query }), { replace: true })}
        onEnter={onEnter}
      />
      {choice(
        'network',
        'Network',
        states?.networks.map(({ name }) => name),
      )}
      {choice('tenant', 'Tenant', states?.tenants)}
      {Boolean(profiles?.items.length || filter.profile) &&
        choice(
          'profile',
          'Profile',
          profiles?.items.map(({ name }) => name),
        )}
      {choice('state', 'State', STATE_FILTERS)}
      {LINKS.hosts(filter) !== LINKS.hosts() && (
        <a class="button" href={LINKS.hosts()}>
          Clear
        </a>
      )}
      <Export filter={filter} />
    </div>
  );
}

/** The button that downloads the filtered list as CSV. While the export runs, it shows the progress and cancels. */
function Export({ filter }: { readonly filter: HostFilter }) {
  const { client } = useSession();
  // Null while no export runs.
  const [exportedHosts, setExportedHosts] = useState<number | null>(null);
  const [error, setError] = useState<unknown>(null);
  const running = useRef<AbortController | null>(null);
  useEffect(() => () => running.current?.abort(), []);
  const start = async () => {
    running.current = new AbortController();
    const { signal } = running.current;
    setError(null);
    setExportedHosts(0);
    try {
      download('hosts.csv', await exportHosts(client, filter, { signal, onProgress: setExportedHosts }));
    } catch (failure) {
      if (!signal.aborted) setError(failure);
    }
    setExportedHosts(null);
  };
  return (
    <>
      <button
        type="button"
        class="export"
        onClick={() => (exportedHosts === null ? void start() : running.current?.abort())}
      >
        {exportedHosts === null ? 'Export CSV' : `Cancel the export (${plural(exportedHosts, 'host')})`}
      </button>
      <Failure error={error} />
    </>
  );
}
