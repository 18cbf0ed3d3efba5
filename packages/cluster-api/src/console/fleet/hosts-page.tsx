import type { UnnamedClient } from '@metad/metad-api/client';
import { Pages, SearchBox } from '../parts/controls.tsx';
import { Icon } from '../parts/icon.tsx';
import { Card, PageHead, Table } from '../parts/layout.tsx';
import { findExcess } from '../parts/limits.ts';
import { Empty, Loaded, Notice } from '../parts/notice.tsx';
import { count, shortened, Text } from '../parts/text.tsx';
import { LINKS, navigate } from '../state/route.ts';
import { has } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { type Found, findHosts, PAGE_HOSTS } from './host-search.ts';
import { HostTable, Keys } from './host-table.tsx';
import { NetworkCounts, Strangers } from './overview.tsx';

/** The node's limit. */
const MAX_QUERY_CHARACTERS = 1024;

/** `cursors` has the cursor of each page after the first. They are in the link, so that Back returns to the same page. */
export function HostsPage({
  query,
  cursors,
}: {
  readonly query: string;
  readonly cursors: readonly string[];
}) {
  const { client, scopes } = useSession();
  const { value: counts } = useRead('counts', (options) => client.fleet.counts(options));
  const excess = findExcess(query, MAX_QUERY_CHARACTERS);
  const cursor = cursors.at(-1) ?? null;
  const read = useRead(
    JSON.stringify([query, cursor]),
    (options) => findHosts(client, query, { ...options, cursor }),
    { keepsLast: true, isCostly: query !== '' },
  );
  const openFirst = async () => {
    const found = read.isOutdated
      ? await findHosts(client, query, { consistency: 'local', cursor, signal: new AbortController().signal })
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
          has(scopes, 'rules') &&
          read.value?.hasHosts !== false && (
            <a class="button primary" href={LINKS.addHost()}>
              <Icon name="plus" />
              Add a host
            </a>
          )
        }
      />
      {counts !== undefined && counts.hosts > 0 && <NetworkCounts counts={counts} query={query} />}
      <Strangers />
      <div class="card" aria-busy={read.isOutdated}>
        <div class="toolbar">
          <SearchBox
            label="Search hosts"
            placeholder="Any part of a name or an address, or @network"
            value={query}
            onInput={(text) => navigate(LINKS.hosts(text), { replace: true })}
            // The list shows a failure of the same read.
            onEnter={() => void openFirst().catch(console.warn)}
          />
        </div>
        {excess === null ? (
          <Loaded read={read}>{(found) => <Results found={found} isSearch={query !== ''} />}</Loaded>
        ) : (
          <Notice tone="bad" title={excess} />
        )}
        <Pages
          cursors={cursors}
          next={read.value?.cursor ?? null}
          onChange={(next) => read.isOutdated || navigate(LINKS.hosts(query, next))}
        />
      </div>
      <Clients clients={read.value?.clients ?? []} />
    </>
  );
}

function Results({
  found: { hosts, address, hasHosts },
  isSearch,
}: {
  readonly found: Found;
  readonly isSearch: boolean;
}) {
  const explain = address !== null && <a href={LINKS.client(address)}>see what {shortened(address)} sees</a>;
  if (hosts.length > 0)
    return (
      <>
        {explain && <p class="padded">These hosts have longer addresses. You can also {explain}.</p>}
        <HostTable hosts={hosts} />
      </>
    );
  if (address !== null)
    return (
      <Empty icon="search" title="No host has this address">
        <p>A range or a mapping may still serve it: {explain}.</p>
      </Empty>
    );
  if (!hasHosts)
    return (
      <Empty icon="hosts" title="Hosts need feature level 3">
        <p>Upgrade all nodes. Until then, type a whole address to see what its mapping and rules give it.</p>
      </Empty>
    );
  return isSearch ? (
    <Empty icon="search" title="No host matches">
      <p>
        Type any part of a name or an address. To search one network, add its whole name: <code>web@red</code>
        .
      </p>
    </Empty>
  ) : (
    <Empty icon="hosts" title="There are no hosts yet">
      <p>
        A host is a machine with its addresses. Add one with a token that has the scope rules, here or with{' '}
        <code>metadctl host add</code>.
      </p>
    </Empty>
  );
}

/** A cluster that was upgraded from release 0.2.0 has only these. */
function Clients({ clients }: { readonly clients: readonly UnnamedClient[] }) {
  if (clients.length === 0) return null;
  return (
    <Card title="Addresses without a host">
      <Table label="Addresses" heads={['Address', 'Keys in /self', 'Rules']}>
        {clients.map((client) => (
          <tr key={client.address}>
            <th scope="row">
              <a href={LINKS.client(client.address)}>
                <Text of={client.address} />
              </a>
            </th>
            <td>
              <Keys of={client} />
            </td>
            <td>
              {client.rules === null ? (
                <span class="muted">its mapping</span>
              ) : (
                count(client.rules.length, 'rule')
              )}
            </td>
          </tr>
        ))}
      </Table>
      {clients.length === PAGE_HOSTS && (
        <footer class="muted">There may be more. Search for a whole address.</footer>
      )}
    </Card>
  );
}
