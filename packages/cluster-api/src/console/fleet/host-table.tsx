import type { FleetActivity, Grant, HostActivity, ManagedHost } from '@metad/metad-api/client';
import { grantOf } from '../../operator/grant.ts';
import { REQUESTS_REFRESH_MS } from '../hosts/requests.tsx';
import { Badge, Table } from '../parts/layout.tsx';
import { Silence } from '../parts/notice.tsx';
import { Ago, shortened, Text } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

const MAX_LISTED = 3;
const HEADS = ['Name', 'Addresses', 'Networks', 'Keys in /self', 'Boot files', 'Last asked', 'Reported'];

/** The rows don't wait for their last two cells, which a silent member can delay. */
export function HostTable({ hosts }: { readonly hosts: readonly ManagedHost[] }) {
  const { client } = useSession();
  const ids = hosts.map(({ id }) => id);
  const read = useRead(ids.join(), (options) => client.fleet.activity(ids, options), {
    everyMs: REQUESTS_REFRESH_MS,
    keepsLast: true,
  });
  const activity = read.error === undefined ? read.value : undefined;
  return (
    <>
      <Silence of={activity?.silent ?? []} />
      <Table label="Hosts" heads={HEADS}>
        {hosts.map((host) => (
          <HostRow key={host.name} host={host} activity={activity} />
        ))}
      </Table>
    </>
  );
}

function HostRow({
  host,
  activity,
}: {
  readonly host: ManagedHost;
  readonly activity: FleetActivity | undefined;
}) {
  const { id, name, addresses, networks, files, differs } = host;
  const own = activity?.hosts.find((one) => one.id === id);
  return (
    <tr>
      <th scope="row">
        <a href={LINKS.host(name)}>
          <bdi>{shortened(name)}</bdi>
        </a>
      </th>
      <td>{addresses.length === 0 ? <span class="muted">none</span> : <Text of={some(addresses)} />}</td>
      <td>{some(networks)}</td>
      <td>
        <Keys of={host} /> {Object.keys(differs).length > 0 && <Badge tone="warn">addresses differ</Badge>}
      </td>
      <td>{files.join(', ') || <span class="muted">–</span>}</td>
      <td class="when asked">{own && <Asked of={own} isComplete={activity?.complete ?? false} />}</td>
      <td class="when">{own && <Reported of={own} />}</td>
    </tr>
  );
}

function Asked({
  of: { asked, status, waiting },
  isComplete,
}: {
  readonly of: HostActivity;
  readonly isComplete: boolean;
}) {
  if (waiting) return <Badge tone="good">waits now</Badge>;
  if (asked === null)
    return isComplete ? (
      <span class="muted">never</span>
    ) : (
      <span class="muted" title="A node is silent, or has lost requests">
        unknown
      </span>
    );
  return (
    <>
      <Ago iso={asked} /> {status !== null && status >= 400 && <Badge tone="warn">{status}</Badge>}
    </>
  );
}

function Reported({ of: { reported, mayReport } }: { readonly of: HostActivity }) {
  if (reported !== null) return <Ago iso={reported} />;
  return <span class="muted">{mayReport ? 'not yet' : 'reports are off'}</span>;
}

export function Keys({ of }: { readonly of: Grant }) {
  return <bdi>{shortened(some([...grantOf(of).mapping.keys()].map((key) => key.slice(1))))}</bdi>;
}

function some(names: readonly string[]): string {
  return (
    names.slice(0, MAX_LISTED).join(', ') +
    (names.length > MAX_LISTED ? ` +${names.length - MAX_LISTED}` : '')
  );
}
