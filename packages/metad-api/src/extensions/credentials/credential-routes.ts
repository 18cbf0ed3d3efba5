import { createRoute } from '@hono/zod-openapi';
import { ROOT, type StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type {
  CreatedCredentialBody,
  CredentialListBody,
  CredentialScopes,
  ManagedCredential,
  NewCredential,
  OwnCredentialBody,
} from '../../client/managed-credentials.ts';
import {
  type Credential,
  type Identity,
  SCOPES,
  settingOfCertificate,
} from '../../core/credentials/credential.ts';
import { EXPECTED_NETWORK, NETWORK_NAME } from '../../core/http/client-name.ts';
import { badRequest, type Checked, ok, type Problem, refuse } from '../../core/http/problem.ts';
import { readPath } from '../../core/http/target.ts';
import {
  answerDocument,
  documentAnswer,
  documentResponses,
  type ManageParts,
  READ_QUERY,
} from '../../core/manage/base/common.ts';
import { describeSuspect, findSuspect, isInUse } from '../../core/manage/commands/suspect-paths.ts';
import { requestKeyOf, WRITE_REQUEST, WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import { clusterTimeOf } from '../../core/replica.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { PortApp } from '../../core/routing/context.ts';
import { FEW_VALUES } from '../../core/routing/json-shape.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, needs, queryOf, type ShapeOf } from '../../core/routing/schemas.ts';
import { compareUtf8 } from '../../core/sort.ts';
import type { Steps } from '../../core/steps.ts';
import { type CredentialSetting, credentialsIn, storedCredential } from './credential-settings.ts';
import { checkExpiry, EXPECTED_EXPIRY } from './expiry.ts';
import { confirmRepeat, REVOCATION_REQUEST } from './revocation.ts';
import { createToken, removalOf } from './tokens.ts';

/** The number is limited, because some checks and every list read all credentials. */
const MAX_CREDENTIALS = 1000;
const MAX_PATHS = 100;

const PATHS_FORM = 'expected true, or a list of paths that start with "/"';
const PATHS = z.array(z.string().regex(/^\//, PATHS_FORM)).min(1, PATHS_FORM).max(MAX_PATHS);
const ALL = z.literal(true, 'expected true');
const ALL_OR_PATHS = z.union([ALL, PATHS], PATHS_FORM);
const NETWORKS_FORM = 'expected true, or a list of networks such as ["red", "default"]';
const NETWORK = z.string().refine((name) => NETWORK_NAME.test(name.replace(/^\//, '')), EXPECTED_NETWORK);
const NETWORKS = z.union([ALL, z.array(NETWORK).min(1, NETWORKS_FORM).max(MAX_PATHS)], NETWORKS_FORM);
const SCOPES_SCHEMA = z
  .strictObject({
    read: ALL_OR_PATHS.optional(),
    write: ALL_OR_PATHS.optional(),
    rules: ALL.optional(),
    addresses: NETWORKS.optional(),
    metrics: ALL.optional(),
    backup: ALL.optional(),
    membership: ALL.optional(),
    admin: ALL.optional(),
  } satisfies ShapeOf<CredentialScopes>)
  .meta({ id: 'Scopes' });

const BODY = z.strictObject({
  scopes: SCOPES_SCHEMA,
  expires: z.string(EXPECTED_EXPIRY).nullable().default(null),
  certificate: z.boolean().default(false),
} satisfies ShapeOf<NewCredential>);

const CREDENTIAL_FIELDS = {
  name: z.string(),
  type: z.enum(['token', 'certificate']),
  scopes: SCOPES_SCHEMA,
  created: z.iso.datetime(),
  expires: z.iso.datetime().nullable(),
} satisfies ShapeOf<ManagedCredential>;
const LIST = z.object({
  credentials: z.array(z.object(CREDENTIAL_FIELDS).meta({ id: 'Credential' })),
} satisfies ShapeOf<CredentialListBody>);
const CREATED = z
  .object({ ...CREDENTIAL_FIELDS, token: z.string().optional() } satisfies ShapeOf<CreatedCredentialBody>)
  .meta({ id: 'CreatedCredential' });

const OWN_CREDENTIAL = z
  .object({ name: z.string().nullable(), scopes: SCOPES_SCHEMA } satisfies ShapeOf<OwnCredentialBody>)
  .meta({ id: 'OwnCredential' });

const CREDENTIAL_PATH = '/v1/credentials/:name{[^]+}';

/** `/v1/credentials`: who may use the manage and the cluster port, and for what. */
export function credentialRoutes(app: PortApp, parts: ManageParts, hasPortToken: () => boolean): void {
  whoamiRoute(app, parts);
  listRoute(app, parts);
  createCredentialRoute(app, parts, hasPortToken);
  revokeRoute(app, parts);
}

function whoamiRoute(app: PortApp, { freshness, feed }: ManageParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/whoami',
    operationId: 'whoami',
    tags: ['credentials'],
    summary: "Show the name and the scopes of the sender's own credential",
    ...needs(SCOPES, { byPath: true }),
    request: { query: queryOf(z.object(READ_QUERY)) },
    responses: documentResponses(
      "The caller's credential. The name is null for the manage token, and if the port requires no authentication",
      OWN_CREDENTIAL,
    ),
  });
  addRoute(app, route, async (c) => {
    const { http, search, identity, form } = c.var;
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return respond(c, problem);
    const document = record({ name: identity.name, scopes: scopesDocument(identity.scopes) });
    return respond(c, documentAnswer(document, form, { version: feed.version }));
  });
}

function listRoute(app: PortApp, { freshness, scheduler }: ManageParts): void {
  const route = createRoute({
    method: 'get',
    path: '/v1/credentials',
    operationId: 'listCredentials',
    tags: ['credentials'],
    summary: 'List the credentials, without their tokens',
    ...needs(['admin']),
    request: { query: queryOf(z.object(READ_QUERY)) },
    responses: documentResponses('All credentials, sorted by name', LIST),
  });
  addRoute(app, route, async (c) => {
    const { http, search } = c.var;
    const problem = await freshness.ensure(http, search, 'linearizable');
    if (problem !== null) return respond(c, problem);
    return answerDocument(c, scheduler, 'credentials', listCredentials);
  });
}

function createCredentialRoute(app: PortApp, parts: ManageParts, hasPortToken: () => boolean): void {
  const route = createRoute({
    method: 'put',
    path: CREDENTIAL_PATH,
    operationId: 'createCredential',
    tags: ['credentials'],
    summary:
      'Create a token, or authorize a client certificate. Existing tokens with the same name stay valid',
    ...needs(['admin']),
    request: { ...WRITE_REQUEST, body: jsonBody(BODY) },
    'x-max-body-values': FEW_VALUES,
    responses: documentResponses('The credential. Its token is never shown again', CREATED),
  });
  addRoute(app, route, async (c) => {
    const { identity } = c.var;
    const body = c.req.valid('json');
    // A sender without a name has used the port's own token, or the port is open. The first credential would close an
    // open port.
    if (identity.name === null && !hasPortToken()) return respond(c, LOCKED_OUT);
    const checked = readCredential(c.var.path, body, parts);
    if (checked.type === 'problem') return respond(c, checked.problem);
    const problem = await parts.freshness.ensure(c.var.http, null, 'linearizable');
    if (problem !== null) return respond(c, problem);
    const stored = parts.feed.read(credentialsIn);
    if (stored.length >= MAX_CREDENTIALS) return respond(c, TOO_MANY);
    const misspelled = parts.feed.read((view) => findMisspelledScope(view, checked.value, stored));
    if (misspelled !== null) return respond(c, misspelled);
    const credential = asNewest(checked.value, stored);
    const cleanup = parts.feed.read((view) => removalOf(view, expiredTokens(stored, credential)));
    const requestKey = requestKeyOf(c, body);
    if (!body.certificate)
      return respond(c, await createToken(c, { credential, cleanup, requestKey, fieldsOf }, parts));
    const setting = settingOfCertificate(credential.name);
    const settings = [storedCredential(setting, credential), ...cleanup];
    const document = record(fieldsOf({ setting, credential }));
    return write(c, { operations: [{ type: 'setSettings', settings }], document, requestKey }, parts);
  });
}

function revokeRoute(app: PortApp, parts: ManageParts): void {
  const route = createRoute({
    method: 'delete',
    path: CREDENTIAL_PATH,
    operationId: 'revokeCredential',
    tags: ['credentials'],
    summary:
      'Revoke all credentials with this name. With keep=newest, revoke only the tokens that are older than the newest token',
    ...needs(['admin']),
    request: REVOCATION_REQUEST,
    responses: WRITE_RESPONSES,
  });
  addRoute(app, route, async (c) => {
    const { path } = c.var;
    const query = c.req.valid('query');
    // Tokens that were added on other nodes must be revoked, too.
    const problem = await parts.freshness.ensure(c.var.http, null, 'linearizable');
    if (problem !== null) return respond(c, problem);
    const name = path.slice(1);
    const credentialsOfName = parts.feed
      .read(credentialsIn)
      .filter(({ credential }) => credential.name === name);
    const requestKey = requestKeyOf(c, query.keep);
    const confirmation = confirmRepeat(c, requestKey, parts);
    if (confirmation !== null) return confirmation;
    if (credentialsOfName.length === 0)
      return respond(c, { reason: 'notFound', message: `there is no credential ${JSON.stringify(name)}` });
    const revoked = query.keep === undefined ? credentialsOfName : olderTokens(credentialsOfName);
    const settings = parts.feed.read((view) => removalOf(view, revoked));
    return write(c, { operations: [{ type: 'setSettings', settings }], requestKey }, parts);
  });
}

const LOCKED_OUT: Problem = {
  reason: 'conflict',
  message:
    'this port is open to everybody, and the first credential would turn authentication on and lock you out; first start all nodes with --manage_token_file and --cluster_token_file (the nodes need the cluster token to query each other), and send the manage token',
};

const TOO_MANY: Problem = {
  reason: 'conflict',
  message: `there are ${MAX_CREDENTIALS} credentials already, which is the limit; delete some with DELETE /v1/credentials/NAME`,
};

function readCredential(
  path: string,
  body: z.output<typeof BODY>,
  { settings, replica }: ManageParts,
): Checked<Credential> {
  const now = clusterTimeOf(replica);
  const name = path.slice(1);
  if (!/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(name)) return refuse(badRequest(nameProblem(name)));
  const expiry = checkExpiry(body.expires, now);
  if (expiry.type === 'problem') return expiry;
  const scopes: Record<string, readonly string[]> = {};
  for (const [scope, given] of Object.entries(body.scopes)) {
    if (given === undefined) continue;
    const paths: string[] = [];
    for (const written of given === true ? [ROOT] : given) {
      const read = readPath(written, settings);
      if (read.type === 'problem') return read;
      paths.push(read.value);
    }
    scopes[scope] = paths;
  }
  if (Object.keys(scopes).length === 0)
    return refuse(badRequest(`scopes: specify at least one of ${SCOPES.join(', ')}`));
  return ok({ name, scopes, createdAt: now, expiresAt: expiry.value });
}

/** Refuses a suspect path, unless the data has that name, or the credential has that path already. */
function findMisspelledScope(
  view: StateView,
  { name, scopes }: Credential,
  stored: readonly CredentialSetting[],
): Problem | null {
  const present = stored.flatMap(({ credential }) =>
    credential.name === name ? Object.values(credential.scopes).flat() : [],
  );
  for (const path of [...(scopes.read ?? []), ...(scopes.write ?? [])]) {
    const suspect = present.includes(path) ? null : findSuspect(path, 'scope');
    if (suspect !== null && !isInUse(view, suspect))
      return badRequest(
        `scopes: ${describeSuspect(suspect)} (a scope covers one path and everything below it; to keep the path as it is, write data there first)`,
      );
  }
  return null;
}

function nameProblem(name: string): string {
  const form = '1 to 64 letters, digits, dots, hyphens and underscores, the first a letter or digit';
  return `${JSON.stringify(name)} can't be the name of a credential; expected ${form}`;
}

/**
 * Returns the expired tokens of the same name, which would add up when tokens are changed regularly. An expired
 * certificate is left alone, because another request may renew it before this one is applied.
 */
function expiredTokens(stored: readonly CredentialSetting[], { name, createdAt = 0 }: Credential) {
  return stored
    .filter(isToken)
    .filter(({ credential }) => credential.name === name && (credential.expiresAt ?? Infinity) <= createdAt);
}

/** Returns all tokens of a name except the newest. The attempts of one request create tokens of the same age. */
function olderTokens(credentialsOfName: readonly CredentialSetting[]): CredentialSetting[] {
  const tokens = credentialsOfName.filter(isToken);
  const newest = Math.max(...tokens.map(orderOf));
  return tokens.filter((token) => orderOf(token) < newest);
}

function isToken({ setting, credential }: CredentialSetting): boolean {
  return setting !== settingOfCertificate(credential.name);
}

function orderOf({ credential }: Pick<CredentialSetting, 'credential'>): number {
  return credential.order ?? credential.createdAt ?? 0;
}

/**
 * Makes sure that a new credential is ordered after all others of its name. If the cluster's time has gone back,
 * `keep=newest` would otherwise revoke the new token and keep an old one.
 */
function asNewest(credential: Credential, stored: readonly CredentialSetting[]): Credential {
  const last = Math.max(...stored.filter((one) => one.credential.name === credential.name).map(orderOf));
  return last < orderOf({ credential }) ? credential : { ...credential, order: last + 1 };
}

function* listCredentials(view: StateView): Steps<Checked<Document>> {
  const stored = credentialsIn(view).toSorted(
    (a, b) => compareUtf8(a.credential.name, b.credential.name) || orderOf(a) - orderOf(b),
  );
  return ok(record({ credentials: stored.map((one) => record(fieldsOf(one))) }));
}

function fieldsOf({ setting, credential }: CredentialSetting): Record<string, Document> {
  const { name, scopes, createdAt = 0, expiresAt } = credential;
  return {
    name,
    type: setting === settingOfCertificate(name) ? 'certificate' : 'token',
    scopes: scopesDocument(scopes),
    created: new Date(createdAt).toISOString(),
    expires: expiresAt === null ? null : new Date(expiresAt).toISOString(),
  };
}

/** Shows scopes as a request gives them: `true` for all paths, or else the list of paths or networks. */
function scopesDocument(scopes: Identity['scopes']): Document {
  const shown = Object.entries(scopes).map(([scope, paths]): [string, Document] => [
    scope,
    paths.includes(ROOT) || paths.map((path) => (scope === 'addresses' ? path.slice(1) : path)),
  ]);
  return new Map(shown);
}
