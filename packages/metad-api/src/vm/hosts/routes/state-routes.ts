import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import { CLAIM_STEPS } from '../../../client/claim.ts';
import { REFUSAL_CAUSES } from '../../../client/vm/delivery-guests.ts';
import {
  type FleetStates,
  HOST_LIST_SORTS,
  HOST_STATES,
  type HostStanding,
  type RosterHost,
  type RosterPage,
  STATE_FILTERS,
  type StateCounts,
} from '../../../client/vm/delivery-states.ts';
import { DRIVE_STATES, type HostVm, REBOOT_STATES } from '../../../client/vm/delivery-vms.ts';
import type { ManagedHost } from '../../../client/vm/managed-hosts.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../../core/http/client-name.ts';
import { type Checked, ok } from '../../../core/http/problem.ts';
import {
  cursorOf,
  documentAnswer,
  documentResponses,
  LIMIT,
  nameIn,
  pageSize,
  READ_QUERY,
} from '../../../core/manage/base/common.ts';
import { type Document, documentOf, record } from '../../../core/render/document.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs, queryOf, type ShapeOf, SWITCH } from '../../../core/routing/schemas.ts';
import type { Steps } from '../../../core/steps.ts';
import type { DeliveryParts } from '../../delivery/delivery-parts.ts';
import type { GuestStates } from '../../delivery/states/guest-states.ts';
import { findRows, type HostListQuery, needsStates } from '../../delivery/states/host-page.ts';
import { addressesIn } from '../../delivery/states/host-scan.ts';
import { MAX_TENANTS } from '../../delivery/states/state-counts.ts';
import type { GatewayContacts } from '../../gateways/status/gateway-contacts.ts';
import { vmOfHost } from '../../gateways/status/reboots.ts';
import { MAX_NETWORKS, PROFILE } from '../../networks/networks.ts';
import { CAUSES, respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import { parseWithSchema } from '../../peer-queries/parse-json.ts';
import { addReadRoute } from '../../records/record-requests.ts';
import { HOST, HostReader } from './host-documents.ts';
import { MAX_SEARCH_CHARACTERS } from './host-read-routes.ts';

const QUERIED_AT = z.iso.datetime().describe('When the cluster members were queried');
const COUNTS = z.object({
  hosts: z.int(),
  served: z.int(),
  refused: z.int(),
  silent: z.int(),
  failed: z
    .int()
    .describe('The number of guests, in any state, that report that they could not apply a change'),
  causes: CAUSES,
} satisfies ShapeOf<StateCounts>);

type NetworkCounts = FleetStates['networks'][number];

const STATES = createRoute({
  method: 'get',
  path: '/v1/states',
  operationId: 'countStates',
  tags: ['hosts'],
  summary:
    'Count the served, refused, silent (no recent request) and failed hosts of each network, on all nodes',
  ...needs(['read', 'rules']),
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: documentResponses(
    'The counts, as of the time in `surveyed`',
    z
      .object({
        total: COUNTS,
        networks: z.array(
          COUNTS.extend({ name: z.string() } satisfies ShapeOf<Omit<NetworkCounts, keyof StateCounts>>),
        ),
        withoutHost: z
          .array(
            z.object({ network: z.string(), refused: z.int() } satisfies ShapeOf<
              FleetStates['withoutHost'][number]
            >),
          )
          .describe('The number of refused addresses without a host in each network, highest first'),
        tenants: z.array(z.string()).describe(`The names of up to ${MAX_TENANTS} tenants`),
        truncated: z.boolean().describe(`Whether there are more than ${MAX_NETWORKS} networks`),
        surveyed: QUERIED_AT,
        silent: UNRESPONSIVE_NODES,
      } satisfies ShapeOf<FleetStates>)
      .meta({ id: 'FleetStates' }),
  ),
});

const HOST_STATUS = z.object({
  state: z.enum(HOST_STATES),
  cause: z.enum(REFUSAL_CAUSES).nullable().describe('Why the guest is refused'),
  asked: z.iso.datetime().nullable().describe('When the guest was last served or refused'),
  failure: z
    .object({ version: z.int(), step: z.enum(CLAIM_STEPS), path: z.string() } satisfies ShapeOf<
      NonNullable<HostStanding['failure']>
    >)
    .nullable(),
} satisfies ShapeOf<HostStanding>);

const HOST_VM = z.object({
  gateway: z.string(),
  name: z.string().describe("The hypervisor's name for the VM. May contain arbitrary text"),
  uuid: z.string().nullable(),
  product: z.string().nullable().describe('The SMBIOS product name. May contain arbitrary text'),
  drive: z
    .enum(DRIVE_STATES)
    .optional()
    .describe(
      "Whether the VM's cloud-init drive has metad's snippet, which makes the guest fetch its boot files from metad. Absent without a drive",
    ),
  reboot: z
    .enum(REBOOT_STATES)
    .describe('Whether a cloud-init guest can safely reboot while the cluster is unreachable'),
  cause: z.string().nullable().describe('Why `reboot` is `at-risk` or `unknown`'),
  remedy: z.string().nullable(),
} satisfies ShapeOf<HostVm>);

/** The fields that the host list adds to a host. The others are those of `HOST`, which is declared with `/v1/hosts`. */
type AddedToHost = Omit<RosterHost, keyof ManagedHost>;
type PageOfAdded = Omit<RosterPage, 'hosts'> & { readonly hosts: readonly AddedToHost[] };

const SORT_KEY = z.tuple([z.string(), z.string()]);
const TEXT = z.string().max(MAX_SEARCH_CHARACTERS, `expected at most ${MAX_SEARCH_CHARACTERS} characters`);
const oneOf = <const Words extends readonly string[]>(words: Words) =>
  z.enum(words, `expected one of ${words.join(', ')}`).optional();

const HOST_LIST = createRoute({
  ...STATES,
  path: '/v1/roster',
  operationId: 'listRoster',
  summary: 'List hosts with the state of their guests, filtered and sorted',
  request: {
    query: queryOf(
      z.object({
        name: TEXT.optional().describe('The exact name of one host'),
        search: TEXT.optional().describe(
          'A case-insensitive substring of the name, of an address or of the instance id',
        ),
        network: z.string().regex(NETWORK_NAME, EXPECTED_NETWORK).optional(),
        tenant: TEXT.optional(),
        profile: PROFILE.optional(),
        state: oneOf(STATE_FILTERS),
        reboot: oneOf(REBOOT_STATES),
        sort: oneOf(HOST_LIST_SORTS),
        order: oneOf(['asc', 'desc']),
        natural: SWITCH.describe('Sorts numbers in names by value, so that web-2 comes before web-10'),
        limit: LIMIT.optional(),
        cursor: z
          .string()
          .refine(
            (cursor) => parseWithSchema(SORT_KEY, nameIn(cursor)) !== null,
            'expected the cursor of a page',
          )
          .optional(),
        ...READ_QUERY,
      }),
    ),
  },
  responses: documentResponses(
    'A page of hosts',
    z
      .object({
        hosts: z.array(
          HOST.extend({
            standing: HOST_STATUS.nullable().describe(
              'The status of the guest. Null until the cluster members have been queried once',
            ),
            vm: HOST_VM.optional().describe("The host's running VM, if a gateway reports one"),
          } satisfies ShapeOf<AddedToHost>),
        ),
        cursor: z.string().nullable(),
        total: z
          .int()
          .optional()
          .describe('The number of matching hosts on all pages. Absent with the default sort order'),
        surveyed: QUERIED_AT.nullable(),
        silent: UNRESPONSIVE_NODES,
      } satisfies ShapeOf<PageOfAdded>)
      .meta({ id: 'RosterPage' }),
  ),
});

/**
 * Adds `/v1/states`, which counts hosts by their state, and `/v1/roster`, the host list. Both join the present hosts
 * with what all members have recently said about their guests. All requests share that result.
 */
export function stateRoutes(app: PortApp, parts: DeliveryParts): void {
  const { feed, guestCounter, scans, gatewayContacts } = parts;
  addReadRoute(app, STATES, parts, async (c) => {
    return respondWith(c, ok({ body: await guestCounter.countHosts(), version: feed.version }));
  });
  addReadRoute(app, HOST_LIST, parts, async (c) => {
    const { name, search, network, tenant, profile, state, reboot, sort, order, natural, limit, cursor } =
      c.req.valid('query');
    const after = cursor === undefined ? null : parseWithSchema(SORT_KEY, nameIn(cursor));
    const query: HostListQuery = {
      name,
      search,
      network,
      tenant,
      profile,
      state,
      reboot,
      sort,
      descending: order === 'desc',
      natural: natural === 'true',
      after,
      limit: pageSize(limit),
    };
    const states = await (needsStates(query) ? guestCounter.states.any() : guestCounter.states.atOnce());
    const page = await scans.run(c.var.http, function* ({ view, version }) {
      const document = yield* readHostListPage(view, query, states, gatewayContacts);
      if (document.type === 'problem') return document;
      const headers = { 'Cache-Control': 'no-store' };
      return ok(documentAnswer(document.value, c.var.form, { version, headers }));
    });
    return respond(c, c.var.findWithdrawal() ?? (page.type === 'ok' ? page.value : page.problem));
  });
}

/** Builds a page of the host list. `states` is null while the members have not responded yet. */
function* readHostListPage(
  view: StateView,
  query: HostListQuery,
  states: GuestStates | null,
  vms: GatewayContacts,
): Steps<Checked<Document>> {
  const { rows, total } = yield* findRows(view, query, states, vms);
  const reader = new HostReader(view, vms.vms);
  const hosts: Document[] = [];
  for (const { sortKey, host: stored } of rows) {
    if (hosts.length === query.limit || reader.isPageFull) break;
    const host = yield* reader.host(sortKey[1]);
    if (host.type === 'problem') return host;
    const standing = states?.formatStatus(states.statusOf(addressesIn(stored, query.network))) ?? null;
    const vm = vmOfHost(view, sortKey[1], stored, vms);
    const row = new Map(host.value as ReadonlyMap<string, Document>).set('standing', documentOf(standing));
    hosts.push(vm === null ? row : row.set('vm', documentOf(vm)));
  }
  const cursor =
    hosts.length < rows.length ? cursorOf(JSON.stringify(rows[hosts.length - 1]?.sortKey)) : null;
  return ok(
    record({
      hosts,
      cursor,
      ...(total !== null && { total }),
      surveyed: states?.queriedAt ?? null,
      silent: documentOf(states?.unresponsive ?? []),
    }),
  );
}
