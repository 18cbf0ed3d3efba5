import { createRoute } from '@hono/zod-openapi';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { FleetActivity, FleetCounts, HostActivity } from '../../../client/vm/delivery-activity.ts';
import { type Checked, ok } from '../../../core/http/problem.ts';
import { answerDocument, documentResponses, READ_QUERY } from '../../../core/manage/base/common.ts';
import type { Document } from '../../../core/render/document.ts';
import { documentOf } from '../../../core/render/document.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { needs, queryOf, type ShapeOf } from '../../../core/routing/schemas.ts';
import { inTurns } from '../../../core/scheduler.ts';
import { compareUtf8, sorted } from '../../../core/sort.ts';
import { QUERY_COST, StepMeter, type Steps } from '../../../core/steps.ts';
import { MAX_NETWORKS, readNetwork } from '../../networks/networks.ts';
import { respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import { addReadRoute } from '../../records/record-requests.ts';
import { machineOf } from '../../request-log/former-records.ts';
import type { DeliveryParts } from '../delivery-parts.ts';
import type { SeenClient } from '../peer-queries/cluster-requests.ts';

const MAX_IDS = 100;
/** SQLite counts this many names in the time that one leaf takes to read. */
const NAMES_PER_LEAF = 8;
/** The number of names that one database query counts or reads. */
const NAMES_PER_QUERY = { counted: 4096, read: 512 };

const COUNTS = createRoute({
  method: 'get',
  path: '/v1/fleet',
  operationId: 'countFleet',
  tags: ['hosts'],
  summary: 'Count the hosts and ranges, in total and by network',
  ...needs(['read', 'rules']),
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: documentResponses(
    'The networks that have hosts, ranges or settings, by name',
    z
      .object({
        hosts: z.int(),
        ranges: z.int(),
        networks: z.array(
          z.object({ name: z.string(), hosts: z.int(), ranges: z.int() } satisfies ShapeOf<
            FleetCounts['networks'][number]
          >),
        ),
        truncated: z.boolean().describe(`Whether there are more than ${MAX_NETWORKS} networks`),
      } satisfies ShapeOf<FleetCounts>)
      .meta({ id: 'FleetCounts' }),
  ),
});

const HOST_ACTIVITY = z.object({
  id: z.string(),
  name: z.string(),
  asked: z.iso
    .datetime()
    .nullable()
    .describe("The time of the host's last request in any node's request log"),
  status: z.int().nullable().describe('The HTTP status of the last request'),
  waiting: z.boolean().describe('Whether the host has an open long poll or stream'),
  reported: z.iso.datetime().nullable().describe('When the guest reported its boot'),
  mayReport: z.boolean().describe("Whether one of the host's networks allows boot reports"),
} satisfies ShapeOf<HostActivity>);
const IDS = z
  .string()
  .refine((ids) => ids.split(',').length <= MAX_IDS, `expected at most ${MAX_IDS} ids`)
  .describe('The ids of hosts, separated by commas');
const ACTIVITY = createRoute({
  ...COUNTS,
  path: '/v1/activity',
  operationId: 'getActivity',
  summary:
    'Show when the given hosts last sent a request to any node, and whether they have reported their boot',
  request: { query: queryOf(z.object({ ids: IDS, ...READ_QUERY })) },
  responses: documentResponses(
    'Unknown ids are left out',
    z
      .object({
        hosts: z.array(HOST_ACTIVITY),
        complete: z
          .boolean()
          .describe('False if a cluster member did not respond, or has lost part of its request log'),
        silent: UNRESPONSIVE_NODES,
      } satisfies ShapeOf<FleetActivity>)
      .meta({ id: 'FleetActivity' }),
  ),
});

/**
 * Adds `/v1/fleet`, which counts hosts and ranges, and `/v1/activity`, which tells when some hosts last contacted any
 * member.
 */
export function activityRoutes(app: PortApp, parts: DeliveryParts): void {
  const { feed, deliveryTracker, scheduler } = parts;
  addReadRoute(app, COUNTS, parts, (c) => answerDocument(c, scheduler, 'fleet', countHostsAndRanges));
  addReadRoute(app, ACTIVITY, parts, async (c) => {
    const ids = [...new Set(c.req.valid('query').ids.split(','))];
    const found = feed.read((view) => ids.flatMap((id) => hostWith(view, id)));
    const clusterRequests = deliveryTracker.clusterRequests();
    const seen = await clusterRequests.ofClients(
      found.flatMap(({ addresses }) => addresses),
      found.map(({ machine }) => machine),
    );
    const hosts = await inTurns(listActivity(found, seen, feed));
    const complete = clusterRequests.nodes.every(
      ({ failureReason, loss, overflows }) => failureReason === null && loss === null && overflows.size === 0,
    );
    const body = { hosts, complete, silent: clusterRequests.unresponsiveNodes() };
    return respondWith(c, ok({ body, version: feed.version }));
  });
}

function* countHostsAndRanges(view: StateView): Steps<Checked<Document>> {
  const registry = view.registry();
  const meter = new StepMeter();
  const networks = new Map<string, { readonly name: string; hosts: number; ranges: number }>();
  let truncated = false;
  const countsOf = (name: string) => {
    const counts = networks.get(name) ?? { name, hosts: 0, ranges: 0 };
    if (networks.has(name) || networks.size < MAX_NETWORKS) networks.set(name, counts);
    else truncated = true;
    return counts;
  };
  // The index `member` has a row NETWORK/HOST for each host of a network. Each round counts one network, and then skips
  // past its rows.
  for (let after = ''; !truncated;) {
    const [name] = registry.names('member', { after, limit: 1 })[0]?.split('/') ?? [];
    if (name === undefined) break;
    countsOf(name).hosts = yield* countNames(view, { kind: 'member', prefix: `${name}/` }, meter);
    after = `${name}/\u{10ffff}`;
  }
  let ranges = 0;
  for (const kind of ['range', 'network'] as const)
    for (let after: string | undefined = ''; after !== undefined; yield) {
      const names = registry.names(kind, { after, limit: NAMES_PER_QUERY.read });
      for (const name of names)
        if (kind === 'range') countsOf(networkNameOf(name)).ranges += 1;
        else countsOf(name);
      if (kind === 'range') ranges += names.length;
      after = names[NAMES_PER_QUERY.read - 1];
    }
  const hosts = yield* countNames(view, { kind: 'host', prefix: '' }, meter);
  const listed = yield* sorted([...networks.values()], (a, b) => compareUtf8(a.name, b.name));
  return ok(documentOf({ hosts, ranges, networks: listed, truncated }));
}

function* countNames(
  view: StateView,
  { kind, prefix }: { readonly kind: 'host' | 'member'; readonly prefix: string },
  meter: StepMeter,
): Steps<number> {
  for (let total = 0, after: string | undefined; ;) {
    const { count, last } = view.registry().span(kind, { prefix, after, limit: NAMES_PER_QUERY.counted });
    total += count;
    if (meter.shouldYieldAfter(2 * QUERY_COST + count / NAMES_PER_LEAF)) yield;
    if (last === null || count < NAMES_PER_QUERY.counted) return total;
    after = last;
  }
}

interface FoundHost {
  readonly id: string;
  readonly name: string;
  /** See `machineOf`. */
  readonly machine: string;
  readonly addresses: readonly string[];
  readonly networks: readonly string[];
}

function hostWith(view: StateView, id: string): FoundHost[] {
  const registry = view.registry();
  return registry.hostsBy('id', id.toWellFormed(), { limit: 1 }).flatMap((name) => {
    const host = registry.host(name);
    if (host === undefined) return [];
    return { id, name, machine: machineOf(name, host), addresses: host.addresses, networks: host.networks };
  });
}

function* listActivity(
  hosts: readonly FoundHost[],
  seen: ReadonlyMap<string, SeenClient>,
  feed: DeliveryParts['feed'],
): Steps<HostActivity[]> {
  const meter = new StepMeter();
  const listed: HostActivity[] = [];
  for (const host of hosts) {
    listed.push(feed.read((view) => activityOf(view, host, seen)));
    if (meter.shouldYieldAfter(QUERY_COST * (2 + host.addresses.length + host.networks.length))) yield;
  }
  return listed;
}

function activityOf(
  view: StateView,
  { id, name, machine, addresses, networks }: FoundHost,
  seen: ReadonlyMap<string, SeenClient>,
): HostActivity {
  const registry = view.registry();
  // Requests from before the host had the address were another machine's, unless they are still open.
  const requests = addresses.flatMap((address) => {
    const since = registry.binding(address)?.since ?? Number.POSITIVE_INFINITY;
    return seen.get(address)?.requests.filter(({ version, open }) => version >= since || open > 0) ?? [];
  });
  const fromFormerAddresses = seen.get(machine)?.requests ?? [];
  const [last] = [...requests, ...fromFormerAddresses].sort((a, b) => b.time - a.time);
  const boot = registry.report(name)?.boot;
  return {
    id,
    name,
    asked: last ? new Date(last.time).toISOString() : null,
    status: last?.status || null,
    waiting: requests.some(({ open }) => open > 0),
    reported: boot ? new Date(boot.time).toISOString() : null,
    mayReport: networks.some((network) => readNetwork(view, network)?.reports),
  };
}
