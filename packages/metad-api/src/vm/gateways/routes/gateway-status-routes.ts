import { createRoute } from '@hono/zod-openapi';
import { z } from 'zod';
import { DRIVE_STATES } from '../../../client/vm/delivery-vms.ts';
import { ASSIGNMENT_STATES, type AssignmentStatus } from '../../../client/vm/gateway-assignments.ts';
import {
  GATEWAY_PROBLEMS,
  GATEWAY_STATES,
  type GatewayDetails,
  type GatewayNic,
  type GatewayProblem,
  type GatewayStatus,
  type GatewayStatusList,
  type NetworkEnrollment,
} from '../../../client/vm/managed-gateways.ts';
import { ok } from '../../../core/http/problem.ts';
import { documentResponses, FORMAT_QUERY } from '../../../core/manage/base/common.ts';
import { requestKeyOf, WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp, PortContext } from '../../../core/routing/context.ts';
import { FEW_VALUES } from '../../../core/routing/json-shape.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, type ShapeOf } from '../../../core/routing/schemas.ts';
import { inTurns } from '../../../core/scheduler.ts';
import { respondWith, UNRESPONSIVE_NODES } from '../../peer-queries/delivery-answer.ts';
import { gatewayFlag, gatewayKeysIn } from '../../records/gateway-keys.ts';
import { noGateway } from '../assignments/assignment-plan.ts';
import { ASSIGNED_NETWORK } from '../assignments/assignment-schemas.ts';
import type { GatewayParts } from '../status/gateway-parts.ts';
import { readEnrollment } from '../status/refused-vms.ts';

const PROBLEM = z.object({
  kind: z.enum(GATEWAY_PROBLEMS),
  message: z.string(),
} satisfies ShapeOf<GatewayProblem>);

const STATUS = {
  name: z.string(),
  state: z.enum(GATEWAY_STATES),
  problems: z.array(PROBLEM),
  removed: z.boolean().describe('Whether all keys of the gateway are revoked'),
  markedOff: z.iso.datetime().nullable(),
  lastContactMs: z.int().nullable().describe('Milliseconds since the gateway last contacted any node'),
  addresses: z.array(z.string()),
  key: z.string().nullable().describe('The fingerprint of the key that the gateway last used'),
  release: z
    .string()
    .nullable()
    .describe(
      "The gateway's release. If the gateway has sent no report, this field, `guard`, `authorities` and `counts` are null",
    ),
  guard: z.boolean().nullable(),
  authorities: z
    .array(z.string())
    .nullable()
    .describe(
      "The SHA-256 of each CA certificate that the gateway trusts. Empty if it uses the system's CAs",
    ),
  counts: z.object({ served: z.int(), unserved: z.int(), ignored: z.int() }).nullable(),
  assignment: z
    .object({
      state: z.enum(ASSIGNMENT_STATES),
      revision: z.int().describe("The latest revision that changed the gateway's assignment"),
      applied: z
        .int()
        .describe(
          'The revision of the assignments that the gateway has confirmed as applied, or 0 if it has confirmed none',
        ),
      prefer: z.array(z.string()),
    } satisfies ShapeOf<AssignmentStatus>)
    .optional(),
} satisfies ShapeOf<GatewayStatus>;

const NIC = z.object({
  state: z.enum(['served', 'unserved', 'ignored']),
  mac: z.string(),
  network: z.string(),
  vm: z.string(),
  uuid: z.string(),
  tap: z.string(),
  reason: z.string().describe('Why the NIC is not served, or why its VM is not enrolled'),
  host: z.string().nullable(),
  drive: z
    .enum(DRIVE_STATES)
    .optional()
    .describe("The state of the VM's cloud-init drive, if it has a drive"),
} satisfies ShapeOf<GatewayNic>);

const ENROLLMENT = z.object({
  network: z.string(),
  hosts: z.int().describe('The number of enrolled hosts in the network'),
  limit: z.int(),
  nearLimit: z.boolean(),
  refused: z.int().describe('The number of running VMs that cannot be enrolled'),
  examples: z.array(z.object({ vm: z.string(), problem: z.string(), remedy: z.string() })),
} satisfies ShapeOf<NetworkEnrollment>);

const LIST = z.object({
  gateways: z.array(z.object(STATUS)),
  unresponsive: UNRESPONSIVE_NODES,
  enrollment: z.array(ENROLLMENT).optional().describe('The networks that enroll or refuse VMs, if any'),
  revision: z.int().optional().describe('The newest revision of assignments that this node knows'),
  cluster: z.string().optional().describe('The id of the cluster to which `revision` belongs'),
} satisfies ShapeOf<GatewayStatusList>);

const DETAILS = z.object({
  ...STATUS,
  nics: z.array(NIC),
  warnings: z.array(z.string()),
  assigned: z.array(ASSIGNED_NETWORK).optional(),
} satisfies ShapeOf<GatewayDetails>);

const ONE_PATH = '/v1/gateway-status/:name{[^]+}';

/** `/v1/gateway-status`: the condition of the gateways. Reading it needs no quorum. */
export function gatewayStatusRoutes(app: PortApp, parts: GatewayParts): void {
  const { gatewayWatch, feed, freshness } = parts;
  const read = {
    method: 'get' as const,
    tags: ['gateways'],
    ...needs(['read', 'rules']),
    request: { query: queryOf(z.object(FORMAT_QUERY)) },
  };
  const answer = async (c: PortContext, find: () => Promise<object> | object | null) => {
    await gatewayWatch.refresh();
    await gatewayWatch.updateUnservedHosts();
    const problem = freshness.findProblem();
    if (problem !== null) return respond(c, problem);
    const body = await find();
    return body === null
      ? respond(c, noGateway(nameIn(c)))
      : respondWith(c, ok({ body, version: feed.version }));
  };
  const list = createRoute({
    ...read,
    path: '/v1/gateway-status',
    operationId: 'listGatewayStatus',
    summary: 'List the status and the problems of each gateway',
    responses: documentResponses('All gateways, by name', LIST),
  });
  addRoute(app, list, (c) =>
    answer(c, async () => {
      const enrollment = await inTurns(readEnrollment(parts));
      return {
        ...feed.read((view) => gatewayWatch.list(view)),
        ...(enrollment.length > 0 && { enrollment }),
      };
    }),
  );
  const show = createRoute({
    ...read,
    path: ONE_PATH,
    operationId: 'getGatewayStatus',
    summary: 'Show the status of a gateway, with its NICs',
    responses: documentResponses('The gateway', DETAILS),
  });
  addRoute(app, show, (c) => answer(c, () => feed.read((view) => gatewayWatch.show(view, nameIn(c)))));
  markRoute(app, parts);
}

function markRoute(app: PortApp, parts: GatewayParts): void {
  const route = createRoute({
    method: 'put',
    path: ONE_PATH,
    operationId: 'markGateway',
    tags: ['gateways'],
    summary:
      'Mark a gateway as intentionally shut down, or remove the mark. This does not change the data version',
    ...needs(['admin']),
    request: {
      ...WRITE_REQUEST,
      body: jsonBody(z.strictObject({ off: z.boolean('expected true or false') })),
    },
    'x-max-body-values': FEW_VALUES,
    responses: WRITE_RESPONSES,
  });
  addRoute(app, route, async (c) => {
    const problem = await parts.freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    const name = nameIn(c);
    if (!parts.feed.read(gatewayKeysIn).some((key) => key.name === name)) return respond(c, noGateway(name));
    const flag = gatewayFlag(
      'off',
      name,
      c.req.valid('json').off ? await parts.gatewayWatch.newMark(name) : null,
    );
    const requestKey = requestKeyOf(c, c.req.valid('json'));
    return write(c, { operations: [{ type: 'setSettings', settings: [flag] }], requestKey }, parts);
  });
}

function nameIn(c: PortContext): string {
  return c.var.path.slice(1);
}
