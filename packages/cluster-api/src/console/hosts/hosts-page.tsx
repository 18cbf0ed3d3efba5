import type { Grant, ManagedHost, UnnamedClient } from '@metad/metad-api/client';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { grantOf } from '../../operator/grant.ts';
import { SearchBox } from '../parts/controls.tsx';
import { Icon } from '../parts/icon.tsx';
import { Badge, Card, PageHead, Table } from '../parts/layout.tsx';
import { Empty, Loaded } from '../parts/notice.tsx';
import { count, shortened, Text } from '../parts/text.tsx';
import { LINKS, navigate } from '../state/route.ts';
import { has } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { type Found, findHosts, PAGE_HOSTS } from './host-search.ts';

const MAX_LISTED = 3;

export function HostsPage({ query }: { readonly query: string }) {
  const { client, scopes } = useSession();
  // The cursor of each page up to the shown one.
  const [paging, setPaging] = useState({ query, cursors: [] as readonly string[] });
  const cursors = paging.query === query ? paging.cursors : [];
  const cursor = cursors.at(-1) ?? null;
  const read = useRead(
    JSON.stringify([query, cursor]),
    (options) => findHosts(client, query, { ...options, cursor }),
    { keepsLast: true },
  );
  const openFirst = async () => {
    const found = read.isOutdated
      ? await findHosts(client, query, { consistency: 'local', cursor, signal: new AbortController().signal })
      : read.value;
    const [first] = found?.hosts ?? [];
    if (first !== undefined) navigate(LINKS.host(first.name));
    else if (found?.address) navigate(LINKS.client(found.address));
  };
  const next = read.isOutdated ? null : (read.value?.cursor ?? null);
  return (
    <>
      <PageHead
        title="Hosts"
        actions={
          has(scopes, 'rules') &&
          read.value?.hasHosts !== false && (
            <a class="button primary" href={LINKS.addHost}>
              <Icon name="plus" />
              Add a host
            </a>
          )
        }
      />
      <div class="card" aria-busy={read.isOutdated}>
        <div class="toolbar">
          <SearchBox
            label="Search hosts"
            placeholder="Name, address or @network"
            value={query}
            onInput={(text) => navigate(LINKS.hosts(text), { replace: true })}
            // The list shows a failure of the same read.
            onEnter={() => void openFirst().catch(console.warn)}
          />
        </div>
        <Loaded read={read}>{(found) => <Results found={found} isSearch={query !== ''} />}</Loaded>
        {(cursors.length > 0 || read.value?.cursor) && (
          <footer class="row pages">
            <span class="muted">Page {cursors.length + 1}</span>
            <button
              type="button"
              disabled={cursors.length === 0}
              onClick={() => setPaging({ query, cursors: cursors.slice(0, -1) })}
            >
              Previous
            </button>
            <button
              type="button"
              disabled={!read.value?.cursor}
              onClick={() => next !== null && setPaging({ query, cursors: [...cursors, next] })}
            >
              Next
            </button>
          </footer>
        )}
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
  if (hosts.length > 0)
    return (
      <Table label="Hosts" heads={['Name', 'Addresses', 'Networks', 'Keys in /self', 'Rules', 'Boot files']}>
        {hosts.map((host) => (
          <HostRow key={host.name} host={host} />
        ))}
      </Table>
    );
  if (address !== null)
    return (
      <Empty icon="search" title="No host has this address">
        <p>
          A range or a mapping may still serve it:{' '}
          <a href={LINKS.client(address)}>see what {shortened(address)} sees</a>.
        </p>
        {hasHosts && !address.includes('@') && <p>If it is in another network, add @NETWORK.</p>}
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
        Type the start of a name, a whole address such as <code>10.0.0.5</code> or <code>10.0.0.5@red</code>,
        or a network such as <code>@red</code>.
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

function HostRow({ host }: { readonly host: ManagedHost }) {
  const { name, addresses, networks, files, differs } = host;
  return (
    <tr>
      <th scope="row">
        <a href={LINKS.host(name)}>
          <bdi>{shortened(name)}</bdi>
        </a>
      </th>
      <td>{addresses.length === 0 ? <span class="muted">none</span> : <Text of={some(addresses)} />}</td>
      <td>{some(networks)}</td>
      <GrantCells of={host}>
        {Object.keys(differs).length > 0 && <Badge tone="warn">addresses differ</Badge>}
      </GrantCells>
      <td>{files.join(', ') || <span class="muted">–</span>}</td>
    </tr>
  );
}

function GrantCells({ of, children }: { readonly of: Grant; readonly children?: ComponentChildren }) {
  return (
    <>
      <td>
        <bdi>{shortened(some([...grantOf(of).mapping.keys()].map((key) => key.slice(1))))}</bdi>
      </td>
      <td>
        {of.rules === null ? <span class="muted">its mapping</span> : count(of.rules.length, 'rule')}{' '}
        {children}
      </td>
    </>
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
            <GrantCells of={client} />
          </tr>
        ))}
      </Table>
      {clients.length === PAGE_HOSTS && (
        <footer class="muted">There may be more. Search for a whole address.</footer>
      )}
    </Card>
  );
}

function some(names: readonly string[]): string {
  return (
    names.slice(0, MAX_LISTED).join(', ') +
    (names.length > MAX_LISTED ? ` +${names.length - MAX_LISTED}` : '')
  );
}
