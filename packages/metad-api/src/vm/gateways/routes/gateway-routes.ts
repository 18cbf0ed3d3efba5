import { createPublicKey } from 'node:crypto';
import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import { type AssignedNetwork, specOf } from '../../../client/vm/gateway-assignments.ts';
import type { GatewayListBody, ManagedGatewayKey, NewGateway } from '../../../client/vm/managed-gateways.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../../core/http/client-name.ts';
import { badRequest, type Checked, ok, refuse } from '../../../core/http/problem.ts';
import { answerDocument, documentResponses, READ_QUERY } from '../../../core/manage/base/common.ts';
import { requestKeyOf, WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { type Document, record } from '../../../core/render/document.ts';
import { clusterTimeOf } from '../../../core/replica.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp } from '../../../core/routing/context.ts';
import { FEW_VALUES } from '../../../core/routing/json-shape.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, type ShapeOf } from '../../../core/routing/schemas.ts';
import { compareUtf8 } from '../../../core/sort.ts';
import type { Steps } from '../../../core/steps.ts';
import { checkExpiry, EXPECTED_EXPIRY } from '../../../extensions/credentials/expiry.ts';
import { confirmRepeat, REVOCATION_REQUEST } from '../../../extensions/credentials/revocation.ts';
import { readNetwork } from '../../networks/networks.ts';
import {
  fingerprintOf,
  type GatewayKey,
  gatewayFlag,
  gatewayKeysIn,
  hasExpired,
  MAX_GATEWAY_KEYS,
  revocationOf,
  storedGatewayKey,
} from '../../records/gateway-keys.ts';
import { EXPECTED_GATEWAY, GATEWAY_NAME } from '../../records/gateway-protocol.ts';
import { noGateway } from '../assignments/assignment-plan.ts';
import {
  ASSIGNED_NETWORK,
  ASSIGNMENT_CHANGE,
  ASSIGNMENT_RESULT,
  MANAGED_BRIDGES,
  MAX_CHANGE_VALUES,
} from '../assignments/assignment-schemas.ts';
import { AssignmentWriter } from '../assignments/assignment-writer.ts';
import { disruptionsOfKey, disruptionsOfRevocation } from '../assignments/disruptions.ts';
import { findTakenByAssignment } from '../assignments/own-segments.ts';
import type { GatewayParts } from '../status/gateway-parts.ts';
import { formatList } from '../status/gateway-problems.ts';

/** Every list and every write of these routes reads the networks of all keys. */
const MAX_NETWORKS = 256;

const EXPECTED_KEY = 'expected an Ed25519 public key as PEM';
const EXPECTED_NETWORKS = `expected a list of 1 to ${MAX_NETWORKS} networks`;

const BODY = z.strictObject({
  networks: z
    .array(z.string(EXPECTED_NETWORK).regex(NETWORK_NAME, EXPECTED_NETWORK), EXPECTED_NETWORKS)
    .max(MAX_NETWORKS, EXPECTED_NETWORKS)
    .describe('The networks whose VMs the gateway may serve. May be empty if managedBridges is set'),
  segments: z
    .array(ASSIGNED_NETWORK, 'expected a list')
    .max(MAX_NETWORKS, `expected at most ${MAX_NETWORKS} items`)
    .optional()
    .describe(
      'The bridges and VLANs of the networks in `networks`. Assignments of other networks to these bridges and VLANs are then refused',
    ),
  managedBridges: MANAGED_BRIDGES,
  publicKey: z.string(EXPECTED_KEY).max(1024, EXPECTED_KEY).describe('Ed25519, as PEM'),
  expires: z.string(EXPECTED_EXPIRY).max(64, EXPECTED_EXPIRY).nullable().default(null),
} satisfies ShapeOf<NewGateway>);

const GATEWAY = z
  .object({
    name: z.string(),
    networks: z.array(z.string()),
    managedBridges: MANAGED_BRIDGES,
    fingerprint: z.string().describe('The SHA-256 of the public key (SPKI), in hex'),
    created: z.iso.datetime(),
    expires: z.iso.datetime().nullable(),
    warnings: z
      .array(z.string())
      .optional()
      .describe(
        'Only when a key is added: warnings about bridges and VLANs that the new key omits, or moves to another tenant',
      ),
  } satisfies ShapeOf<ManagedGatewayKey>)
  .meta({ id: 'Gateway' });
const LIST = z.object({ gateways: z.array(GATEWAY) } satisfies ShapeOf<GatewayListBody>);

const GATEWAY_PATH = '/v1/gateways/:name{[^]+}';

/** `/v1/gateways`: the keys with which hypervisors may request metadata for the NICs of some networks. */
export function gatewayRoutes(app: PortApp, parts: GatewayParts): void {
  listRoute(app, parts);
  const writer = new AssignmentWriter(parts);
  addKeyRoute(app, parts, writer);
  assignRoute(app, parts, writer);
  removeRoute(app, parts);
}

function listRoute(app: PortApp, { freshness, scheduler }: GatewayParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/gateways',
    operationId: 'listGateways',
    tags: ['gateways'],
    summary: 'List the keys of the gateways',
    // The list has only public keys. It shows who may request metadata for the hosts of a network, as the network's
    // settings do, so it needs the same scopes.
    ...needs(['read', 'rules']),
    request: { query: queryOf(z.object(READ_QUERY)) },
    responses: documentResponses('All keys, sorted by gateway name and then by age', LIST),
  });
  addRoute(app, route, async (c) => {
    const problem = await freshness.ensure(c.var.http, c.var.search, 'linearizable');
    return problem === null ? answerDocument(c, scheduler, 'gateways', listKeys) : respond(c, problem);
  });
}

function addKeyRoute(app: PortApp, parts: GatewayParts, writer: AssignmentWriter): void {
  const route = createRoute({
    method: 'put',
    path: GATEWAY_PATH,
    operationId: 'addGateway',
    tags: ['gateways'],
    summary: 'Register a public key for a gateway. Its earlier keys stay valid',
    ...needs(['admin']),
    request: { ...WRITE_REQUEST, body: jsonBody(BODY) },
    'x-max-body-values': FEW_VALUES + 4 * MAX_NETWORKS,
    responses: documentResponses('The key', GATEWAY),
  });
  addRoute(app, route, async (c) => {
    const now = clusterTimeOf(parts.replica);
    const wanted = readKey(c.var.path.slice(1), c.req.valid('json'), now);
    if (wanted.type === 'problem') return respond(c, wanted.problem);
    const problem = await parts.freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    if (parts.feed.read((view) => hasLeftAssignment(view, wanted.value.name, parts))) {
      // Each change drops the assignments of removed gateways, even an empty one.
      const dropped = await writer.write(c, { gateways: [] });
      if ('reason' in dropped) return respond(c, dropped);
    }
    await parts.gatewayWatch.refresh();
    const stored = parts.feed.read(sortedKeys);
    const key = keyToStore(wanted.value, stored);
    if (key.type === 'problem') return respond(c, key.problem);
    const assignments = parts.feed.read((view) => parts.gateways.assignments(view));
    const taken = findTakenByAssignment(key.value, stored, assignments);
    if (taken !== null) return respond(c, taken);
    // Otherwise expired keys would add up when keys are changed regularly.
    const expired = stored.filter((one) => one.name === key.value.name && hasExpired(one, now));
    const revocation = parts.feed.read((view) => revocationOf(view, expired, now));
    const settings = [...revocation, storedGatewayKey(key.value)];
    const others = stored.filter((one) => one !== key.value);
    const document = show(
      key.value,
      parts.feed.read((view) => disruptionsOfKey(view, key.value, others, parts)),
    );
    const requestKey = requestKeyOf(c, c.req.valid('json'));
    return write(c, { operations: [{ type: 'setSettings', settings }], document, requestKey }, parts);
  });
}

/** Whether a new gateway would inherit the assignment of a removed one with the same name. */
function hasLeftAssignment(view: StateView, name: string, { gateways }: GatewayParts): boolean {
  const isAssigned = gateways.assignments(view).assignees.get(name)?.slot !== undefined;
  return isAssigned && !gatewayKeysIn(view).some((key) => key.name === name);
}

function assignRoute(app: PortApp, parts: GatewayParts, writer: AssignmentWriter): void {
  const route = createRoute({
    method: 'patch',
    path: '/v1/gateways',
    operationId: 'assignGateways',
    tags: ['gateways'],
    summary: 'Change the networks and the preferred nodes of gateways, in one write',
    description:
      'Returns 409 if a bridge or VLAN is assigned to another network, or if a gateway has not yet confirmed the withdrawal of that network.',
    ...needs(['admin']),
    request: { ...WRITE_REQUEST, body: jsonBody(ASSIGNMENT_CHANGE) },
    'x-max-body-values': MAX_CHANGE_VALUES,
    responses: documentResponses(
      'The change is stored. The gateways apply it within seconds',
      ASSIGNMENT_RESULT,
    ),
  });
  addRoute(app, route, async (c) => {
    const problem = await parts.freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    // A gateway may have confirmed a withdrawal only to other nodes.
    await parts.gatewayWatch.refresh();
    return respond(c, await writer.write(c, c.req.valid('json'), c.req.valid('header')['idempotency-key']));
  });
}

/** A revocation must not wait for other writes, so it leaves the assignment to `AssignmentDraft.dropRemoved`. */
function removeRoute(app: PortApp, parts: GatewayParts): void {
  const route = createRoute({
    method: 'delete',
    path: GATEWAY_PATH,
    operationId: 'removeGateway',
    tags: ['gateways'],
    summary: 'Revoke all keys of a gateway, or with keep=newest all but its newest key',
    ...needs(['admin']),
    request: REVOCATION_REQUEST,
    responses: WRITE_RESPONSES,
  });
  addRoute(app, route, async (c) => {
    // Keys that were added on other nodes must be revoked, too.
    const problem = await parts.freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    const name = c.var.path.slice(1);
    const keys = parts.feed.read(sortedKeys).filter((key) => key.name === name);
    const { keep } = c.req.valid('query');
    const requestKey = requestKeyOf(c, keep);
    const confirmation = confirmRepeat(c, requestKey, parts);
    if (confirmation !== null) return confirmation;
    if (keys.length === 0) return respond(c, noGateway(name));
    const revoked = keep === undefined ? keys : keys.slice(0, -1);
    const now = clusterTimeOf(parts.replica);
    const settings = parts.feed.read((view) => revocationOf(view, revoked, now));
    if (revoked === keys) settings.push(gatewayFlag('heard', name, null), gatewayFlag('off', name, null));
    const warnings = parts.feed.read((view) => [...warningsOfRevocation(view, revoked, parts)]);
    warnings.push(...disruptionsOfRevocation(revoked, parts.gatewayContacts));
    const assigned = parts.feed.read((view) => parts.gateways.assignments(view).networksOf(name));
    if (revoked === keys && assigned.length > 0)
      warnings.push(
        formatList(
          `if you add the gateway ${name} again, you must assign its networks again:`,
          assigned.map(specOf),
        ),
      );
    return write(c, { operations: [{ type: 'setSettings', settings }], warnings, requestKey }, parts);
  });
}

/** Warns of each network that enrolls, and loses its last gateway. */
function* warningsOfRevocation(
  view: StateView,
  revoked: readonly GatewayKey[],
  { gateways, replica }: GatewayParts,
): Iterable<string> {
  const valid = gateways.keys(view).filter((key) => !hasExpired(key, clusterTimeOf(replica)));
  const { gone = [], kept = [] } = Object.groupBy(valid, (key) =>
    revoked.some(({ fingerprint }) => fingerprint === key.fingerprint) ? 'gone' : 'kept',
  );
  for (const name of new Set([
    ...gone.flatMap(({ networks }) => networks),
    ...gateways.assignments(view).byNetwork.keys(),
  ])) {
    const isLost = gone.some((key) => key.reads(name)) && !kept.some((key) => key.reads(name));
    if (isLost && readNetwork(view, name)?.enroll?.length)
      yield `the network ${name} has no gateway now, so new VMs in it cannot be enrolled; add a gateway with metadctl gateway add`;
  }
}

function readKey(name: string, body: z.output<typeof BODY>, now: number): Checked<GatewayKey> {
  if (!GATEWAY_NAME.test(name)) return refuse(badRequest(`${JSON.stringify(name)}: ${EXPECTED_GATEWAY}`));
  const managedBridges = [...new Set(body.managedBridges)].sort();
  if (body.networks.length + managedBridges.length === 0)
    return refuse(badRequest(`networks: ${EXPECTED_NETWORKS}, unless there are managedBridges`));
  const fingerprint = readFingerprint(body.publicKey);
  if (fingerprint === null) return refuse(badRequest(`publicKey: ${EXPECTED_KEY}`));
  const expiry = checkExpiry(body.expires, now);
  if (expiry.type === 'problem') return expiry;
  return ok({
    fingerprint,
    name,
    networks: [...new Set(body.networks)].sort(),
    ...(managedBridges.length > 0 && { managedBridges }),
    ...(body.segments && { segments: body.segments }),
    createdAt: now,
    expiresAt: expiry.value,
  });
}

function readFingerprint(pem: string): string | null {
  // Node.js would also take a private key, which must never leave the operator's machine.
  if (!pem.trimStart().startsWith('-----BEGIN PUBLIC KEY-----')) return null;
  try {
    const key = createPublicKey(pem);
    return key.asymmetricKeyType === 'ed25519' ? fingerprintOf(key) : null;
  } catch {
    return null;
  }
}

/** A stored key never changes, so an open connection keeps the name and the networks with which it was admitted. */
function keyToStore(wanted: GatewayKey, stored: readonly GatewayKey[]): Checked<GatewayKey> {
  const conflict = (message: string) => refuse({ reason: 'conflict', message });
  const same = stored.find(({ fingerprint }) => fingerprint === wanted.fingerprint);
  if (same !== undefined) {
    const isRepeated =
      same.name === wanted.name &&
      same.networks.join() === wanted.networks.join() &&
      same.managedBridges?.join() === wanted.managedBridges?.join() &&
      // Segments are optional, in a stored key and in a request.
      (!same.segments || !wanted.segments || textOf(same.segments) === textOf(wanted.segments)) &&
      !hasExpired(same, wanted.createdAt);
    return isRepeated
      ? ok(same)
      : conflict(`the gateway ${same.name} has this key already; generate a new key`);
  }
  if (stored.length >= MAX_GATEWAY_KEYS)
    return conflict(
      `the cluster has reached its limit of ${MAX_GATEWAY_KEYS} gateway keys; remove some with metadctl gateway remove`,
    );
  // If the cluster's time has gone back, `keep=newest` must still keep this key.
  const earlier = stored.filter(({ name }) => name === wanted.name).map(({ createdAt }) => createdAt + 1);
  return ok({ ...wanted, createdAt: Math.max(wanted.createdAt, ...earlier) });
}

function textOf(segments: readonly AssignedNetwork[]): string {
  return segments.map(specOf).sort().join(' ');
}

function sortedKeys(view: StateView): GatewayKey[] {
  return gatewayKeysIn(view).sort((a, b) => compareUtf8(a.name, b.name) || a.createdAt - b.createdAt);
}

function* listKeys(view: StateView): Steps<Checked<Document>> {
  const keys = sortedKeys(view);
  yield;
  return ok(record({ gateways: keys.map((key) => show(key)) }));
}

function show(
  { name, networks, managedBridges, fingerprint, createdAt, expiresAt }: GatewayKey,
  warnings: readonly string[] = [],
): Document {
  const expires = expiresAt === null ? null : new Date(expiresAt).toISOString();
  return record({
    name,
    networks,
    ...(managedBridges && { managedBridges }),
    fingerprint,
    created: new Date(createdAt).toISOString(),
    expires,
    ...(warnings.length > 0 && { warnings }),
  });
}
