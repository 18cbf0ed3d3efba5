import { createRoute } from '@hono/zod-openapi';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { GuestRequest, GuestRequests } from '../../../client/vm/delivery.ts';
import { describeRefusal } from '../../../client/vm/not-enrolled.ts';
import { canonicalClient, clientInAnySpelling } from '../../../core/http/client-name.ts';
import { badRequest, type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { documentResponses, LIMIT, READ_QUERY } from '../../../core/manage/base/common.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs, queryOf, type ShapeOf, SWITCH } from '../../../core/routing/schemas.ts';
import { inTurns } from '../../../core/scheduler.ts';
import { sorted } from '../../../core/sort.ts';
import { StepMeter, type Steps } from '../../../core/steps.ts';
import { readNetwork } from '../../networks/networks.ts';
import { CLAIM, respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import { MAX_LATEST } from '../../peer-queries/peer-query.ts';
import { findRange } from '../../ranges/find-range.ts';
import { explainNotEnrolled } from '../../records/enrollment.ts';
import { CLIENT_ADDRESS } from '../../records/record-requests.ts';
import { isOtherVm, readHolder } from '../../records/tenant-rule.ts';
import { REQUEST_KINDS, UNIDENTIFIED } from '../../request-log/client-record.ts';
import { machineOf } from '../../request-log/former-records.ts';
import { isRegistered } from '../../request-log/request-log.ts';
import type { DeliveryParts } from '../delivery-parts.ts';
import type { ClusterRequests, SeenClient, SeenRequest } from '../peer-queries/cluster-requests.ts';
import { NOT_ENROLLED } from '../peer-queries/request-page.ts';

const STANDARD_LIMIT = 100;

const QUERY = z.object({
  host: z
    .string()
    .max(253, 'expected the name of a host')
    .optional()
    .describe(
      'Lists only the requests from the addresses of this host, and its reads from earlier addresses',
    ),
  address: CLIENT_ADDRESS.optional(),
  unknown: SWITCH.describe(
    'Lists only the last request of each address that has no host, mapping, rules or range, or whose guest is told to retry until its host is registered',
  ),
  limit: LIMIT.optional(),
  ...READ_QUERY,
});
type Query = z.output<typeof QUERY>;

const REQUEST = z
  .object({
    time: z.iso.datetime().describe('The time of the last response, or of the start of an open request'),
    node: z.int(),
    address: z.string(),
    identified: z
      .boolean()
      .describe('False if the request did not identify a client. `address` is then the address of the proxy'),
    host: z
      .string()
      .nullable()
      .describe(
        'The host that has the address, if it already had the address at the time of the request. For a read from an earlier address, the requested host',
      ),
    gateway: z.string().optional().describe('For a MAC address: the gateway through which this request came'),
    vm: z.string().optional().describe("The hypervisor's name for the VM. May contain arbitrary text"),
    uuid: z.string().optional().describe('The UUID of the VM'),
    method: z.string(),
    path: z
      .string()
      .describe('The requested path, without the query string. May contain arbitrary text from the guest'),
    kind: z.enum(REQUEST_KINDS),
    status: z.int().nullable().describe('Null before the first response'),
    version: z.int(),
    waiting: z.boolean(),
    count: z.int(),
    reason: z.string().nullable().describe('Why the request was refused'),
    notEnrolled: NOT_ENROLLED.optional().describe(
      'If the VM was not enrolled: the reason, as a code with details',
    ),
    claim: CLAIM.optional().describe(
      "The guest's latest report that it has applied a version of this path, or has failed to",
    ),
  } satisfies ShapeOf<GuestRequest>)
  .meta({ id: 'GuestRequest' });

type Gap = GuestRequests['gaps'][number];

const REQUESTS = z
  .object({
    requests: z.array(REQUEST),
    truncated: z.boolean(),
    silent: UNRESPONSIVE_NODES,
    gaps: z
      .array(
        z.object({
          node: z.int(),
          cause: z.enum(['restart', 'removal', 'limit']),
          time: z.iso.datetime(),
        } satisfies ShapeOf<Gap>),
      )
      .describe('Gaps in the request logs of the nodes. Requests before the time of a gap may be missing'),
  } satisfies ShapeOf<GuestRequests>)
  .meta({ id: 'GuestRequests' });

/** Adds `/v1/requests`, which lists the latest requests to the metadata ports of all members. */
export function requestRoute(app: PortApp, parts: DeliveryParts): void {
  const { feed, freshness, deliveryTracker } = parts;
  const route = createRoute({
    method: 'get',
    path: '/v1/requests',
    operationId: 'listRequests',
    tags: ['clients'],
    summary: 'List the latest request of each address for each path, on all nodes',
    ...needs(['read', 'rules']),
    request: { query: queryOf(QUERY) },
    responses: documentResponses('The requests, newest first', REQUESTS),
  });
  addRoute(app, route, async (c) => {
    const { http, search } = c.var;
    const query = c.req.valid('query');
    // The default consistency is local, because this route is needed most when the cluster has no quorum.
    const problem = await freshness.ensure(http, search, 'local');
    if (problem !== null) return respond(c, problem);
    const clients = feed.read((view) => clientsOf(view, query));
    if (clients.type === 'problem') return respond(c, clients.problem);
    const options = {
      limit: Math.min(query.limit ?? STANDARD_LIMIT, MAX_LATEST),
      ofNobody: query.unknown === 'true',
    };
    const clusterRequests = deliveryTracker.clusterRequests();
    const { names, host } = clients.value;
    const seen = await (names
      ? clusterRequests.ofClients(names, host && [host.machine])
      : clusterRequests.latest(options));
    const { requests, hasMore } = await inTurns(listRequests(seen, { ...options, host }, feed));
    const truncated = hasMore || clusterRequests.hasMore;
    const body = {
      requests,
      truncated,
      silent: clusterRequests.unresponsiveNodes(),
      gaps: gapsOf(clusterRequests),
    };
    return respondWith(c, ok({ body, version: feed.version }));
  });
}

/** The work of looking up the owner or the range of an address, in the unit of `StepMeter`. */
const LOOKUP_COST = 32;

/** The host whose requests are listed. See `machineOf`. */
interface ListedHost {
  readonly name: string;
  readonly machine: string;
}

function* listRequests(
  seen: ReadonlyMap<string, SeenClient>,
  {
    limit,
    ofNobody,
    host,
  }: { readonly limit: number; readonly ofNobody: boolean; readonly host: ListedHost | undefined },
  feed: DeliveryParts['feed'],
): Steps<{ readonly requests: readonly GuestRequest[]; readonly hasMore: boolean }> {
  const all = [...seen.values()].flatMap(({ requests }) =>
    requests.sort(newestFirst).slice(0, ofNobody ? 1 : undefined),
  );
  const formerReads = new Set(host && seen.get(host.machine)?.requests);
  const meter = new StepMeter();
  const requests: GuestRequest[] = [];
  for (const request of yield* sorted(all, newestFirst)) {
    if (meter.shouldYieldAfter(LOOKUP_COST)) yield;
    // `ofNobody` requests addresses without a host, a mapping, rules or a range. A member that lags may list an address
    // that has got one of these since.
    if (ofNobody && feed.read((view) => hasOwner(view, request))) continue;
    // If the host has the address again, the record of the address has the same read.
    if (formerReads.has(request) && seen.has(request.client)) continue;
    if (requests.length === limit) return { requests, hasMore: true };
    const listed = feed.read((view) => requestOf(view, request));
    requests.push(host && formerReads.has(request) ? { ...listed, host: host.name } : listed);
  }
  return { requests, hasMore: false };
}

/** Returns the clients to look up in the request logs. There are none if the query has neither a host nor an address. */
function clientsOf(
  view: StateView,
  { host, address, unknown }: Query,
): Checked<{ readonly names?: readonly string[]; readonly host?: ListedHost }> {
  if ([host, address, unknown === 'true' ? unknown : undefined].filter((one) => one !== undefined).length > 1)
    return refuse(badRequest('pass only one of host, address and unknown'));
  const client = address === undefined ? null : clientInAnySpelling(address);
  // Requests that identify no client are logged under the sender's address, with the prefix `UNIDENTIFIED`.
  if (client !== null) return ok({ names: [client, UNIDENTIFIED + client] });
  if (host === undefined) return ok({});
  const record = view.registry().host(host);
  return record
    ? ok({ names: record.addresses, host: { name: host, machine: machineOf(host, record) } })
    : refuse({ reason: 'notFound', message: `there is no host ${JSON.stringify(host)}` });
}

/** Requests of the same millisecond get a fixed order, which does not depend on which member has responded first. */
function newestFirst(a: SeenRequest, b: SeenRequest): number {
  return b.time - a.time || a.node - b.node || Number(a.client > b.client) - Number(a.client < b.client);
}

/** A range does not apply to a guest that was told to wait for its registration, nor does the host of another VM. */
function hasOwner(view: StateView, { client, isHeld, place }: SeenRequest): boolean {
  if (client.startsWith(UNIDENTIFIED)) {
    const holder = place && readHolder(view, client.slice(UNIDENTIFIED.length));
    return holder ? !isOtherVm(holder, place?.uuid) : false;
  }
  return isRegistered(view, client) || (!isHeld && findRange(view.registry(), client) !== null);
}

function requestOf(view: StateView, request: SeenRequest): GuestRequest {
  const { node, client, method, path, kind, status, version, open, count, reason, place } = request;
  const identified = !client.startsWith(UNIDENTIFIED);
  const binding = view.registry().binding(client);
  return {
    time: new Date(request.time).toISOString(),
    node,
    address: identified ? client : client.slice(UNIDENTIFIED.length),
    // Only a NIC has a place.
    identified: identified || Boolean(place),
    host: binding !== undefined && version >= binding.since ? binding.host : null,
    ...(place && { gateway: place.gateway }),
    ...(place?.vm && { vm: place.vm }),
    ...(place?.uuid && { uuid: place.uuid }),
    method,
    path,
    kind,
    status: status || null,
    version,
    waiting: open > 0,
    count,
    reason,
    ...(request.notEnrolled && { notEnrolled: request.notEnrolled }),
    ...hintToEnroll(view, request),
    ...(request.claims && { claim: request.claims.latest }),
  };
}

/**
 * Keeps tools from suggesting `host add`. A VM that could be enrolled would not get the network's profiles and tenant that
 * way, and a VM that has a host would get a second one.
 */
function hintToEnroll(
  view: StateView,
  { client: nic, place, notEnrolled }: SeenRequest,
): Partial<GuestRequest> {
  if (!place?.uuid || notEnrolled || canonicalClient(nic) !== nic) return {};
  if (isRegistered(view, nic)) return {};
  const refusal =
    explainNotEnrolled(view, nic, { uuid: place.uuid, nics: [nic], tags: [] }) ??
    (readNetwork(view, networkNameOf(nic))?.enroll && ({ cause: 'notAsked', nic } as const));
  return refusal ? { notEnrolled: refusal, reason: describeRefusal(refusal) } : {};
}

/** Lists, for each member, the times before which requests may be missing from its log. */
function gapsOf({ nodes }: ClusterRequests): object[] {
  return nodes.flatMap(({ id, loss, overflows }) =>
    [
      ...(loss === null ? [] : [loss]),
      ...(overflows.size === 0 ? [] : [{ cause: 'limit', time: Math.max(...overflows.values()) }]),
    ].map(({ cause, time }) => ({ node: id, cause, time: new Date(time).toISOString() })),
  );
}
