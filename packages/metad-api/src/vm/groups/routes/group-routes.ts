import { createRoute } from '@hono/zod-openapi';
import type { StateView } from '@metad/kv-store/internal';
import { z } from 'zod';
import type { GroupMember, ManagedGroup } from '../../../client/vm/managed-groups.ts';
import {
  cursorOf,
  documentAnswer,
  documentResponses,
  type ManageParts,
  nameIn,
  pageSchema,
  pageSize,
} from '../../../core/manage/base/common.ts';
import { WRITE_REQUEST, WRITE_RESPONSES, write } from '../../../core/manage/write/write.ts';
import { documentOf } from '../../../core/render/document.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { PortApp, PortContext } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs, queryOf, type ShapeOf } from '../../../core/routing/schemas.ts';
import { compareUtf8 } from '../../../core/sort.ts';
import { PAGE_QUERY } from '../../hosts/routes/host-read-routes.ts';
import { noSuchHost } from '../../records/host-conflicts.ts';
import { addReadRoute } from '../../records/record-requests.ts';
import type { Group } from '../declaration.ts';
import type { GroupIndex, Groups } from '../groups.ts';
import { presentSince, readSlots, readWarnings, slotSetting } from '../stored.ts';

export interface GroupRouteParts extends ManageParts {
  readonly groups: Groups;
}

const GROUP = z
  .object({
    name: z.string(),
    profile: z.string().nullable(),
    hosts: z.array(z.string()),
    tenant: z.string(),
    presence: z.string().nullable().describe('The branch that has one value for each present member'),
    ttl: z.int().describe('The seconds after which a silent member becomes absent'),
    slots: z.int().nullable().describe('How many members may reload at once'),
    slotTimeout: z.int().describe('The seconds after which a silent member loses its slot'),
    holders: z
      .array(z.object({ host: z.string(), since: z.iso.datetime() }))
      .describe('The members that hold a reload slot'),
    warning: z
      .string()
      .nullable()
      .describe('Why the group does not work as declared, or why silent members are kept'),
  } satisfies ShapeOf<ManagedGroup>)
  .meta({ id: 'Group' });
const MEMBER = z
  .object({
    host: z.string(),
    state: z
      .enum(['present', 'absent', 'member', 'excluded'])
      .describe(
        '`member`: the group has no presence. `excluded`: the host has another tenant, or another group takes precedence',
      ),
    since: z.iso.datetime().nullable().describe('Since when the host has been present'),
  } satisfies ShapeOf<GroupMember>)
  .meta({ id: 'GroupMember' });

const LIST = createRoute({
  method: 'get',
  path: '/v1/groups',
  operationId: 'listGroups',
  tags: ['hosts'],
  summary: 'List the groups that are declared below /_metad/groups, with their reload slots and warnings',
  ...needs(['read', 'rules']),
  request: { query: queryOf(PAGE_QUERY) },
  responses: documentResponses('A page of groups', pageSchema('groups', GROUP).meta({ id: 'GroupPage' })),
});
const MEMBERS = createRoute({
  ...LIST,
  path: '/v1/group-members',
  operationId: 'listGroupMembers',
  summary: 'List the hosts of a group, and since when each has been present',
  request: { query: queryOf(PAGE_QUERY.extend({ group: z.string().describe('The name of the group') })) },
  responses: documentResponses(
    'A page of members',
    pageSchema('group-members', MEMBER).meta({ id: 'GroupMemberPage' }),
  ),
});
const FREE = createRoute({
  method: 'delete',
  path: '/v1/slots/:name',
  operationId: 'freeSlot',
  tags: ['hosts'],
  summary: 'Take the reload slot from a host, so that the next member of its group can reload',
  ...needs(['admin']),
  request: WRITE_REQUEST,
  responses: WRITE_RESPONSES,
});

type PageQuery = z.output<typeof PAGE_QUERY>;

export function groupRoutes(app: PortApp, parts: GroupRouteParts): void {
  const { feed, groups, freshness } = parts;
  // Slots and warnings change without a version, so these responses are neither shared nor cached.
  const answer = (c: PortContext, read: (view: StateView) => object): Response => {
    const [page, version] = feed.read((view, at) => [read(view), at] as const);
    const headers = { 'Cache-Control': 'no-store' };
    return respond(c, documentAnswer(documentOf(page), c.var.form, { version, headers }));
  };
  addReadRoute(app, LIST, parts, (c) => {
    const { index } = groups;
    return answer(c, (view) => readGroups(view, index, c.req.valid('query')));
  });
  addReadRoute(app, MEMBERS, parts, (c) => {
    const [{ index }, query] = [groups, c.req.valid('query')];
    const group = index.byName.get(query.group);
    if (group === undefined) return respond(c, { reason: 'notFound', message: 'there is no such group' });
    return answer(c, (view) => readMembers(view, index, group, query));
  });
  addRoute(app, FREE, async (c) => {
    const host = c.var.path.slice(1);
    const problem = await freshness.passBarrier();
    if (problem !== null) return respond(c, problem);
    if (feed.read((view) => view.registry().host(host)) === undefined) return respond(c, noSuchHost(host));
    const held = feed.read((view) => readSlots(view)).filter((slot) => slot.host === host);
    const settings = held.map(({ group }) => slotSetting(group, host, null));
    return write(c, { operations: [{ type: 'setSettings', settings }] }, parts);
  });
}

/** Returns the names of the page that the query selects, and the cursor of the next page. */
function pageOf(names: Iterable<string>, query: PageQuery): [names: string[], cursor: string | null] {
  const after = nameIn(query.cursor ?? '');
  const rest = [...new Set(names)].filter((name) => compareUtf8(name, after) > 0).sort(compareUtf8);
  const page = rest.slice(0, pageSize(query.limit));
  return [page, rest.length > page.length ? cursorOf(page.at(-1) ?? '') : null];
}

function readGroups(view: StateView, index: GroupIndex, query: PageQuery) {
  const [names, cursor] = pageOf(index.byName.keys(), query);
  const warnings = readWarnings(view);
  const groups = names.map((name) => ({
    ...index.byName.get(name),
    holders: readSlots(view, name).map(({ host, since }) => ({ host, since })),
    warning: index.faults.get(name) ?? warnings.get(name) ?? null,
  }));
  return { groups, cursor };
}

function readMembers(view: StateView, index: GroupIndex, group: Group, query: PageQuery) {
  const registry = view.registry();
  const page = { after: query.cursor && nameIn(query.cursor), limit: pageSize(query.limit) + 1 };
  const users = group.profile === null ? [] : registry.hostsBy('user', group.profile, page);
  const listed = group.hosts.filter((host) => registry.row('host', host) !== undefined);
  const [names, cursor] = pageOf([...users, ...listed], query);
  const members = names.map((host): GroupMember => {
    if (index.groupOfHost(view, host) !== group) return { host, state: 'excluded', since: null };
    if (group.presence === null) return { host, state: 'member', since: null };
    const since = presentSince(view.value('data', `${group.presence}/${host}`));
    return { host, state: since === null ? 'absent' : 'present', since };
  });
  return { 'group-members': members, cursor };
}
