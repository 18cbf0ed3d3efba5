import { createRoute } from '@hono/zod-openapi';
import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import type { HostRecord } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { OrphanList } from '../../../client/vm/managed-hosts.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../../core/http/client-name.ts';
import { type Checked, ok, refuse, STOPPING, tooManyRequests } from '../../../core/http/problem.ts';
import { documentResponses, FORMAT_QUERY } from '../../../core/manage/base/common.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { needs, queryOf, type ShapeOf } from '../../../core/routing/schemas.ts';
import { inTurns, nextTurn } from '../../../core/scheduler.ts';
import type { Steps } from '../../../core/steps.ts';
import { conditionOf } from '../../gateways/status/conditions.ts';
import type { GatewayParts } from '../../gateways/status/gateway-parts.ts';
import { ListedVms, type ListFailure } from '../../gateways/status/inventories.ts';
import type { VmLookup } from '../../gateways/status/vm-index.ts';
import { CONDITION, ENROLLED } from '../../hosts/routes/host-documents.ts';
import { respondWith, type VersionedBody } from '../../peer-queries/delivery-answer.ts';
import type { GatewayAccess } from '../../records/gateway-access.ts';

/**
 * Gateways create their lists at different moments, so a VM that moves can be missing from all of them. It would have to
 * move again to be missing from the next round too.
 */
const ROUNDS = 2;
const MAX_OPEN_ROUNDS = 4;
const HOSTS_PER_STEP = 256;
const MAX_LISTED_GATEWAYS = 5;

const ROUTE = createRoute({
  method: 'get',
  path: '/v1/orphans',
  operationId: 'listOrphans',
  tags: ['hosts'],
  summary: 'List the enrolled hosts whose VM no longer exists on any hypervisor',
  description:
    "Queries each gateway for its VMs, which can take 30 seconds. Returns 409 unless all gateways of the hosts' networks send a complete list.",
  ...needs(['rules']),
  request: {
    query: queryOf(
      z.object({ network: z.string().regex(NETWORK_NAME, EXPECTED_NETWORK).optional(), ...FORMAT_QUERY }),
    ),
  },
  responses: documentResponses(
    'The hosts, by network and name',
    z.object({
      hosts: z.array(z.object({ name: z.string(), id: z.string(), enrolled: ENROLLED })),
      enrolled: z.int().describe('How many enrolled hosts were checked'),
      doubtful: z
        .array(z.object({ name: z.string(), condition: CONDITION }))
        .describe('Hosts whose VM might have been deleted or changed'),
      uuidsOnly: z
        .array(z.string())
        .optional()
        .describe(
          'Gateways that list only the UUIDs of their VMs. On these gateways, a stopped VM whose UUID has changed is considered deleted',
        ),
    } satisfies ShapeOf<OrphanList>),
  ),
});

/** `/v1/orphans`: what `metadctl host prune` removes. */
export function orphanRoute(app: PortApp, parts: GatewayParts): void {
  addRoute(app, ROUTE, async (c) => respondWith(c, await findOrphans(c.req.valid('query').network, parts)));
}

/** The version of the response is from before the first query. A removal must be conditional on it. */
async function findOrphans(
  network: string | undefined,
  parts: GatewayParts,
): Promise<Checked<VersionedBody>> {
  const { feed, freshness, inventories, gatewayContacts, gatewayWatch } = parts;
  const problem = await freshness.passBarrier();
  if (problem !== null) return refuse(problem);
  // Only the hosts that exist now are checked. The VM of a later one may be newer than the lists.
  const { version } = feed;
  const hosts = await readEnrolled(network, parts);
  const required = feed.read((view) => gatewaysOf(parts.gateways.keys(view), hosts, network));
  if (required.type === 'problem') return required;
  // A VM may have moved to any hypervisor. Those of other networks don't block the response, but their silence leaves hosts
  // in doubt.
  const installed = feed
    .read((view) => gatewayWatch.list(view))
    .gateways.filter(({ state, removed }) => state !== 'new' && !removed);
  const asked = new Set([...required.value, ...installed.map(({ name }) => name)]);
  const [listed, failed] = [new ListedVms(), new Set<string>()];
  // The report of stopped VMs is a little old, so it is used only in place of an inventory.
  const vms: VmLookup = {
    find: (marks) => [
      ...gatewayContacts.vms
        .find(marks)
        .filter(({ nics, source }) => nics.length > 0 || failed.has(source.name)),
      ...listed.find(marks),
    ],
  };
  const reportsStopped = (name: string) =>
    gatewayContacts.endpoints
      .get(name)
      ?.every(
        ({ report, confirmedAt }) =>
          report?.body.stopped && !report.body.stoppedPartial && gatewayContacts.isRecent(confirmedAt),
      );
  let found: Found = { hosts: [], doubtful: [] };
  for (let round = 0; round < ROUNDS && (round === 0 ? hosts : found.hosts).length > 0; round++) {
    if (inventories.openRounds >= MAX_OPEN_ROUNDS)
      return refuse(tooManyRequests('this node is already querying the gateways for their VMs; try again'));
    const failures = await inventories.collect(asked, listed);
    if (!feed.isLive) return refuse(STOPPING);
    const blocking = failures.filter(({ name }) => required.value.has(name));
    if (blocking.length > 0) return refuse({ reason: 'conflict', message: describeFailures(blocking) });
    for (const { name } of failures) failed.add(name);
    const gatewaysWithoutList = [...failed].filter((name) => !reportsStopped(name));
    found = await inTurns(classify(hosts, vms, gatewaysWithoutList, parts));
  }
  return ok({ body: { ...found, enrolled: hosts.length, uuidsOnly: [...listed.uuidsOnly] }, version });
}

type Found = Required<Pick<OrphanList, 'hosts' | 'doubtful'>>;
type EnrolledHost = HostRecord & OrphanList['hosts'][number];

function* classify(
  all: readonly EnrolledHost[],
  vms: VmLookup,
  gatewaysWithoutList: readonly string[],
  { feed }: GatewayParts,
): Steps<Found> {
  const hosts = [];
  const doubtful = [];
  for (const [at, host] of all.entries()) {
    const { name, id, enrolled } = host;
    const condition = feed.read((view) => conditionOf(view, name, host, vms, gatewaysWithoutList));
    if (condition?.code === 'gone') hosts.push({ name, id, enrolled });
    else if (condition?.remedy) doubtful.push({ name, condition });
    if (at % HOSTS_PER_STEP === HOSTS_PER_STEP - 1) yield;
  }
  return { hosts, doubtful };
}

async function readEnrolled(network: string | undefined, { feed }: GatewayParts): Promise<EnrolledHost[]> {
  const hosts: EnrolledHost[] = [];
  const prefix = network === undefined ? '' : `${network}/`;
  let after: string | undefined;
  do {
    await nextTurn();
    feed.read((view) => {
      const registry = view.registry();
      const rows = registry.names('enrolled', { prefix, after, limit: HOSTS_PER_STEP });
      after = rows[HOSTS_PER_STEP - 1];
      for (const name of rows.map((row) => row.slice(row.indexOf('/') + 1))) {
        const host = registry.host(name);
        if (host?.enrolled) hosts.push({ ...host, name, enrolled: host.enrolled });
      }
    });
  } while (after !== undefined);
  return hosts;
}

/** A gateway is required even if its key has expired, or if it is marked as off: its hypervisor may still have VMs. */
function gatewaysOf(
  all: readonly GatewayAccess[],
  hosts: readonly EnrolledHost[],
  network: string | undefined,
): Checked<Set<string>> {
  const homes = network === undefined ? hosts.map(({ enrolled }) => enrolled.network) : [network];
  const networks = new Set([
    ...homes,
    ...hosts.flatMap(({ addresses }) => addresses.filter(isMacClient).map(networkNameOf)),
  ]);
  const keys = all.filter((key) => [...networks].some((one) => key.reads(one)));
  const lonely = [...new Set(homes)].find((one) => !keys.some((key) => key.reads(one)));
  if (lonely === undefined) return ok(new Set(keys.map(({ name }) => name)));
  const message = `the network ${lonely} has no gateway that could list its VMs; check the network name, or remove the network's hosts with metadctl host remove`;
  return refuse({ reason: 'conflict', message });
}

function describeFailures(failures: readonly ListFailure[]): string {
  const more =
    failures.length > MAX_LISTED_GATEWAYS ? `; and ${failures.length - MAX_LISTED_GATEWAYS} more` : '';
  const named = failures
    .slice(0, MAX_LISTED_GATEWAYS)
    .map(({ name, problem }) =>
      problem === null
        ? `${name} has sent no list of its VMs to this node`
        : `${name} can't list all VMs: ${JSON.stringify(problem)}`,
    );
  const advice = failures.some(({ problem }) => problem === null)
    ? '. Each gateway must be connected to this node. Remove a retired gateway with metadctl gateway remove'
    : '';
  return `not all gateways have listed their VMs: ${named.join('; ')}${more}${advice}`;
}
