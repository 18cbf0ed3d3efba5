import type { GuestRequest, RequestOptions } from '@metad/metad-api/client';
import { Badge, Card, Table } from '../parts/layout.tsx';
import { Failure, Loaded, UnreachableNodes } from '../parts/notice.tsx';
import { Ago, GatewayLink, shortened, Text } from '../parts/text.tsx';
import { useSession } from '../state/session.ts';
import { useRead } from '../state/use-read.ts';

/**
 * The interval for reads of the request log. Other reads repeat when the version of the state changes, but a guest's
 * request changes no state. For each read, the node queries all members.
 */
export const REQUESTS_REFRESH_MS = 3000;
const MAX_REQUESTS = 20;

/** The card with the latest request of a host or an address for each path, on all nodes. Like `metadctl requests`. */
export function Requests({ of }: { readonly of: Pick<RequestOptions, 'host' | 'address'> }) {
  const { client } = useSession();
  const read = useRead(
    JSON.stringify(of),
    (options) => client.audience.requests({ ...options, ...of, limit: MAX_REQUESTS }),
    { everyMs: REQUESTS_REFRESH_MS },
  );
  return (
    <Card title="Latest requests">
      <Loaded read={read}>
        {({ requests, truncated, silent, gaps }) => (
          <>
            <Failure error={read.error} />
            <UnreachableNodes of={silent} />
            {requests.length === 0 ? (
              <p class="padded muted">No node has a request from this client in its request log.</p>
            ) : (
              <Table label="Requests" heads={['When', 'From', 'Request', 'Status', 'Node', 'Count', 'Note']}>
                {requests.map((request, i) => (
                  <Row key={i} request={request} isOfHost={of.host !== undefined} />
                ))}
              </Table>
            )}
            {(truncated || gaps.length > 0) && (
              <footer class="muted">
                {truncated
                  ? 'Older requests are not shown.'
                  : 'Some requests may be missing, because a node has restarted, was removed, or reached the limit of its request log.'}
              </footer>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

/** Shows the VM that sent a request, and the gateway that passed it on. It shows nothing without a gateway. */
export function Place({ of: { vm, gateway } }: { readonly of: GuestRequest }) {
  if (gateway === undefined) return null;
  return (
    <div class="muted">
      {vm && <Text of={vm} />} on <GatewayLink name={gateway} />
    </div>
  );
}

function Row({ request, isOfHost }: { readonly request: GuestRequest; readonly isOfHost: boolean }) {
  const { time, address, identified, host, method, path, status, node, count, waiting, kind, reason } =
    request;
  const { claim } = request;
  const hasFailed = claim !== undefined && 'failed' in claim;
  const notes = [
    claim &&
      ('failed' in claim
        ? `version ${claim.failed} failed at the step ${claim.step}`
        : `applied version ${claim.applied}`),
    waiting && `its ${kind} is open`,
    reason,
    isOfHost && host === null && 'before the host had this address',
  ];
  return (
    <tr>
      <th scope="row" class="when">
        <Ago iso={time} />
      </th>
      <td>
        {!identified && 'via '}
        <Text of={address} />
        <Place of={request} />
      </td>
      <td>
        <Text of={`${method} ${path}`} />
      </td>
      <td>
        {status === null ? '–' : <Badge tone={status < 400 && !hasFailed ? 'good' : 'warn'}>{status}</Badge>}
      </td>
      <td>{node}</td>
      <td>{count.toLocaleString('en')}</td>
      <td class="muted">
        <bdi>{shortened(notes.filter(Boolean).join('; '))}</bdi>
      </td>
    </tr>
  );
}
