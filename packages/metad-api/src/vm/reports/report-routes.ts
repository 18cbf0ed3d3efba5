import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store/internal';
import { addressMembers, type Reported } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { HostReport } from '../../client/vm/managed-reports.ts';
import { type Checked, ok, refuse } from '../../core/http/problem.ts';
import {
  cursorOf,
  documentAnswer,
  documentResponses,
  nameIn,
  pageSchema,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import { needs, queryOf, type ShapeOf } from '../../core/routing/schemas.ts';
import type { DeliveryParts } from '../delivery/delivery-parts.ts';
import { PAGE_QUERY } from '../hosts/routes/host-read-routes.ts';
import { readNetwork } from '../networks/networks.ts';
import { noSuchHost } from '../records/host-conflicts.ts';
import { addReadRoute } from '../records/record-requests.ts';
import type { BootReport } from './report-body.ts';

/**
 * A page is small, because it is read in one turn of the event loop. Reads in several turns share their responses among
 * requests at the same version. That would be wrong here, because a new report does not change the version.
 */
const MAX_PAGE = 100;

const ORIGIN = {
  time: z.iso.datetime(),
  address: z.string().describe('The address that sent the report'),
} satisfies ShapeOf<Pick<NonNullable<HostReport['boot']>, 'time' | 'address'>>;
const REPORT = z
  .object({
    name: z.string(),
    instanceId: z.string(),
    addresses: z.array(z.string()),
    macs: z.array(z.string()).optional(),
    allowed: z.boolean().describe('Whether one of the networks of the host allows reports'),
    boot: z
      .object({
        ...ORIGIN,
        hostname: z.string(),
        fqdn: z.string(),
        keys: z.array(z.string()),
      } satisfies ShapeOf<NonNullable<HostReport['boot']>>)
      .nullable()
      .describe("From cloud-init's phone_home. The keys are the SSH host keys"),
    password: z
      .object({ ...ORIGIN, encrypted: z.string() } satisfies ShapeOf<NonNullable<HostReport['password']>>)
      .nullable(),
  } satisfies ShapeOf<HostReport>)
  .meta({ id: 'Report' });

const LIST = createRoute({
  method: 'get',
  path: '/v1/reports',
  operationId: 'listReports',
  tags: ['hosts'],
  summary: 'List the reports that guests have posted after booting, in byte order of the host names',
  ...needs(['read', 'rules']),
  request: { query: queryOf(PAGE_QUERY) },
  responses: documentResponses('A page of reports', pageSchema('reports', REPORT).meta({ id: 'ReportPage' })),
});
const SHOW = createRoute({
  ...LIST,
  path: '/v1/reports/:name',
  operationId: 'getReport',
  summary: "Read the SSH host keys and the password that a host's guest has posted. Missing parts are null",
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: documentResponses('The report', REPORT),
});
const RESET = createRoute({
  ...SHOW,
  method: 'delete',
  operationId: 'deleteReport',
  summary:
    "Remove the SSH host keys and the password that a host's guest has posted, so that the guest can post them again",
  ...needs(['rules']),
  request: WRITE_REQUEST,
  responses: WRITE_RESPONSES,
});

/** `/v1/reports`: the SSH host keys and passwords that guests have posted after their boot. */
export function reportRoutes(app: PortApp, parts: DeliveryParts): void {
  const answer = (c: PortContext, read: (view: StateView) => Checked<Document>): Response => {
    const [found, version] = parts.feed.read((view, at) => [read(view), at] as const);
    if (found.type === 'problem') return respond(c, found.problem);
    return respond(
      c,
      documentAnswer(found.value, c.var.form, { version, headers: { 'Cache-Control': 'no-store' } }),
    );
  };
  addReadRoute(app, LIST, parts, (c) => answer(c, (view) => ok(readPage(view, c.req.valid('query')))));
  addReadRoute(app, SHOW, parts, (c) => answer(c, (view) => readReport(view, c.var.path.slice(1))));
  addRoute(app, RESET, async (c) => {
    const problem = await parts.freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    return write(c, { operations: [{ type: 'deleteReport', name: c.var.path.slice(1) }] }, parts);
  });
}

function readPage(view: StateView, query: z.output<typeof PAGE_QUERY>): Document {
  const registry = view.registry();
  const limit = Math.min(query.limit ?? MAX_PAGE, MAX_PAGE);
  const names = registry.names('report', { after: query.cursor && nameIn(query.cursor), limit: limit + 1 });
  const reports = names
    .slice(0, limit)
    .filter((name) => registry.report(name) !== undefined)
    .map((name) => readReport(view, name))
    .flatMap((one) => (one.type === 'ok' ? [one.value] : []));
  return record({ reports, cursor: names.length > limit ? cursorOf(names[limit - 1] ?? '') : null });
}

function readReport(view: StateView, name: string): Checked<Document> {
  const registry = view.registry();
  const host = registry.host(name);
  if (host === undefined) return refuse(noSuchHost(name));
  const { boot, password } = registry.report(name) ?? {};
  return ok(
    record({
      name,
      instanceId: registry.instanceIdOf(host),
      ...addressMembers(host.addresses),
      allowed: host.networks.some((network) => readNetwork(view, network)?.reports),
      boot: boot ? record({ ...originOf(boot), ...(JSON.parse(boot.value) as BootReport) }) : null,
      password: password ? record({ ...originOf(password), encrypted: password.value }) : null,
    }),
  );
}

function originOf({ time, address }: Reported) {
  return { time: new Date(time).toISOString(), address };
}
