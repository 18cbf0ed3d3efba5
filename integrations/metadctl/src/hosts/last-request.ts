import type { GuestRequest } from '@metad/metad-api/client';
import type { Host } from '../../../operator-shared/src/hosts/host.ts';
import { ago } from '../../../operator-shared/src/text.ts';
import type { ManageSession } from '../framework/manage-command.ts';

/**
 * Many requests are read, because the newest come first, and an open long poll may be older than many finished
 * requests.
 */
const MAX_REQUESTS = 500;

/** The line "last asked" of `host show`, from the request log. An open request takes precedence over the latest one. */
export interface LastRequest {
  readonly request: GuestRequest | null;
  /** Whether requests may be missing, because a node is unreachable or has lost some. */
  readonly hasGaps: boolean;
}

export async function readLastRequest(
  { record, addressGrants }: Host,
  session: ManageSession,
): Promise<LastRequest> {
  const { client, signal } = session;
  const who = record === null ? { address: addressGrants[0]?.address } : { host: record.name };
  const {
    requests,
    silent: unreachable,
    gaps,
  } = await client.audience.requests({
    ...who,
    limit: MAX_REQUESTS,
    signal,
  });
  // Requests from before the host got its address were another machine's, and are not attributed to a host. They are
  // considered only while they are still open. A request that is not `identified` has the address of a proxy.
  const requestsOfHost = requests.filter(
    (one) => one.identified && (one.host === (record?.name ?? null) || one.waiting),
  );
  return {
    request: requestsOfHost.find(({ waiting }) => waiting) ?? requestsOfHost[0] ?? null,
    hasGaps: unreachable.length + gaps.length > 0,
  };
}

export function formatLastRequest({ request, hasGaps }: LastRequest): string {
  if (request === null) return hasGaps ? 'unknown' : 'never';
  const { time, node, path, status, waiting, kind, vm, gateway } = request;
  const place = gateway === undefined ? '' : `, from ${vm ?? 'a VM'} on ${gateway}`;
  return `${ago(time)} at node ${node}, for ${path}: ${waiting ? `its ${kind} is open` : status}${place}`;
}
