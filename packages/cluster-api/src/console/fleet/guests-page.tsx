import {
  type FleetCounts,
  type FleetStates,
  MetadError,
  type StateCounts,
  type StateFilter,
} from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { Upkeep } from '../cluster/upkeep.tsx';
import { REQUESTS_REFRESH_MS } from '../hosts/requests.tsx';
import { Card, PageHead, Table } from '../parts/layout.tsx';
import { Failure, Loaded, Silence } from '../parts/notice.tsx';
import { Ago, count } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { has } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { NoHosts } from './host-table.tsx';
import { reasonOf, STATE_NAMES, STATES } from './states.ts';
import { Strangers } from './strangers.tsx';

const FIRST_NETWORKS = 12;
const MORE_NETWORKS = 200;
const HEADS = ['Network', 'Hosts', 'Served', 'Refused', 'Silent', 'Failed', 'Refused because'];

/** Do the machines get their metadata? The networks come from an index, at once. Their states follow. */
export function GuestsPage() {
  const { client, scopes, contact } = useSession();
  const fleet = useRead('counts', (options) => client.fleet.counts(options), { isCostly: true });
  const read = useRead('states', (options) => client.fleet.states(options), { everyMs: REQUESTS_REFRESH_MS });
  // Nothing may look well when the node does not answer any more.
  const states = read.error === undefined && contact !== 'lost' ? read.value : undefined;
  const isEarlier = fleet.error instanceof MetadError && fleet.error.status === 409;
  return (
    <>
      <PageHead title="Guests">
        {states && (
          <span class="muted">
            on all nodes, counted <Ago iso={states.surveyed} />
          </span>
        )}
      </PageHead>
      {isEarlier || fleet.value?.hosts === 0 ? (
        <div class="card">
          <NoHosts isEarlier={isEarlier} />
        </div>
      ) : (
        <Loaded read={fleet}>
          {(counts) => (
            <>
              <Failure error={read.error} />
              <Silence of={states?.silent ?? []} />
              <Totals of={states?.total} />
              <Networks counts={counts} states={states} />
            </>
          )}
        </Loaded>
      )}
      {has(scopes, 'metrics') && <Upkeep />}
      <Strangers />
    </>
  );
}

function Totals({ of }: { readonly of: StateCounts | undefined }) {
  return (
    <ul class="tiles totals" aria-label="All hosts by state">
      {STATE_NAMES.map((state) => (
        <li key={state}>
          <a class={`card ${of?.[state] ? STATES[state].tone : ''}`} href={LINKS.hosts({ state })}>
            <span class="figure">{of?.[state].toLocaleString('en') ?? '–'}</span> <strong>{state}</strong>{' '}
            <span class="muted">{STATES[state].meaning}</span>
          </a>
        </li>
      ))}
    </ul>
  );
}

/** Those with refused hosts come first, then those with failures, then the largest. */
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
    .map(({ name, hosts }) => ({ name, hosts, own: byName.get(name) }))
    .sort(
      (a, b) =>
        (b.own?.refused ?? 0) - (a.own?.refused ?? 0) ||
        (b.own?.failed ?? 0) - (a.own?.failed ?? 0) ||
        b.hosts - a.hosts,
    );
  return (
    <Card title="By network">
      <div class="by-network">
        <Table label="Hosts by network" heads={HEADS}>
          {rows.slice(0, max).map(({ name, hosts, own }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td data-head="hosts">
                <a
                  href={LINKS.hosts({ network: name })}
                  aria-label={`${count(own?.hosts ?? hosts, 'host')} in ${name}`}
                >
                  {(own?.hosts ?? hosts).toLocaleString('en')}
                </a>
              </td>
              {STATE_NAMES.map((state) => (
                <td key={state} data-head={state}>
                  <Amount network={name} state={state} of={own?.[state]} />
                </td>
              ))}
              <td>
                {own?.causes.map(({ cause, count: hosts }) => (
                  <div key={cause}>
                    {own.causes.length > 1 && `${hosts.toLocaleString('en')}: `}
                    {reasonOf(cause)}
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
            {count(rows.length - max, 'more network')}…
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
