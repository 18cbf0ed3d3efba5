import { createRoute } from '@hono/zod-openapi';
import { networkNameOf, type StateView } from '@metad/kv-store/internal';
import { MAX_HOST_PROFILES, UNSET_NETWORK } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { ManagedNetwork } from '../../client/vm/managed-networks.ts';
import type { NetworkSettings } from '../../client/vm/network-settings.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../core/http/client-name.ts';
import { tagHeaders } from '../../core/http/headers.ts';
import { advised, badRequest, type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import {
  answerDocument,
  documentAnswer,
  documentForm,
  documentResponses,
  pageSchema,
  READ_QUERY,
  WRITE_QUERY,
} from '../../core/manage/base/common.ts';
import { CONDITIONAL_HEADERS, conditionsAt } from '../../core/manage/write/conditions.ts';
import { WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext, Result } from '../../core/routing/context.ts';
import { FEW_VALUES } from '../../core/routing/json-shape.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, type ShapeOf, SWITCH, wholeNumber } from '../../core/routing/schemas.ts';
import { nextTurn } from '../../core/scheduler.ts';
import type { Steps } from '../../core/steps.ts';
import { MAX_NETWORKS, networkShape, readNetwork, tokensDropped } from '../networks/networks.ts';
import { addReadRoute, ensureReadable, findOtherName } from '../records/record-requests.ts';
import { keyCommands } from '../sessions/policy.ts';
import type { SessionRouteParts } from '../sessions/session-parts.ts';

const NETWORK_PATH = '/v1/networks/:name{[^]+}';
const RECORDS_PER_STEP = 128;

const NAMED_NETWORK = z
  .object({ name: z.string(), ...networkShape(UNSET_NETWORK) } satisfies ShapeOf<ManagedNetwork>)
  .meta({ id: 'Network' });
const NAME = z
  .string()
  .optional()
  .describe("The network's name. If present, it must match the name in the URL");
const BODY = z.strictObject({ ...networkShape(UNSET_NETWORK), name: NAME });
const PATCH_BODY = z.strictObject({ ...networkShape({}), name: NAME });
const PAGE = pageSchema('networks', NAMED_NETWORK).meta({ id: 'NetworkPage' });
const PAGE_QUERY = z.object({
  ...READ_QUERY,
  limit: wholeNumber({ min: 1, max: 1000 }, 'expected 1 to 1000 networks').optional(),
  cursor: z.string().regex(NETWORK_NAME, 'expected the cursor of the previous page').optional(),
  // Clients of 0.11.0 send `hold=true`. Delete this parameter once 0.11.0 is not supported.
  hold: SWITCH.describe('Has no effect'),
});

/** `/v1/networks`: the settings of networks. A network needs no settings to have addresses. */
export function networkRoutes(app: PortApp, parts: SessionRouteParts): void {
  listRoute(app, parts);
  showRoute(app, parts);
  writeRoutes(app, parts);
}

function listRoute(app: PortApp, parts: SessionRouteParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/networks',
    operationId: 'listNetworks',
    tags: ['networks'],
    summary: 'List the networks that have settings',
    ...needs(['read', 'rules']),
    request: { query: queryOf(PAGE_QUERY) },
    responses: documentResponses('A page of networks, sorted by name', PAGE),
  });
  addReadRoute(app, route, parts, (c) => {
    const { limit = 100, cursor = '' } = c.req.valid('query');
    return answerDocument(c, parts.scheduler, `networks ${limit} ${cursor}`, (view) =>
      readPage(view, { after: cursor, limit }),
    );
  });
}

function* readPage(
  view: StateView,
  { after, limit }: { readonly after: string; readonly limit: number },
): Steps<Checked<Document>> {
  const names = view.registry().names('network', { after, limit: limit + 1 });
  const networks: Document[] = [];
  for (const name of names.slice(0, limit))
    if (networks.push(record({ name, ...readNetwork(view, name) })) % RECORDS_PER_STEP === 0) yield;
  return ok(record({ networks, cursor: names.length > limit ? (names[limit - 1] ?? null) : null }));
}

function showRoute(app: PortApp, parts: SessionRouteParts): void {
  const route = createRoute({
    method: 'get',
    path: NETWORK_PATH,
    operationId: 'getNetwork',
    tags: ['networks'],
    summary: 'Show the settings of a network',
    ...needs(['read', 'rules']),
    request: { query: queryOf(z.object(READ_QUERY)) },
    responses: documentResponses('The settings', NAMED_NETWORK),
  });
  addRoute(app, route, async (c) => {
    const name = nameIn(c);
    if (name.type === 'problem') return respond(c, name.problem);
    const form = documentForm(c.var.form);
    const show = (view: StateView): Result => {
      const [network, version] = [readNetwork(view, name.value), view.version()];
      if (network === undefined)
        return { reason: 'notFound', message: `the network ${name.value} has no settings` };
      const headers = tagHeaders(version, form.format);
      return documentAnswer(record({ name: name.value, ...network }), form, { version, headers });
    };
    return respond(c, (await ensureReadable(c.var, parts)) ?? parts.feed.read(show));
  });
}

function writeRoutes(app: PortApp, parts: SessionRouteParts): void {
  const common = { path: NETWORK_PATH, tags: ['networks'], ...needs(['admin']), responses: WRITE_RESPONSES };
  const request = { query: WRITE_QUERY, headers: CONDITIONAL_HEADERS };
  const put = createRoute({
    ...common,
    method: 'put',
    operationId: 'setNetwork',
    summary: 'Replace the settings of a network',
    request: { ...request, body: jsonBody(BODY) },
    'x-max-body-values': FEW_VALUES,
  });
  const patch = createRoute({
    ...put,
    method: 'patch',
    operationId: 'patchNetwork',
    summary: 'Change some settings of a network',
    description: 'Omitted settings stay unchanged, or get their defaults if the network has no settings.',
    request: { ...request, body: jsonBody(PATCH_BODY) },
  });
  const remove = createRoute({
    ...common,
    method: 'delete',
    operationId: 'deleteNetwork',
    summary: 'Remove the settings of a network. Its hosts and ranges stay',
    request,
  });
  const set = async (
    c: PortContext,
    headers: z.output<typeof CONDITIONAL_HEADERS>,
    network: NetworkSettings | null,
    isPreview: boolean,
  ) => {
    const name = nameIn(c);
    if (name.type === 'problem') return respond(c, name.problem);
    const conditions = conditionsAt(headers, { tree: 'network', path: c.var.path });
    if (conditions.type === 'problem') return respond(c, conditions.problem);
    const problem =
      (await parts.freshness.passBarrier()) ?? (network && (await findConflict(name.value, network, parts)));
    if (problem !== null) return respond(c, problem);
    // An empty value removes the settings.
    const command = {
      type: 'setNetwork',
      name: name.value,
      value: network ? JSON.stringify(network) : '',
    } as const;
    const sessionKeyCommands = network?.session ? keyCommands(parts.sessions.policy) : [];
    return write(
      c,
      { operations: [command, ...sessionKeyCommands], preconditions: conditions.value, isPreview },
      parts,
    );
  };
  const path = '/v1/networks-preview/:name{[^]+}';
  const previews = [
    parts.previews.routeOf(put, { path, operationId: 'previewSetNetwork' }),
    parts.previews.routeOf(patch, { path, operationId: 'previewPatchNetwork' }),
  ];
  for (const route of [put, patch, ...previews]) {
    addRoute(app, route, async (c) => {
      const { name, ...network } = c.req.valid('json');
      const nameMismatch = findOtherName('name', name, c.var.path.slice(1));
      return nameMismatch === null
        ? await set(c, c.req.valid('header'), network, route.path === path)
        : respond(c, nameMismatch);
    });
  }
  for (const route of [remove, parts.previews.routeOf(remove, { path, operationId: 'previewDeleteNetwork' })])
    addRoute(app, route, (c) => set(c, c.req.valid('header'), null, route !== remove));
}

function nameIn(c: PortContext): Checked<string> {
  const name = c.var.path.slice(1);
  return NETWORK_NAME.test(name)
    ? ok(name)
    : refuse(badRequest(`${JSON.stringify(name)}: ${EXPECTED_NETWORK}`));
}

/**
 * Returns a problem if there are too many networks, or if Neutron's proxy would serve clients that need session tokens,
 * which that proxy drops. A concurrent write can get past these checks. The metadata port then refuses Neutron's
 * requests for those clients.
 */
async function findConflict(
  name: string,
  changes: NetworkSettings,
  parts: SessionRouteParts,
): Promise<Problem | null> {
  if ((changes.enroll?.length ?? 0) > MAX_HOST_PROFILES)
    return badRequest(`enroll: a host can have at most ${MAX_HOST_PROFILES} profiles`);
  const before = parts.networks.get(name);
  if (before === undefined && parts.networks.size >= MAX_NETWORKS)
    return badRequest(`at most ${MAX_NETWORKS} networks can have settings`);
  // Concurrent writes may have left a conflict. It must not block a `PATCH` of other settings, which may remove a
  // proxy.
  if (changes.neutron === undefined && changes.session === undefined) return null;
  const network = { ...UNSET_NETWORK, ...before, ...changes };
  if (!network.neutron) return null;
  const { standard, clients } = parts.sessions.policy;
  if (network.session === 'required') return tokensDropped(name, '"session"');
  if (network.session === null && standard === 'required')
    return advised(tokensDropped(name, 'the default mode'), 'add "session": "off"', 'sessionOff');
  if (before?.neutron) return null;
  for (const [client, mode] of clients)
    if (mode === 'required' && networkNameOf(client) === name) return tokensDropped(name, client);
  const host = await findHostRequiringTokens(name, parts);
  return host === undefined ? null : tokensDropped(name, `the host ${host}`);
}

async function findHostRequiringTokens(
  network: string,
  { feed }: SessionRouteParts,
): Promise<string | undefined> {
  let after: string | undefined;
  do {
    await nextTurn();
    const found = feed.read((view) => {
      const registry = view.registry();
      const hosts = registry.hostsBy('member', network, { after, limit: RECORDS_PER_STEP });
      after = hosts[RECORDS_PER_STEP - 1];
      return hosts.find((host) => registry.session(host) === 'required');
    });
    if (found !== undefined) return found;
  } while (after !== undefined);
  return undefined;
}
