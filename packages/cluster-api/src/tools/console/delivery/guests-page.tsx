import { type FleetCounts, type FleetStates, MetadError, type StateFilter } from '@metad/metad-api/client';
import { STATE_FILTERS } from '@metad/metad-api/internal/host-order';
import { useState } from 'preact/hooks';
import { Upkeep } from '../cluster/maintenance-card.tsx';
import { Card, PageHead, Table } from '../parts/layout.tsx';
import { NoHosts } from '../parts/no-hosts.tsx';
import { Failure, Loaded, Notice, Silence } from '../parts/notice.tsx';
import { Ago, count } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { has } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { REQUESTS_REFRESH_MS } from './requests.tsx';
import { REASONS, STATES } from './states.ts';
import { Strangers } from './unknown-clients.tsx';

const FIRST_NETWORKS = 12;
const MORE_NETWORKS = 200;
const HEADS = ['Network', 'Hosts', 'Served', 'Refused', 'Silent', 'Failed', 'Refused because'];

/** Do the machines get their metadata? The networks come from an index, at once. Their states follow. */
export function GuestsPage() {
  const { client, scopes, contact } = useSession();
  const fleet = useRead('counts', (options) => client.fleet.counts(options), { isCostly: true });
  // In a large fleet, the node would answer all of these in turns, and the first one late.
  const hasBegun = !fleet.isOutdated;
  const read = useRead(
    `states ${hasBegun}`,
    async (options) => (hasBegun ? client.fleet.states(options) : undefined),
    { everyMs: REQUESTS_REFRESH_MS },
  );
  // Nothing may look well when the node does not answer any more.
  const states = read.error === undefined && contact !== 'lost' ? read.value : undefined;
  const isEarlier = fleet.error instanceof MetadError && fleet.error.status === 409;
  return (
    <>
      <PageHead title="Guests">
        {states && (
          <span class="muted">
            {states.silent.length === 0 && 'on all nodes, '}counted <Ago iso={states.surveyed} />
          </span>
        )}
      </PageHead>
      <WithoutHost of={states?.withoutHost ?? []} />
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
              <Totals states={states} />
              <Networks counts={counts} states={states} />
            </>
          )}
        </Loaded>
      )}
      {(fleet.value?.ranges ?? 0) > 0 && (
        <p class="muted">Guests that only a range serves are not counted here.</p>
      )}
      {has(scopes, 'metrics') && <Upkeep />}
      {hasBegun && <Strangers />}
    </>
  );
}

function WithoutHost({ of }: { readonly of: FleetStates['withoutHost'] }) {
  if (of.length === 0) return null;
  const total = of.reduce((sum, { refused }) => sum + refused, 0);
  return (
    <Notice tone="bad" title={`Refused, and without a host: ${count(total, 'guest')} that had been served`}>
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

function Totals({ states }: { readonly states: FleetStates | undefined }) {
  const of = states?.total;
  const meaningOf = (state: StateFilter): string =>
    state === 'silent' && states?.silent.length
      ? 'may have asked a node that is missing here'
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
              {STATE_FILTERS.map((state) => (
                <td key={state} data-head={state}>
                  <Amount network={name} state={state} of={own?.[state]} />
                </td>
              ))}
              <td>
                {own?.causes.map(({ cause, count: hosts }) => (
                  <div key={cause}>
                    {own.causes.length > 1 && `${hosts.toLocaleString('en')}: `}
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
