import { allAddressesOf } from '@metad/kv-store/internal/vm/host-model';
import type {
  FleetActivity,
  Grant,
  HostActivity,
  HostStanding,
  RosterHost,
  RosterSort,
} from '@metad/metad-api/client';
import { grantOf } from '../../../operator-shared/src/grant.ts';
import { withProfileKey } from '../../../operator-shared/src/hosts/profile-changes.ts';
import { StateBadges } from '../delivery/host-status.tsx';
import { REQUESTS_REFRESH_MS } from '../delivery/requests.tsx';
import { explainGuestStatus } from '../delivery/states.ts';
import { hasDifferingAddresses } from '../hosts/addresses.ts';
import { Badge, type SortingHead, Table } from '../parts/layout.tsx';
import { Ago, EnrolledLabel, ProfileLinks, shortened, Text } from '../parts/text.tsx';
import { type HostFilter, LINKS } from '../state/route.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

const MAX_LISTED = 3;

/**
 * The sortable table of hosts. Their last requests and boot reports are a separate read. The rows don't wait for it,
 * because an unreachable member of the cluster can delay it.
 */
export function HostTable({
  hosts,
  filter,
}: {
  readonly hosts: readonly RosterHost[];
  readonly filter: HostFilter;
}) {
  const { client } = useSession();
  const ids = hosts.map(({ id }) => id);
  const read = useRead(ids.join(), (options) => client.fleet.activity(ids, options), {
    everyMs: REQUESTS_REFRESH_MS,
    keepsLast: true,
  });
  const activity = read.error === undefined ? read.value : undefined;
  const headOf = (sort: RosterSort, text: string): SortingHead => {
    const isChosen = filter.sort === sort;
    const link = LINKS.hosts({ ...filter, sort, descending: isChosen && !filter.descending });
    return { text, link, order: isChosen ? (filter.descending ? 'descending' : 'ascending') : undefined };
  };
  const heads = [
    headOf('name', 'Name'),
    headOf('state', 'State'),
    headOf('asked', 'Last request'),
    headOf('address', 'Addresses'),
    headOf('tenant', 'Tenant'),
    'Keys in /self',
    'Boot files',
    'Reported',
  ];
  return (
    <div class="host-list">
      <Table label="Hosts" heads={heads}>
        {hosts.map((host) => (
          <HostRow key={host.name} host={host} activity={activity} filter={filter} />
        ))}
      </Table>
    </div>
  );
}

function HostRow({
  host,
  activity,
  filter,
}: {
  readonly host: RosterHost;
  readonly activity: FleetActivity | undefined;
  readonly filter: HostFilter;
}) {
  const { id, name, tenant, instanceId, files, profiles, standing: guestStatus } = host;
  const addresses = allAddressesOf(host);
  const hostActivity = activity?.hosts.find((one) => one.id === id);
  const text = filter.query.trim().toLowerCase();
  const isFoundById =
    text !== '' && !name.toLowerCase().includes(text) && instanceId.toLowerCase().includes(text);
  return (
    <tr>
      <th scope="row">
        <a href={LINKS.host(name)}>
          <bdi>{shortened(name)}</bdi>
        </a>
        <EnrolledLabel of={host} />
      </th>
      <td class="state">{guestStatus ? <State of={guestStatus} /> : <span class="muted">–</span>}</td>
      <td class="when asked">
        {hostActivity && <Asked of={hostActivity} isComplete={activity?.complete ?? false} />}
      </td>
      <td>
        {addresses.length === 0 ? <span class="muted">none</span> : <Text of={listFirst(addresses)} />}
        {isFoundById && (
          <div class="muted">
            <Text of={instanceId} />
          </div>
        )}
      </td>
      <td>{tenant !== undefined && <Text of={tenant} link={LINKS.hosts({ ...filter, tenant })} />}</td>
      <td>
        <Keys of={host} /> {hasDifferingAddresses(host) && <Badge tone="warn">addresses differ</Badge>}
      </td>
      <td>
        {files.join(', ') || (!profiles && <span class="muted">–</span>)}
        {profiles && (
          <div class="muted">
            from <ProfileLinks of={profiles} />
          </div>
        )}
      </td>
      <td class="when reported">{hostActivity && <Reported of={hostActivity} />}</td>
    </tr>
  );
}

function State({ of }: { readonly of: HostStanding }) {
  const reason = explainGuestStatus(of);
  return (
    <>
      <StateBadges of={of} />
      {reason !== '' && (
        <small>
          <bdi>{shortened(reason)}</bdi>
        </small>
      )}
    </>
  );
}

/**
 * The time of a host's last request. `isComplete` says that no request can be missing, so that a host without a request
 * has never sent a request. `waiting`: it has an open long poll or stream.
 */
function Asked({
  of: { asked, status, waiting },
  isComplete,
}: {
  readonly of: HostActivity;
  readonly isComplete: boolean;
}) {
  if (waiting) return <Badge tone="good">watching</Badge>;
  if (asked === null)
    return isComplete ? (
      <span class="muted">never</span>
    ) : (
      <span class="muted" title="A node does not respond, or its request log is incomplete">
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

export function Keys({ of }: { readonly of: Grant & Pick<RosterHost, 'profiles'> }) {
  const { mapping } = withProfileKey(grantOf(of), of.profiles);
  return <bdi>{shortened(listFirst([...mapping.keys()].map((key) => key.slice(1))))}</bdi>;
}

function listFirst(names: readonly string[]): string {
  return (
    names.slice(0, MAX_LISTED).join(', ') +
    (names.length > MAX_LISTED ? ` +${names.length - MAX_LISTED}` : '')
  );
}
