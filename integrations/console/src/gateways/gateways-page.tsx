import type { GatewayStatus } from '@metad/metad-api/client';
import { useState } from 'preact/hooks';
import { listNodes } from '../../../operator-shared/src/cluster-view.ts';
import { countByState, labelOf, stateOf, summaryOf } from '../../../operator-shared/src/gateway-checks.ts';
import { plural } from '../../../operator-shared/src/text.ts';
import { SearchBox } from '../parts/controls.tsx';
import { Badge, PageHead, Table } from '../parts/layout.tsx';
import { Empty, Failure, Loaded, Notice } from '../parts/notice.tsx';
import { comparePaths, GatewayLink, Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/**
 * Gateways are polled, because a change of their status does not create a new version. Each read queries all members.
 */
export const GATEWAYS_POLL = { everyMs: 3000, isCostly: true };
const MAX_ROWS = 100;

/** The page Gateways, like `metadctl gateway list`. Those with problems come first. */
export function GatewaysPage() {
  const { client } = useSession();
  const [query, setQuery] = useState('');
  const read = useRead('gateways', (options) => client.gateways.status(options), GATEWAYS_POLL);
  const { gateways = [], unresponsive = [] } = read.value ?? {};
  const matching = gateways
    .filter(({ name }) => name.toLowerCase().includes(query.trim().toLowerCase()))
    .sort((a, b) => b.problems.length - a.problems.length || comparePaths(a.name, b.name));
  return (
    <>
      <PageHead title="Gateways">
        <span class="muted">{countByState(gateways)}</span>
      </PageHead>
      {read.value && <Failure error={read.error} />}
      {unresponsive.length > 0 && (
        <Notice
          tone="warn"
          title={`No response from ${listNodes(unresponsive.map(({ node }) => ({ id: node })))}`}
        >
          <p>
            A gateway that is connected only to unreachable nodes may appear silent here although it is
            running.
          </p>
        </Notice>
      )}
      <div class="card">
        <Loaded read={read}>
          {() =>
            gateways.length === 0 ? (
              <Empty icon="gateways" title="No gateway yet">
                <p>
                  A gateway serves the VMs of one hypervisor. Add one with <code>metadctl gateway add</code>.
                </p>
              </Empty>
            ) : (
              <>
                <div class="toolbar">
                  <SearchBox
                    label="Search gateways"
                    placeholder="Any part of a name"
                    value={query}
                    onInput={setQuery}
                  />
                </div>
                <Table
                  label="Gateways"
                  heads={['Gateway', 'State', 'Last contact', 'Release', 'CA', 'Guard', 'NICs']}
                >
                  {matching.slice(0, MAX_ROWS).map((gateway) => (
                    <Row key={gateway.name} gateway={gateway} />
                  ))}
                </Table>
                {matching.length > MAX_ROWS && (
                  <footer class="muted">
                    Showing the first {MAX_ROWS} of {plural(matching.length, 'gateway')}. Use the search to
                    find the others.
                  </footer>
                )}
              </>
            )
          }
        </Loaded>
      </div>
    </>
  );
}

function Row({ gateway }: { readonly gateway: GatewayStatus }) {
  const { heard, release, ca, guard, nics } = summaryOf(gateway);
  return (
    <tr>
      <th scope="row">
        <GatewayLink name={gateway.name} />
      </th>
      <td>
        <GatewayBadges of={gateway} />
      </td>
      <td class="when">{heard}</td>
      <td>
        <Text of={release} />
      </td>
      <td>
        <Text of={ca} />
      </td>
      <td class="short">{guard}</td>
      <td>{nics}</td>
    </tr>
  );
}

/** A badge for the gateway's state, and one for each problem except `silent`, which would only repeat the state. */
export function GatewayBadges({ of }: { readonly of: GatewayStatus }) {
  const tone = of.state === 'up' ? 'good' : of.problems.length > 0 ? 'bad' : 'plain';
  return (
    <span>
      <Badge tone={tone}>{stateOf(of)}</Badge>
      {of.assignment?.state === 'pending' && (
        <>
          {' '}
          <Badge tone="plain">assignment pending</Badge>
        </>
      )}
      {of.problems
        .filter(({ kind }) => kind !== 'silent')
        .map((problem) => [
          ' ',
          <Badge key={problem.kind} tone="warn">
            {labelOf(problem)}
          </Badge>,
        ])}
    </span>
  );
}
