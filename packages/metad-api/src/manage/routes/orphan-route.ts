import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store';
import { ENROLLMENT_LEVEL, type HostRecord } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { OrphanList } from '../../client/managed-hosts.ts';
import { gatewayKeysIn } from '../../credentials/gateway-keys.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../http/client-name.ts';
import { type Checked, ok, refuse, tooManyRequests, unavailable } from '../../http/problem.ts';
import { addRoute } from '../../routing/add-route.ts';
import type { PortApp } from '../../routing/context.ts';
import { needs, queryOf, response, type ShapeOf } from '../../routing/schemas.ts';
import { nextTurn } from '../../steps.ts';
import { documentContent, FORMAT_QUERY, type ManageParts } from '../base/common.ts';
import { respondWith, type VersionedBody } from '../base/delivery-answer.ts';
import { ENROLLED } from '../hosts/host-documents.ts';
import { levelTooLow } from '../hosts/level.ts';

/**
 * Gateways make their lists at different moments, so a VM that moves can be missing from all of them. It would have to
 * move again to be missing from the next round too.
 */
const ROUNDS = 2;
const MAX_OPEN_ROUNDS = 4;
const HOSTS_PER_STEP = 256;
const NAMED_GATEWAYS = 5;

const ROUTE = createRoute({
  method: 'get',
  path: '/v1/orphans',
  operationId: 'listOrphans',
  tags: ['hosts'],
  summary: 'List the enrolled hosts whose VM no hypervisor has any more',
  description:
    'Asks each gateway of their networks for its VMs, which can take 30 seconds. Answers 409 unless all send a complete list.',
  ...needs(['rules']),
  request: {
    query: queryOf(
      z.object({ network: z.string().regex(NETWORK_NAME, EXPECTED_NETWORK).optional(), ...FORMAT_QUERY }),
    ),
  },
  responses: {
    200: response(
      'The hosts, by network and name',
      documentContent(
        z.object({
          hosts: z.array(z.object({ name: z.string(), id: z.string(), enrolled: ENROLLED })),
          enrolled: z.int().describe('How many enrolled hosts were checked'),
        } satisfies ShapeOf<OrphanList>),
      ),
    ),
  },
});

/** `/v1/orphans`: what `metadctl host prune` removes. */
export function orphanRoute(app: PortApp, parts: ManageParts): void {
  addRoute(app, ROUTE, async (c) => respondWith(c, await findOrphans(c.req.valid('query').network, parts)));
}

/** The version of the answer is from before the first question. A removal must be conditional on it. */
async function findOrphans(network: string | undefined, parts: ManageParts): Promise<Checked<VersionedBody>> {
  const { feed, freshness, inventories, heardGateways } = parts;
  const problem = await freshness.passBarrier();
  if (problem !== null) return refuse(problem);
  if (feed.read((view) => view.featureLevel()) < ENROLLMENT_LEVEL)
    return refuse(levelTooLow({ feature: 'enrollment', level: ENROLLMENT_LEVEL }));
  // Only the hosts that exist now count. The VM of a later one may be newer than the lists.
  const { version } = feed;
  const hosts = await readEnrolled(network, parts);
  const networks = new Set(network === undefined ? hosts.map(({ enrolled }) => enrolled.network) : [network]);
  const gateways = feed.read((view) => gatewaysOf(view, networks));
  if (gateways.type === 'problem') return gateways;
  const missing = new Set(hosts.map(({ enrolled }) => enrolled.uuid));
  for (let round = 0; round < ROUNDS && missing.size > 0; round++) {
    if (inventories.openRounds >= MAX_OPEN_ROUNDS)
      return refuse(tooManyRequests('this node is already asking the gateways for their VMs; try again'));
    const failures = await inventories.collect(gateways.value, missing);
    if (!feed.isLive) return refuse(unavailable('this node is stopping'));
    if (failures.length > 0) return refuse({ reason: 'conflict', message: describeFailures(failures) });
  }
  // A VM may run behind a gateway of another network. And one without a UUID may be the VM of the host that has its NIC.
  const withoutUuid: string[] = [];
  for (const sender of [...heardGateways.senders.values()].flat())
    if (heardGateways.isRecent(sender.confirmedAt))
      for (const [nic, { uuid }] of sender.report?.served ?? [])
        if (uuid === '') withoutUuid.push(nic);
        else missing.delete(uuid);
  const spared = feed.read((view) => new Set(withoutUuid.map((nic) => view.registry().binding(nic)?.host)));
  const orphans = hosts.filter(({ name, enrolled }) => missing.has(enrolled.uuid) && !spared.has(name));
  const body = { hosts: orphans, enrolled: hosts.length };
  return ok({ body, version });
}

async function readEnrolled(
  network: string | undefined,
  { feed }: ManageParts,
): Promise<OrphanList['hosts']> {
  const hosts: OrphanList['hosts'][number][] = [];
  const prefix = network === undefined ? '' : `${network}/`;
  let after: string | undefined;
  do {
    await nextTurn();
    feed.read((view) => {
      const registry = view.registry();
      const rows = registry.names('enrolled', { prefix, after, limit: HOSTS_PER_STEP });
      after = rows[HOSTS_PER_STEP - 1];
      for (const name of rows.map((row) => row.slice(row.indexOf('/') + 1))) {
        const { id, enrolled }: Partial<HostRecord> = registry.host(name) ?? {};
        if (id !== undefined && enrolled !== undefined) hosts.push({ name, id, enrolled });
      }
    });
  } while (after !== undefined);
  return hosts;
}

/** A gateway counts even if its key has expired, or if it is marked as off: its hypervisor may still have VMs. */
function gatewaysOf(view: StateView, networks: ReadonlySet<string>): Checked<Set<string>> {
  const keys = gatewayKeysIn(view).filter((key) => key.networks.some((one) => networks.has(one)));
  const served = new Set(keys.flatMap((key) => key.networks));
  const lonely = [...networks].find((one) => !served.has(one));
  if (lonely === undefined) return ok(new Set(keys.map(({ name }) => name)));
  const message = `the network ${lonely} has no gateway that could list its VMs; check its name, or use metadctl host remove`;
  return refuse({ reason: 'conflict', message });
}

function describeFailures(failures: readonly string[]): string {
  const more = failures.length > NAMED_GATEWAYS ? `; and ${failures.length - NAMED_GATEWAYS} more` : '';
  return `not all gateways have listed their VMs: ${failures.slice(0, NAMED_GATEWAYS).join('; ')}${more}. Each must run, have release 0.7.0, and use this node. Remove one that is gone for good with metadctl gateway remove`;
}
