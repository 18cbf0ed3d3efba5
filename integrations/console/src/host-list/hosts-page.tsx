import { plural } from '../../../operator-shared/src/text.ts';
import { REQUESTS_REFRESH_MS } from '../delivery/requests.tsx';
import { Pages } from '../parts/controls.tsx';
import { Icon } from '../parts/icon.tsx';
import { Card, PageHead, Table } from '../parts/layout.tsx';
import { findLengthError } from '../parts/limits.ts';
import { NoHosts } from '../parts/no-hosts.tsx';
import { Empty, Failure, Loaded, Notice, UnreachableNodes } from '../parts/notice.tsx';
import { Ago, shortened, Text } from '../parts/text.tsx';
import { type HostFilter, LINKS, navigate } from '../state/route.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { HostFilters } from './host-filters.tsx';
import { findHosts, type HostSearchResult, PAGE_HOSTS } from './host-search.ts';
import { HostTable, Keys } from './host-table.tsx';
import { LikelyCauses } from './likely-causes.tsx';

/** The longest search text that a node accepts. */
const MAX_QUERY_CHARACTERS = 1024;

/** The page Hosts. `cursors` are in the link, so that Back returns to the same page. */
export function HostsPage({
  filter,
  cursors,
}: {
  readonly filter: HostFilter;
  readonly cursors: readonly string[];
}) {
  const { client, scopes } = useSession();
  const lengthError = findLengthError(filter.query, MAX_QUERY_CHARACTERS);
  const cursor = cursors.at(-1) ?? null;
  const read = useRead(
    JSON.stringify([filter, cursor]),
    (options) => findHosts(client, filter, { ...options, cursor }),
    { keepsLast: true, isCostly: true, everyMs: REQUESTS_REFRESH_MS },
  );
  const isFiltered = [filter.query, filter.network, filter.tenant, filter.profile, filter.state].some(
    Boolean,
  );
  const openFirst = async () => {
    const found = read.isOutdated
      ? await findHosts(client, filter, {
          consistency: 'local',
          cursor,
          signal: new AbortController().signal,
        })
      : read.value;
    const [first] = found?.hosts ?? [];
    if (found?.address) navigate(LINKS.client(found.address));
    else if (first !== undefined) navigate(LINKS.host(first.name));
  };
  return (
    <>
      <PageHead
        title="Hosts"
        actions={
          hasScope(scopes, 'rules') && (
            <a class="button primary" href={LINKS.addHostIn(filter.network)}>
              <Icon name="plus" />
              Add a host
            </a>
          )
        }
      >
        <span class="muted">
          {read.value?.total !== undefined && plural(read.value.total, isFiltered ? 'matching host' : 'host')}
          {read.value?.surveyed && (
            <>
              , with their states as of <Ago iso={read.value.surveyed} />
            </>
          )}
        </span>
      </PageHead>
      <p class="muted">
        A host is metad's record of one VM, not a hypervisor. The Guests page summarizes whether these same
        VMs get their metadata.
      </p>
      {filter.state === 'refused' && (
        <LikelyCauses hosts={read.value?.hosts ?? []} network={filter.network} />
      )}
      <div class="card" aria-busy={read.isOutdated}>
        {/* A failure of `openFirst` is only logged: the list makes the same read, and shows its error. */}
        <HostFilters filter={filter} onEnter={() => void openFirst().catch(console.warn)} />
        {read.value && <Failure error={read.error} />}
        <UnreachableNodes of={read.value?.silent ?? []} />
        {lengthError === null ? (
          <Loaded read={read}>
            {(found) => <Results found={found} filter={filter} isFiltered={isFiltered} />}
          </Loaded>
        ) : (
          <Notice tone="bad" title={lengthError} />
        )}
        <Pages
          cursors={cursors}
          next={read.value?.cursor ?? null}
          onChange={(next) => read.isOutdated || navigate(LINKS.hosts(filter, next))}
        />
      </div>
      {!isFiltered && cursor === null && <Clients />}
    </>
  );
}

function Results({
  found: { hosts, address },
  filter,
  isFiltered,
}: {
  readonly found: HostSearchResult;
  readonly filter: HostFilter;
  readonly isFiltered: boolean;
}) {
  const explain = address !== null && <a href={LINKS.client(address)}>see what {shortened(address)} sees</a>;
  if (hosts.length > 0)
    return (
      <>
        {explain && (
          <p class="padded">
            No host has exactly this address, so these are partial matches. You can also {explain}.
          </p>
        )}
        <HostTable hosts={hosts} filter={filter} />
      </>
    );
  if (address !== null)
    return (
      <Empty icon="search" title="No host has this address">
        <p>A range or a mapping may still serve it: {explain}.</p>
      </Empty>
    );
  if (!isFiltered) return <NoHosts />;
  return (
    <Empty icon="search" title="No host matches">
      <p>Type any part of a name, an address or an instance id, or clear a filter.</p>
    </Empty>
  );
}

/** Lists the first addresses that have a mapping or rules, but no host. */
function Clients() {
  const { client } = useSession();
  const read = useRead('clients', (options) => client.clients.page({ ...options, pageSize: PAGE_HOSTS }));
  const clients = read.value?.items ?? [];
  if (clients.length === 0) return null;
  return (
    <Card title="Addresses without a host">
      <Table label="Addresses" heads={['Address', 'Keys in /self', 'Rules']}>
        {clients.map((client) => (
          <tr key={client.address}>
            <th scope="row">
              <Text of={client.address} link={LINKS.client(client.address)} />
            </th>
            <td>
              <Keys of={client} />
            </td>
            <td>
              {client.rules === null ? (
                <span class="muted">its mapping</span>
              ) : (
                plural(client.rules.length, 'rule')
              )}
            </td>
          </tr>
        ))}
      </Table>
      {clients.length === PAGE_HOSTS && (
        <footer class="muted">
          There may be more. Search for a full address to find one that is not listed.
        </footer>
      )}
    </Card>
  );
}
