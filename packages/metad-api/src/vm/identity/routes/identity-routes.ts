import { createRoute } from '@hono/zod-openapi';
import {
  type IssuerCommand,
  type KeySet,
  keyExpiry,
  readKeySet,
  type SigningKey,
} from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type {
  IdentityState,
  IssuerSettings,
  ManagedKey,
  RotationBody,
} from '../../../client/vm/managed-identity.ts';
import { answerOf } from '../../../core/http/answer.ts';
import { badRequest, type Problem } from '../../../core/http/problem.ts';
import {
  documentAnswer,
  documentResponses,
  type ManageParts,
  READ_QUERY,
} from '../../../core/manage/base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { type Document, record } from '../../../core/render/document.ts';
import { problemAnswer } from '../../../core/render/render.ts';
import { clusterTimeOf } from '../../../core/replica.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { NoExtras } from '../../../core/routing/client-types.ts';
import type { PortApp, PortContext } from '../../../core/routing/context.ts';
import { FEW_VALUES } from '../../../core/routing/json-shape.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, response, type ShapeOf } from '../../../core/routing/schemas.ts';
import {
  ALGORITHM,
  CONFIGURATION_PATH,
  ISSUER,
  issuerWarnings,
  jwkSet,
  KEY_SET_PATH,
  keysInSigningOrder,
  MAX_ROTATION_SECONDS,
  openidConfiguration,
  publishedKeys,
  seconds,
} from '../issuer.ts';

const IDENTITY = z
  .object({
    settings: z
      .object({
        issuer: z.string(),
        algorithms: z.array(ALGORITHM),
        lifetime: z.int(),
        rotation: z.int(),
      } satisfies ShapeOf<NonNullable<IdentityState['settings']>>)
      .nullable()
      .describe("The issuer's settings. null if identity tokens are turned off"),
    keys: z.array(
      z.object({
        id: z.string(),
        node: z.int(),
        algorithm: ALGORITHM,
        state: z.enum(['next', 'signing', 'retired']),
        published: z.iso.datetime(),
        signsUntil: z.iso.datetime(),
        expires: z.iso.datetime().describe('When the key is removed from the published key set'),
      } satisfies ShapeOf<ManagedKey>),
    ),
  } satisfies ShapeOf<IdentityState>)
  .meta({ id: 'Identity' });

const READ = createRoute({
  method: 'get',
  path: '/v1/identity',
  operationId: 'getIdentity',
  tags: ['identity'],
  summary: 'Show the issuer of identity tokens, and its keys',
  ...needs(['read', 'rules']),
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: documentResponses('The settings and the keys', IDENTITY),
});
const request = WRITE_REQUEST;
const TURN_OFF = createRoute({
  method: 'delete',
  path: '/v1/identity',
  operationId: 'deleteIdentity',
  tags: ['identity'],
  summary: 'Turn identity tokens off, and withdraw all signing keys',
  ...needs(['admin']),
  request,
  responses: WRITE_RESPONSES,
});
ISSUER.shape satisfies ShapeOf<IssuerSettings> & NoExtras<typeof ISSUER, IssuerSettings>;
const SET = createRoute({
  ...TURN_OFF,
  method: 'put',
  operationId: 'putIdentity',
  summary: "Turn identity tokens on, or replace the issuer's settings",
  request: { ...request, body: jsonBody(ISSUER) },
  'x-max-body-values': FEW_VALUES,
});
const ROTATION = z.strictObject({
  after: seconds(0, MAX_ROTATION_SECONDS)
    .default(60)
    .describe('How many more seconds the current keys may be used for signing'),
} satisfies ShapeOf<RotationBody>);
const ROTATE = createRoute({
  ...SET,
  method: 'post',
  path: '/v1/identity/rotate',
  operationId: 'rotateKeys',
  summary: 'Replace all signing keys. Tokens that were already issued stay valid',
  request: { ...request, body: jsonBody(ROTATION) },
});
const WITHDRAW = createRoute({
  ...TURN_OFF,
  path: '/v1/identity/keys/:id',
  operationId: 'withdrawKey',
  summary:
    'Withdraw a signing key, or all keys if the id is "all". Tokens signed with a withdrawn key become invalid',
});

const OFF: Problem = {
  reason: 'notFound',
  message:
    'identity is off, so the cluster issues no identity tokens; an admin can run metadctl identity setup',
};

/**
 * `/v1/identity`: the settings and signing keys of the issuer, which is the cluster in its role of signing identity
 * tokens. Also adds the documents with which others verify those tokens.
 */
export function identityRoutes(app: PortApp, parts: ManageParts): void {
  const { freshness, feed, replica } = parts;
  addRoute(app, READ, async (c) => {
    const { http, search, form } = c.var;
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return respond(c, problem);
    const now = clusterTimeOf(replica);
    return respond(
      c,
      feed.read((view, version) =>
        documentAnswer(identityDocument(readKeySet(view), now), form, { version }),
      ),
    );
  });
  const change = async (
    c: PortContext,
    command: IssuerCommand,
    warnings: string[] = [],
  ): Promise<Response> => {
    const problem = await freshness.passBarrier();
    return problem === null ? write(c, { operations: [command], warnings }, parts) : respond(c, problem);
  };
  addRoute(app, SET, (c) => {
    const {
      issuer: url,
      algorithms,
      lifetime: lifetimeSeconds,
      rotation: rotationSeconds,
    } = c.req.valid('json');
    const issuer = { url, algorithms: [...new Set(algorithms)], lifetimeSeconds, rotationSeconds };
    return change(c, { type: 'setIssuer', issuer }, issuerWarnings(url));
  });
  addRoute(app, TURN_OFF, (c) => change(c, { type: 'setIssuer', issuer: null }));
  addRoute(app, ROTATE, (c) => change(c, { type: 'retireKeys', afterSeconds: c.req.valid('json').after }));
  addRoute(app, WITHDRAW, async (c) => {
    const id = c.var.path.slice(1);
    if (!/^(?:[0-9a-f]{32}|all)$/.test(id))
      return respond(c, badRequest('expected the id of a key, or "all"'));
    // An empty id withdraws all keys.
    return await change(c, { type: 'withdrawKey', id: id === 'all' ? '' : id });
  });
  discoveryRoutes(app, parts);
}

/**
 * The OpenID configuration and the key set, which anybody may read. They are not on the metadata port, where every path
 * is a path of the data. There, either these routes would make the data at their paths unreadable, or somebody who
 * writes data could replace the key set.
 */
function discoveryRoutes(app: PortApp, { freshness, feed, replica }: ManageParts): void {
  const routes = [
    [CONFIGURATION_PATH, 'getOpenidConfiguration', 'The OpenID configuration of the issuer'],
    [KEY_SET_PATH, 'getKeySet', 'The public keys that verify identity tokens'],
  ] as const;
  for (const [path, operationId, summary] of routes) {
    // Not tied: OpenID Connect and RFC 7517 define these documents, so the schema is any object, and not a type of the
    // typed client.
    const responses = { 200: response(summary, { 'application/json': z.record(z.string(), z.unknown()) }) };
    const route = createRoute({
      method: 'get',
      path,
      operationId,
      tags: ['identity'],
      summary,
      security: [],
      responses,
    });
    addRoute(app, route, async (c) => {
      // The read barrier brings this node up to date. So its response has each key that has signed a token, and no key that
      // was withdrawn.
      const problem = await freshness.passBarrier();
      if (problem !== null) return respond(c, problem);
      const keySet = feed.read(readKeySet);
      const keys = publishedKeys(keySet, clusterTimeOf(replica));
      // While identity is off, the key set is empty and not an error. After an error, verifiers would keep their cached
      // keys.
      const document =
        path === KEY_SET_PATH ? jwkSet(keys) : keySet.issuer && openidConfiguration(keySet.issuer, keys);
      // The version tells the typed client that this 404 is not a proxy's.
      if (document === null) return respond(c, problemAnswer(OFF, c.var.form, feed.version));
      const body = JSON.stringify(document);
      return respond(c, answerOf({ form: { format: 'json', pretty: false }, body, version: feed.version }));
    });
  }
}

function identityDocument(keySet: KeySet, now: number): Document {
  const { issuer } = keySet;
  const keys = publishedKeys(keySet, now).sort((a, b) => a.node - b.node || a.published - b.published);
  const stateOf = (key: SigningKey) => {
    if (key.signsUntil <= now) return 'retired';
    return keysInSigningOrder(keys, key, now)[0] === key ? 'signing' : 'next';
  };
  return record({
    settings:
      issuer &&
      record({
        issuer: issuer.url,
        algorithms: issuer.algorithms,
        lifetime: issuer.lifetimeSeconds,
        rotation: issuer.rotationSeconds,
      }),
    keys: keys.map((key) =>
      record({
        id: key.id,
        node: key.node,
        algorithm: key.algorithm,
        state: stateOf(key),
        published: new Date(key.published).toISOString(),
        signsUntil: new Date(key.signsUntil).toISOString(),
        expires: new Date(keyExpiry(key)).toISOString(),
      }),
    ),
  });
}
