import type { GuestRequest } from '@metad/metad-api/client';
import { enrollmentAdvice } from '@metad/metad-api/internal/vm/not-enrolled';
import { useState } from 'preact/hooks';
import { hostNameFor } from '../../../operator-shared/src/hosts/vm-names.ts';
import { printable } from '../../../operator-shared/src/text.ts';
import { Card, Table } from '../parts/layout.tsx';
import { UnreachableNodes } from '../parts/notice.tsx';
import { Ago, shortened, Text } from '../parts/text.tsx';
import { LINKS } from '../state/route.ts';
import { hasScope } from '../state/scopes.ts';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';
import { Place, REQUESTS_REFRESH_MS } from './requests.tsx';

const MAX_CLIENTS = 50;
const FIRST_CLIENTS = 3;

/**
 * The card with the clients that have requested metadata, but have no host, mapping, rules or range. Like
 * `metadctl requests --unknown`. It shows nothing while there are none.
 */
export function UnknownClients() {
  const { client } = useSession();
  const [showsAll, setShowsAll] = useState(false);
  const { value: found } = useRead(
    'unknown',
    (options) => client.audience.requests({ ...options, unknown: true, limit: MAX_CLIENTS }),
    // Each node goes through all addresses that it has seen.
    { everyMs: REQUESTS_REFRESH_MS, isCostly: true },
  );
  if (found === undefined || found.requests.length === 0) return null;
  const { requests, truncated } = found;
  const toggle = requests.length > FIRST_CLIENTS && (
    <button type="button" onClick={() => setShowsAll(!showsAll)}>
      {showsAll ? 'Show fewer' : `Show ${truncated ? 'the latest' : 'all'} ${requests.length}`}
    </button>
  );
  return (
    <Card title="Requests from unregistered addresses" actions={toggle}>
      <UnreachableNodes of={found.silent} />
      <Table
        label="Unknown addresses"
        heads={['Address', 'Last request', 'Path', 'Refused because', 'Remedy']}
      >
        {requests.slice(0, showsAll ? undefined : FIRST_CLIENTS).map((request) => (
          <UnknownClientRow key={`${request.identified} ${request.address}`} request={request} />
        ))}
      </Table>
      {showsAll && truncated && <footer class="muted">metadctl requests --unknown lists more.</footer>}
    </Card>
  );
}

/**
 * If the request is not `identified`, `address` is that of a proxy, so the row does not offer to make it a host. If it
 * came through a gateway, the VM's name and UUID prefill the form of the new host. A VM that is not enrolled gets the
 * remedy of its refusal instead, because a host may have its MAC address or its UUID.
 */
function UnknownClientRow({ request }: { readonly request: GuestRequest }) {
  const { address, identified, time, path, reason, vm, uuid } = request;
  const mayAdd = hasScope(useSession().scopes, 'rules');
  const advice = enrollmentAdvice(request);
  return (
    <tr>
      <th scope="row">
        {!identified && 'via '}
        <Text of={address} link={LINKS.client(address)} />
        <Place of={request} />
      </th>
      <td class="when">
        <Ago iso={time} />
      </td>
      <td>
        <Text of={path} />
      </td>
      <td class="muted">
        <bdi>{shortened(advice?.problem ?? reason ?? '–')}</bdi>
      </td>
      {advice ? (
        <td>
          <bdi>{printable(advice.remedy ?? '–')}</bdi>
        </td>
      ) : (
        <td class="when">
          {!identified && <span class="muted">check this proxy</span>}
          {identified && !mayAdd && <span class="muted">it needs a host</span>}
          {identified && mayAdd && (
            <a
              href={LINKS.addHost(address, '', hostNameFor(vm ?? '') ?? '', uuid)}
              aria-label={`Make it a host: ${address}`}
            >
              Make it a host
            </a>
          )}
        </td>
      )}
    </tr>
  );
}
