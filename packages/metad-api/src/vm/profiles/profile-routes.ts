import { createRoute } from '@hono/zod-openapi';
import type { ContentCommand } from '@metad/kv-store';
import { type StateView, segmentsOf } from '@metad/kv-store/internal';
import { bootPathOf, profilePathOf } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { ManagedProfile } from '../../client/vm/managed-profiles.ts';
import { allows } from '../../core/credentials/credential.ts';
import { tagHeaders } from '../../core/http/headers.ts';
import { type Checked, ok, refuse } from '../../core/http/problem.ts';
import {
  answerDocument,
  cursorOf,
  documentForm,
  documentResponses,
  FORMAT_QUERY,
  nameIn,
  pageSchema,
  pageSize,
  READ_QUERY,
  WRITE_QUERY,
} from '../../core/manage/base/common.ts';
import { WriteSize } from '../../core/manage/commands/write-size.ts';
import { CONDITIONAL_HEADERS } from '../../core/manage/write/conditions.ts';
import { WRITE_RESPONSES, write } from '../../core/manage/write/write.ts';
import { type Document, record } from '../../core/render/document.ts';
import { addRoute } from '../../core/routing/add-route.ts';
import type { WideShapeOf } from '../../core/routing/client-types.ts';
import type { PortApp, PortContext } from '../../core/routing/context.ts';
import { respond } from '../../core/routing/respond.ts';
import { jsonBody, jsonDescribedBy, needs, queryOf, SWITCH } from '../../core/routing/schemas.ts';
import { inTurns } from '../../core/scheduler.ts';
import type { Steps } from '../../core/steps.ts';
import { bootWarnings } from '../boot-files/warnings.ts';
import type { DeliveryParts } from '../delivery/delivery-parts.ts';
import { fileRoutes, PAGE_QUERY } from '../hosts/routes/host-read-routes.ts';
import { noSuchProfile } from '../records/host-conflicts.ts';
import { FILE_NAMES } from '../records/member-schemas.ts';
import { addReadRoute, conditionsOfRecord } from '../records/record-requests.ts';
import { PROFILE_INPUT, putProfile } from './profile-commands.ts';

/** SQLite counts this many hosts in about a millisecond. */
const HOSTS_PER_STEP = 10_000;

const PROFILE = z
  .object({
    name: z.string(),
    tenant: z.string().optional(),
    merge: z
      .boolean()
      .optional()
      .describe(
        "Whether the profile's user-data and vendor-data are merged with those of a host's earlier profiles. Shown only if set",
      ),
    files: FILE_NAMES,
    hosts: z.int().describe('The number of hosts that use the profile. /v1/hosts?profile=NAME lists them'),
    warnings: z
      .array(z.string())
      .optional()
      .describe("Warnings about the profile's boot files. Omitted in lists of profiles"),
  } satisfies WideShapeOf<ManagedProfile>)
  .meta({ id: 'Profile' });
const PAGE = pageSchema('profiles', PROFILE).meta({ id: 'ProfilePage' });

const LIST = createRoute({
  method: 'get',
  path: '/v1/profiles',
  operationId: 'listProfiles',
  tags: ['profiles'],
  summary: 'List profiles, in byte order of their names',
  ...needs(['read', 'rules']),
  request: { query: queryOf(PAGE_QUERY) },
  responses: documentResponses('A page of profiles', PAGE),
});
const SHOW = createRoute({
  ...LIST,
  path: '/v1/profiles/:name',
  operationId: 'getProfile',
  summary: 'Read a profile',
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: documentResponses('The profile', PROFILE),
});
const PUT = createRoute({
  ...SHOW,
  method: 'put',
  operationId: 'putProfile',
  summary: 'Create or change a profile. Omitted fields stay unchanged. Boot files need the scope "admin"',
  ...needs(['rules', 'write'], { byPath: true }),
  request: {
    query: WRITE_QUERY,
    headers: CONDITIONAL_HEADERS,
    body: jsonBody(jsonDescribedBy(PROFILE_INPUT)),
  },
  responses: WRITE_RESPONSES,
});
const DELETE = createRoute({
  ...PUT,
  method: 'delete',
  operationId: 'deleteProfile',
  summary: 'Remove a profile and its boot files. Fails if a host uses the profile',
  ...needs(['rules']),
  request: {
    query: queryOf(
      z.object({
        data: SWITCH.describe("Also remove the profile's data at /profiles/NAME"),
        ...FORMAT_QUERY,
      }),
    ),
    headers: CONDITIONAL_HEADERS,
  },
});

/** `/v1/profiles`: boot files, and the data at `/profiles/NAME`, that many hosts share. */
export function profileRoutes(app: PortApp, parts: DeliveryParts): void {
  addReadRoute(app, LIST, parts, (c) => {
    const query = c.req.valid('query');
    return answerDocument(c, parts.scheduler, `profiles ${JSON.stringify(query)}`, (view) =>
      readPage(view, query),
    );
  });
  addReadRoute(app, SHOW, parts, (c) => {
    const name = nameOf(c);
    // Warnings quote the boot files, so only a sender that may read the files gets them.
    const warns = allows(c.var.identity, 'read', bootPathOf(profilePathOf(name)));
    const read = (view: StateView) => readProfile(view, name, warns);
    return answerDocument(c, parts.scheduler, `profile ${warns} ${name}`, read, (version) =>
      tagHeaders(version, documentForm(c.var.form).format),
    );
  });
  fileRoutes(app, 'Profile', parts);
  const change = async (c: PortContext, operations: readonly ContentCommand[]) => {
    const conditions = conditionsOfRecord(c.req.valid('header' as never), {
      tree: 'profile',
      name: nameOf(c),
      operations,
    });
    if (conditions.type === 'problem') return respond(c, conditions.problem);
    return await write(c, { operations, preconditions: conditions.value }, parts);
  };
  addRoute(app, PUT, async (c) => {
    const { settings } = parts;
    const operations = await inTurns(
      putProfile(nameOf(c), c.req.valid('json'), settings, new WriteSize(settings)),
    );
    return operations.type === 'ok' ? change(c, operations.value) : respond(c, operations.problem);
  });
  addRoute(app, DELETE, (c) => {
    const name = nameOf(c);
    const operations: ContentCommand[] = [{ type: 'deleteProfile', name }];
    if (c.req.valid('query').data === 'true')
      operations.push({ type: 'delete', tree: 'data', paths: [profilePathOf(name)] });
    return change(c, operations);
  });
}

function nameOf(c: PortContext): string {
  return segmentsOf(c.get('path'))[0] ?? '';
}

function* readPage(view: StateView, query: z.output<typeof PAGE_QUERY>): Steps<Checked<Document>> {
  const limit = pageSize(query.limit);
  const names = view
    .registry()
    .names('profile', { after: query.cursor && nameIn(query.cursor), limit: limit + 1 });
  const profiles: Document[] = [];
  for (const name of names.slice(0, limit)) {
    const profile = yield* readProfile(view, name, false);
    if (profile.type === 'problem') return profile;
    profiles.push(profile.value);
  }
  return ok(record({ profiles, cursor: names.length > limit ? cursorOf(names[limit - 1] ?? '') : null }));
}

function* readProfile(view: StateView, name: string, warns: boolean): Steps<Checked<Document>> {
  const [registry, owner] = [view.registry(), profilePathOf(name)];
  const { tenant, merge } = registry.profile(name) ?? {};
  if (tenant === undefined) return refuse(noSuchProfile(name));
  let hosts = 0;
  for (let after: string | undefined = ''; after !== undefined; yield) {
    const { count, last } = registry.span('user', { prefix: `${name}/`, after, limit: HOSTS_PER_STEP });
    hosts += count;
    after = count === HOSTS_PER_STEP && last !== null ? last : undefined;
  }
  const warnings = warns ? yield* bootWarnings((file) => registry.file(owner, file), 'profile') : [];
  const files = registry.files(owner).map((file) => file.name);
  return ok(
    record({
      name,
      ...(tenant !== '' && { tenant }),
      ...(merge && { merge }),
      files,
      hosts,
      ...(warnings.length > 0 && { warnings }),
    }),
  );
}
