import { createRoute } from '@hono/zod-openapi';
import { z } from 'zod';
import type { SessionChange } from '../../client/dry-runs.ts';
import { clientInAnySpelling } from '../../core/http/client-name.ts';
import { type Problem, tooLarge } from '../../core/http/problem.ts';
import { documentAnswer, documentResponses, READ_QUERY } from '../../core/manage/base/common.ts';
import { requestKeyOf, WRITE_REQUEST, WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp, PortContext } from '../../core/routing/context.ts';
import { FEW_VALUES } from '../../core/routing/json-shape.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, type ShapeOf } from '../../core/routing/schemas.ts';
import { warningsOfRequiredTokens } from '../enrollment/checks/next-vms.ts';
import { findSessionProblem, tokensDropped } from '../networks/networks.ts';
import { MODE, type PolicyChange, settingsFor } from '../sessions/policy.ts';
import type { SessionRouteParts } from '../sessions/session-parts.ts';

/** Each node keeps the modes of all clients in memory. */
const MAX_CLIENTS = 10_000;

// Not tied: the typed client has no method for `GET /v1/sessions`, and so no type to compare this schema with.
const SESSIONS = z
  .object({
    default: MODE,
    clients: z.record(z.string(), MODE),
    withoutToken: z
      .array(z.object({ client: z.string(), requests: z.int(), lastSeen: z.iso.datetime() }))
      .describe('Clients that this node has seen without a valid token, the latest first'),
  })
  .meta({ id: 'Sessions' });
const CLIENT = z.string().refine((text) => clientInAnySpelling(text.trim()) !== null);
const CHANGE = z.strictObject({
  default: MODE.optional().describe(
    'The default session mode. It applies unless the client, its host or its network has its own mode',
  ),
  clients: z
    .record(CLIENT, MODE.nullable(), {
      error: ({ code }) =>
        code === 'invalid_key' ? 'expected an IP address, or ADDRESS@NETWORK' : undefined,
    })
    .default({})
    .describe(
      "Session modes by client address. null removes a client's mode. Unlisted clients stay unchanged",
    ),
  newKey: z
    .boolean()
    .default(false)
    .describe('Whether to replace the signing key, which invalidates all existing session tokens'),
} satisfies ShapeOf<SessionChange>);

/**
 * `/v1/sessions`: which clients of the metadata port need a session token, as in EC2's IMDSv2. A client's mode says
 * whether it does. `standard` in the policy is the default mode.
 */
export function sessionRoutes(app: PortApp, parts: SessionRouteParts): void {
  const { freshness, sessions, feed } = parts;
  const read = createRoute({
    method: 'get',
    path: '/v1/sessions',
    operationId: 'getSessions',
    tags: ['sessions'],
    summary: 'Show which clients need a session token, and which ones this node has seen without one',
    ...needs(['admin']),
    request: { query: queryOf(z.object(READ_QUERY)) },
    responses: documentResponses(
      'The session modes, and the clients that were seen without a valid token',
      SESSIONS,
    ),
  });
  addRoute(app, read, async (c) => {
    const { http, search, form } = c.var;
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return respond(c, problem);
    const { standard, clients } = sessions.policy;
    const withoutToken = sessions.clientsWithoutToken
      .list()
      .map((seen) => record({ ...seen, lastSeen: new Date(seen.lastSeen).toISOString() }));
    const document = record({ default: standard, clients, withoutToken });
    return respond(c, documentAnswer(document, form, { version: feed.version }));
  });
  const set = createRoute({
    method: 'put',
    path: '/v1/sessions',
    operationId: 'setSessions',
    tags: ['sessions'],
    summary: 'Change which clients need a session token',
    ...needs(['admin']),
    request: { ...WRITE_REQUEST, body: jsonBody(CHANGE) },
    'x-max-body-values': MAX_CLIENTS + FEW_VALUES,
    responses: WRITE_RESPONSES,
  });
  for (const route of [
    set,
    parts.previews.routeOf(set, { path: '/v1/sessions-preview', operationId: 'previewSetSessions' }),
  ])
    addRoute(app, route, (c) =>
      setSessions(c, { body: c.req.valid('json'), isPreview: route !== set }, parts),
    );
}

async function setSessions(
  c: PortContext,
  { body, isPreview }: { readonly body: z.output<typeof CHANGE>; readonly isPreview: boolean },
  parts: SessionRouteParts,
): Promise<Response> {
  const { freshness, sessions } = parts;
  // This node may not know the present signing key yet. Generating a second one would invalidate all tokens.
  const problem = await freshness.ensure(c.var.http, null, 'linearizable');
  if (problem !== null) return respond(c, problem);
  const { key, clients, standard } = sessions.policy;
  const change = changeOf(body, { hasKey: key !== null });
  const names = new Set([...clients.keys(), ...change.clients.map(([client]) => client)]);
  if (names.size > MAX_CLIENTS) {
    const excess = tooLarge(
      `at most ${MAX_CLIENTS} clients can have a session mode of their own; change the default mode (the field "default") instead`,
    );
    return respond(c, excess);
  }
  const conflict = findConflict(change, parts);
  if (conflict !== null) return respond(c, conflict);
  const operation = { type: 'setSettings', settings: settingsFor(change) } as const;
  const becomesRequired = change.standard === 'required' && standard !== 'required';
  const warnings = becomesRequired ? warningsOfRequiredTokens(parts.networks) : [];
  const requestKey = isPreview ? '' : requestKeyOf(c, body);
  return write(c, { operations: [operation], warnings, isPreview, requestKey }, parts);
}

/** Returns a problem if tokens would be required behind Neutron's proxy, which drops them. */
function findConflict(
  { standard, clients }: PolicyChange,
  { feed, networks }: SessionRouteParts,
): Problem | null {
  for (const name of standard === 'required' ? networks.neutron : [])
    if (networks.get(name)?.session === null)
      return tokensDropped(name, 'the default mode', '; first set "session": "off" for that network');
  const requiringTokens = clients.flatMap(([client, mode]) => (mode === 'required' ? client : []));
  return feed.read((view) => findSessionProblem(view, requiringTokens, 'required'));
}

function changeOf(
  { default: standard, clients, newKey }: z.output<typeof CHANGE>,
  { hasKey }: { readonly hasKey: boolean },
): PolicyChange {
  return {
    standard,
    clients: Object.entries(clients).map(([name, mode]) => [clientInAnySpelling(name.trim()) ?? name, mode]),
    hasNewKey: newKey || !hasKey,
  };
}
