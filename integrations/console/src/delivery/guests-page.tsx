import type { FleetCounts, FleetStates, StateFilter } from '@metad/metad-api/client';
import { STATE_FILTERS } from '@metad/metad-api/internal/vm/host-order';
import { useState } from 'preact/hooks';
import type { Finding } from '../../../operator-shared/src/health.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { useGatewayFindings } from '../cluster/health.tsx';
import { MaintenanceCard } from '../cluster/maintenance-card.tsx';
import { Card, PageHead, Table } from '../parts/layout.tsx';
import { NoHosts } from '../parts/no-hosts.tsx';
import { asSentence, Failure, Loaded, Notice, UnreachableNodes } from '../parts/notice.tsx';
import { Ago } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { Groups } from './groups.tsx';
import { REQUESTS_REFRESH_MS } from './requests.tsx';
import { REASONS, STATES } from './states.ts';
import { UnknownClients } from './unknown-clients.tsx';

const FIRST_NETWORKS = 12;
const MORE_NETWORKS = 200;
const HEADS = ['Network', 'Hosts', 'Served', 'Refused', 'Silent', 'Failed', 'Refused because'];

/**
 * The page Guests, which shows whether the guests get their metadata. It counts the hosts as served, refused, silent
 * (no recent request) or failed, in all and by network. The list of networks comes from an index, so it appears at
 * once. The states follow, because the node must query the request logs of all members for them.
 */
export function GuestsPage() {
  const { client, scopes, contact } = useSession();
  const countsRead = useRead('counts', (options) => client.fleet.counts(options), { isCostly: true });
  // The other reads wait for the counts. With many hosts, the node would interleave them all, and the counts would come
  // late.
  const haveCountsArrived = !countsRead.isOutdated;
  const read = useRead(
    `states ${haveCountsArrived}`,
    async (options) => (haveCountsArrived ? client.fleet.states(options) : undefined),
    { everyMs: REQUESTS_REFRESH_MS },
  );
  const gatewayWarnings = useGatewayFindings().filter(({ warning }) => warning);
  // When the node no longer responds, the last states are dropped, so that the page does not look healthy.
  const states = read.error === undefined && contact !== 'lost' ? read.value : undefined;
  return (
    <>
      <PageHead title="Guests">
        {states && (
          <span class="muted">
            {states.silent.length === 0 && 'on all nodes, '}counted <Ago iso={states.surveyed} />
          </span>
        )}
      </PageHead>
      <p class="muted">
        A guest is a running VM, and a host is metad's record of that VM, not a hypervisor. This page shows
        whether the guest of each host gets its metadata.
      </p>
      {gatewayWarnings.length > 0 && <GatewayWarnings of={gatewayWarnings} />}
      <WithoutHost of={states?.withoutHost ?? []} />
      {countsRead.value?.hosts === 0 ? (
        <div class="card">
          <NoHosts />
        </div>
      ) : (
        <Loaded read={countsRead}>
          {(counts) => (
            <>
              <Failure error={read.error} />
              <UnreachableNodes of={states?.silent ?? []} />
              <Totals states={states} />
              <Networks counts={counts} states={states} />
            </>
          )}
        </Loaded>
      )}
      {(countsRead.value?.ranges ?? 0) > 0 && (
        <p class="muted">
          Guests that have no host and are served through an address range are not counted here.
        </p>
      )}
      {haveCountsArrived && <Groups />}
      {hasScope(scopes, 'metrics') && <MaintenanceCard hasGatewayWarnings={gatewayWarnings.length > 0} />}
      {haveCountsArrived && <UnknownClients />}
    </>
  );
}

/**
 * The guests behind a stopped gateway are still reported as served for some minutes, so the gateway's warning is shown
 * above the counts.
 */
function GatewayWarnings({ of }: { readonly of: readonly Finding[] }) {
  return (
    <Notice tone="warn" title="Gateways need attention">
      {of.map(({ fault = '' }) => (
        <p key={fault}>{asSentence(fault)}</p>
      ))}
      <p>
        <a href={LINKS.gateways}>Open Gateways</a> to see what to do.
      </p>
    </Notice>
  );
}

/** Warns of refused addresses that belong to no host. The counts by host don't include them. */
function WithoutHost({ of }: { readonly of: FleetStates['withoutHost'] }) {
  if (of.length === 0) return null;
  const total = of.reduce((sum, { refused }) => sum + refused, 0);
  return (
    <Notice tone="bad" title={`Refused addresses without a host: ${total.toLocaleString('en')}`}>
      {of.slice(0, FIRST_NETWORKS).map(({ network, refused }) => (
        <p key={network}>
          {refused.toLocaleString('en')} in {network}. See{' '}
          <a href={LINKS.history({ kind: 'network', name: network })}>the changes of {network}</a>.
        </p>
      ))}
      <p>
        <code>metadctl requests</code> shows each refusal.
      </p>
    </Notice>
  );
}

/**
 * One tile for each state, which links to the hosts in that state. `silent` has two meanings here: it is a state of
 * hosts, and `states.silent` lists the nodes that did not respond.
 */
function Totals({ states }: { readonly states: FleetStates | undefined }) {
  const of = states?.total;
  const meaningOf = (state: StateFilter): string =>
    state === 'silent' && states?.silent.length
      ? 'may have sent requests to an unreachable node'
      : STATES[state].meaning;
  return (
    <ul class="tiles totals" aria-label="All hosts by state">
      {STATE_FILTERS.map((state) => (
        <li key={state}>
          <a class={`card ${of?.[state] ? STATES[state].tone : ''}`} href={LINKS.hosts({ state })}>
            <span class="figure">{of?.[state].toLocaleString('en') ?? '–'}</span> <strong>{state}</strong>{' '}
            <span class="muted">{meaningOf(state)}</span>
          </a>
        </li>
      ))}
    </ul>
  );
}

/**
 * The table of states by network. Networks with refused hosts come first, then those with failures, then the largest.
 */
function Networks({
  counts,
  states,
}: {
  readonly counts: FleetCounts;
  readonly states: FleetStates | undefined;
}) {
  const [max, setMax] = useState(FIRST_NETWORKS);
  const byName = new Map(states?.networks.map((one) => [one.name, one]));
  const rows = counts.networks
    .filter(({ hosts }) => hosts > 0)
    .map(({ name, hosts }) => ({ name, hosts, stateCounts: byName.get(name) }))
    .sort(
      (a, b) =>
        (b.stateCounts?.refused ?? 0) - (a.stateCounts?.refused ?? 0) ||
        (b.stateCounts?.failed ?? 0) - (a.stateCounts?.failed ?? 0) ||
        b.hosts - a.hosts,
    );
  return (
    <Card title="By network">
      <div class="by-network">
        <Table label="Hosts by network" heads={HEADS}>
          {rows.slice(0, max).map(({ name, hosts, stateCounts }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td data-head="hosts">
                <a
                  href={LINKS.hosts({ network: name })}
                  aria-label={`${plural(stateCounts?.hosts ?? hosts, 'host')} in ${name}`}
                >
                  {(stateCounts?.hosts ?? hosts).toLocaleString('en')}
                </a>
              </td>
              {STATE_FILTERS.map((state) => (
                <td key={state} data-head={state}>
                  <Amount network={name} state={state} of={stateCounts?.[state]} />
                </td>
              ))}
              <td>
                {stateCounts?.causes.map(({ cause, count: hosts }) => (
                  <div key={cause}>
                    {stateCounts.causes.length > 1 && `${hosts.toLocaleString('en')}: `}
                    {REASONS[cause]}
                  </div>
                ))}
              </td>
            </tr>
          ))}
        </Table>
      </div>
      {rows.length > max && (
        <footer>
          <button type="button" class="more" onClick={() => setMax(max + MORE_NETWORKS)}>
            {plural(rows.length - max, 'more network')}…
          </button>
        </footer>
      )}
    </Card>
  );
}

function Amount({
  network,
  state,
  of,
}: {
  readonly network: string;
  readonly state: StateFilter;
  readonly of: number | undefined;
}) {
  if (!of) return <span class="muted">{of ?? '–'}</span>;
  const text = of.toLocaleString('en');
  return (
    <a
      class={`badge ${STATES[state].tone}`}
      href={LINKS.hosts({ network, state })}
      aria-label={`${text} ${state} in ${network}`}
    >
      {text}
    </a>
  );
}
