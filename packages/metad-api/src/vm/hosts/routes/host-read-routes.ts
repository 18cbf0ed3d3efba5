import { hash, randomUUID } from 'node:crypto';
import { createRoute } from '@hono/zod-openapi';
import type { Version } from '@metad/kv-store';
import { isMacClient, type StateView, segmentsOf } from '@metad/kv-store/internal';
import {
  bootPathOf,
  fileOwnersOf,
  lowerAscii,
  profilePathOf,
  type RecordPage,
} from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import { findLack } from '../../../core/credentials/permission.ts';
import type { Answer } from '../../../core/http/answer.ts';
import {
  canonicalClient,
  clientInAnySpelling,
  EXPECTED_NETWORK,
  NETWORK_NAME,
} from '../../../core/http/client-name.ts';
import { tagHeaders } from '../../../core/http/headers.ts';
import type { Form } from '../../../core/http/negotiate.ts';
import { badRequest, type Checked, ok } from '../../../core/http/problem.ts';
import {
  answerDocument,
  cursorOf,
  documentAnswer,
  documentForm,
  documentResponses,
  LIMIT,
  nameIn,
  pageSchema,
  pageSize,
  READ_QUERY,
} from '../../../core/manage/base/common.ts';
import { findUnchanged } from '../../../core/manage/read/conditional-read.ts';
import type { ScheduledRead, TreeReadOutcome } from '../../../core/read/read-scheduler.ts';
import { type Document, record } from '../../../core/render/document.ts';
import { formKeyOf } from '../../../core/render/render.ts';
import type { PortApp, PortContext, RequestVariables, Result } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { needs, queryOf, response, SWITCH } from '../../../core/routing/schemas.ts';
import { compareUtf8 } from '../../../core/sort.ts';
import type { Steps } from '../../../core/steps.ts';
import { fileReader } from '../../boot-files/boot-files.ts';
import { findFileWarnings, namingProfile } from '../../boot-files/checks/file-warnings.ts';
import { warningsOfForeignNics } from '../../boot-files/network/nics.ts';
import type { DeliveryParts } from '../../delivery/delivery-parts.ts';
import { readStep } from '../../delivery/states/host-scan.ts';
import { hasVmNamed } from '../../gateways/status/conditions.ts';
import type { VmLookup } from '../../gateways/status/vm-index.ts';
import { findEarlierFile } from '../../history/earlier-files.ts';
import { PROFILE } from '../../networks/networks.ts';
import { isVmFoundBy } from '../../records/enrollment.ts';
import { addReadRoute, CLIENT_ADDRESS } from '../../records/record-requests.ts';
import { CLIENT, HOST, HostReader } from './host-documents.ts';

export const MAX_SEARCH_CHARACTERS = 1024;
/** SQLite searches this many hosts in about half a millisecond. */
const HOSTS_PER_STEP = 512;
const SHA256 = /^[\da-f]{64}$/;
const BYTES = 'application/octet-stream';

export const PAGE_QUERY = z.object({
  limit: LIMIT.optional(),
  cursor: z
    .string()
    .refine((cursor) => cursorOf(nameIn(cursor)) === cursor, 'expected the cursor of a page')
    .optional(),
  ...READ_QUERY,
});
const TEXT = z.string().max(MAX_SEARCH_CHARACTERS, `expected at most ${MAX_SEARCH_CHARACTERS} characters`);
const HOST_QUERY = PAGE_QUERY.extend({
  prefix: z.string().optional().describe('List only the hosts whose name starts with this text'),
  search: TEXT.optional().describe(
    "Text to find, ignoring case, in a host's name or addresses, or in an enrolled VM's name, UUID or default host name",
  ),
  network: z.string().regex(NETWORK_NAME, EXPECTED_NETWORK).optional(),
  address: CLIENT_ADDRESS.optional(),
  profile: PROFILE.optional(),
  tenant: TEXT.optional(),
  id: z.string().optional(),
  instance_id: z.string().optional(),
  conditions: SWITCH.describe(
    "Include each host's `condition`: how the host record compares with the VMs that the gateways report",
  ),
});
// Clients of 0.11.0 send `macs=true`. Delete this parameter once 0.11.0 is not supported.
const CLIENT_QUERY = PAGE_QUERY.extend({ macs: SWITCH.describe('Has no effect') });
type Filter = z.output<typeof HOST_QUERY> & Partial<z.output<typeof CLIENT_QUERY>>;

// Not tied: `HOST` and `CLIENT` are tied where they are declared.
const LIST = createRoute({
  method: 'get',
  path: '/v1/hosts',
  operationId: 'listHosts',
  tags: ['hosts'],
  summary: 'List or find hosts, in byte order of their names',
  ...needs(['read', 'rules']),
  request: { query: queryOf(HOST_QUERY) },
  responses: documentResponses('A page of hosts', pageSchema('hosts', HOST).meta({ id: 'HostPage' })),
});
const LIST_CLIENTS = createRoute({
  ...LIST,
  path: '/v1/clients',
  operationId: 'listUnnamedClients',
  summary: 'List the addresses that have a mapping or rules, but no host',
  request: { query: queryOf(CLIENT_QUERY) },
  responses: documentResponses('A page of clients', pageSchema('clients', CLIENT).meta({ id: 'ClientPage' })),
});
const SHOW = createRoute({
  ...LIST,
  path: '/v1/hosts/:name',
  operationId: 'getHost',
  summary: 'Read a host',
  request: { query: queryOf(z.object(READ_QUERY)) },
  responses: {
    ...documentResponses('The host', HOST),
    304: response('Unchanged since the version in If-None-Match'),
  },
});

export function fileRoutes(app: PortApp, owner: 'Host' | 'Profile', parts: DeliveryParts): void {
  const collection = `${owner.toLowerCase()}s`;
  const present = createRoute({
    ...SHOW,
    path: `/v1/${collection}/:name/files/:file`,
    operationId: `get${owner}File`,
    tags: [collection],
    summary: 'Read a boot file as it was stored',
    ...needs(['read'], { byPath: true }),
    responses: {
      200: response('The content of the file', { [BYTES]: z.string().meta({ format: 'binary' }) }),
    },
  });
  const earlier = createRoute({
    ...present,
    path: `${present.path}/sha256/:hash`,
    operationId: `get${owner}FileByHash`,
    summary: 'Read the current or an earlier content of a boot file by its SHA-256 hash',
  });
  for (const route of [present, earlier])
    addReadRoute(app, route, parts, async (c) => respond(c, await readFile(parts, c.var, owner)));
}

/** The routes that read hosts and their boot files, and `/v1/clients`, which lists the addresses without a host. */
export function hostReadRoutes(app: PortApp, parts: DeliveryParts): void {
  const { scheduler, gatewayContacts } = parts;
  // The gateways' reports change without a new version, so a response that uses them is not shared.
  const keyOf = (query: Filter) =>
    (query.conditions ?? query.search) ? randomUUID() : JSON.stringify(query);
  const list = (c: PortContext, collection: 'hosts' | 'clients', query: Filter) =>
    answerDocument(c, scheduler, `${collection} ${keyOf(query)}`, (view) =>
      readPage(view, collection, query, gatewayContacts.vms),
    );
  addReadRoute(app, LIST, parts, (c) => list(c, 'hosts', c.req.valid('query')));
  addReadRoute(app, LIST_CLIENTS, parts, (c) => list(c, 'clients', c.req.valid('query')));
  addReadRoute(app, SHOW, parts, async (c) => respond(c, await showHost(c.var, parts)));
  fileRoutes(app, 'Host', parts);
}

export function showHost(
  { http, form, path, identity }: RequestVariables,
  { feed, scheduler }: DeliveryParts,
): Answer | Promise<Answer> {
  const name = path.slice(1);
  const { format } = documentForm(form);
  const isRead = http.method === 'GET' || http.method === 'HEAD';
  const ask = (view: StateView, version: Version): ScheduledRead => {
    const registry = view.registry();
    const profiles = registry.host(name)?.profiles ?? [];
    // Warnings quote the boot files, so only a sender that may read the files gets them.
    const readable = fileOwnersOf(name, profiles).filter(
      (owner) => findLack(identity, { scopes: ['read'], path: bootPathOf(owner) }) === null,
    );
    const row = isRead ? registry.row('host', name) : undefined;
    // `touched` is the version of the last change of the host or its profiles. `concerns` gets only the changes after
    // the client's ETag, so it matches one only if `touched` is newer than that ETag.
    const touched = Math.max(
      row?.touched ?? 0,
      ...profiles.map((one) => registry.row('profile', one)?.touched ?? 0),
    );
    const unchanged =
      row && findUnchanged(http, feed, { version, format, concerns: (change) => change.version <= touched });
    return {
      key: `host ${formKeyOf(form)} ${JSON.stringify(readable)} ${name}`,
      form,
      version,
      known: unchanged ?? undefined,
      read: () => readHost(view, { name, readable, form, version }),
    };
  };
  return scheduler.run(ask, form, http);
}

function* readHost(
  view: StateView,
  {
    name,
    readable,
    form,
    version,
  }: { name: string; readable: readonly string[]; form: Form; version: Version },
): Steps<TreeReadOutcome> {
  const registry = view.registry();
  const files = registry.files(name);
  const macs = registry.host(name)?.addresses.filter(isMacClient) ?? [];
  const bootFiles = registry.bootFiles(name);
  const checked = bootFiles.filter(({ owner }) => readable.includes(owner));
  const file = fileReader(registry, checked);
  const warnings =
    checked.length > 0
      ? (yield* findFileWarnings(checked, (one) => registry.file(one.owner, one.name), {
          name,
          macs: [],
        })).map(namingProfile)
      : [];
  const macWarnings = warningsOfForeignNics(file, macs);
  const host = yield* new HostReader(view).host(name, { files, bootFiles, warnings, macWarnings });
  if (host.type === 'problem') return host;
  return { type: 'made', answer: hostAnswer(host.value, form, version) };
}

export function hostAnswer(host: Document, form: Form, version: Version): Answer {
  return documentAnswer(host, form, { version, headers: tagHeaders(version, documentForm(form).format) });
}

async function readFile(
  { feed, scans }: DeliveryParts,
  { identity, path, http, findWithdrawal }: RequestVariables,
  kind: 'Host' | 'Profile',
): Promise<Result> {
  const [record = '', , name = '', , sha256] = segmentsOf(path);
  const owner = kind === 'Host' ? record : profilePathOf(record);
  const lack = findLack(identity, { scopes: ['read'], path: bootPathOf(owner) });
  if (lack !== null) return lack;
  const present = feed.read((view) => ({
    bytes: view.registry().file(owner, name),
    version: view.version(),
  }));
  let { bytes } = present;
  if (sha256 !== undefined && (bytes === undefined || hash('sha256', bytes) !== sha256)) {
    if (!SHA256.test(sha256)) return badRequest('expected a hash of 64 hexadecimal digits in lower case');
    const earlier = await scans.run(http, ({ view }) => findEarlierFile(view, { owner, name, sha256 }));
    if (earlier.type === 'problem') return earlier.problem;
    bytes = earlier.value;
  }
  const withdrawal = findWithdrawal();
  if (withdrawal !== null) return withdrawal;
  if (bytes === undefined)
    return {
      reason: 'notFound',
      message: `there is no boot file ${JSON.stringify(name)} of a ${kind.toLowerCase()} ${JSON.stringify(record)}${sha256 === undefined ? '' : ' with this hash, now or in the history'}`,
    };
  const headers = { 'Cache-Control': 'no-store', 'X-Content-Type-Options': 'nosniff' };
  return {
    status: 200,
    contentType: BYTES,
    body: [bytes],
    length: bytes.length,
    version: present.version,
    headers,
  };
}

function* readPage(
  view: StateView,
  collection: 'hosts' | 'clients',
  query: Filter,
  vms: VmLookup,
): Steps<Checked<Document>> {
  const limit = pageSize(query.limit);
  const page = { prefix: query.prefix, after: query.cursor && nameIn(query.cursor), limit: limit + 1 };
  const names =
    collection === 'hosts'
      ? yield* findHosts(view, query, page, vms)
      : view.registry().names('unnamed', page);
  const reader = new HostReader(view, query.conditions === 'true' ? vms : undefined);
  const items: Document[] = [];
  for (const [i, name] of names.entries()) {
    if (i === limit || reader.isPageFull)
      return ok(record({ [collection]: items, cursor: cursorOf(names[i - 1] ?? '') }));
    if (collection === 'hosts' && !matches(view, name, query)) continue;
    const item = yield* collection === 'hosts' ? reader.host(name) : reader.client(name);
    if (item.type === 'problem') return item;
    items.push(item.value);
  }
  return ok(record({ [collection]: items, cursor: null }));
}

/** Returns the names for a page of hosts. `search` has no index, so it goes through the hosts until the page is full. */
function* findHosts(view: StateView, query: Filter, page: RecordPage, vms: VmLookup): Steps<string[]> {
  const { search, tenant } = query;
  const hasIndexedFilter =
    (query.address ?? query.id ?? query.instance_id ?? query.network ?? query.profile) !== undefined;
  if (search === undefined)
    return tenant === undefined || hasIndexedFilter
      ? candidates(view, query, page)
      : yield* hostsOfTenant(view, tenant, page);
  const text = canonicalClient(search) ?? lowerAscii(search);
  // A MAC address without colons may also be a part of a name.
  const texts = [...new Set([text, clientInAnySpelling(search) ?? text])];
  const registry = view.registry();
  const found: string[] = [];
  for (let { after } = page; found.length < page.limit; yield) {
    const step = { ...page, after, limit: HOSTS_PER_STEP };
    const { last } = registry.span('host', step);
    if (last === null) break;
    const byRecord = texts.flatMap((one) => registry.hostsWith(one, { ...step, last }));
    const byVm = registry
      .enrolledHosts({ ...step, last })
      .filter((one) => isVmFoundBy(text, one) || hasVmNamed(view, one.name, vms, text));
    const names = [...new Set([...byRecord, ...byVm.map(({ name }) => name)])].sort(compareUtf8);
    const allowed = hasIndexedFilter && names.length > 0 ? new Set(candidates(view, query, step)) : null;
    found.push(...names.filter((name) => allowed?.has(name) ?? true));
    after = last;
  }
  return found.slice(0, page.limit);
}

/** Tenants have no index either. Without this search, a small tenant's list would be many empty pages. */
function* hostsOfTenant(view: StateView, tenant: string, page: RecordPage): Steps<string[]> {
  const found: string[] = [];
  for (let { after = '' } = page; found.length < page.limit; yield) {
    const step = readStep(view, after, { tenant });
    if (step === null) break;
    for (const [name, host] of step.hosts)
      if (host.tenant === tenant && name.startsWith(page.prefix ?? '')) found.push(name);
    after = step.last;
  }
  return found.slice(0, page.limit);
}

/**
 * Returns names from the most selective index that the filter can use. `matches` checks the other parts of the filter.
 */
function candidates(
  view: StateView,
  { address, id, instance_id, network, profile }: Filter,
  page: RecordPage,
): string[] {
  const registry = view.registry();
  if (address !== undefined) {
    const name = registry.binding(clientInAnySpelling(address) ?? '')?.host;
    return name?.startsWith(page.prefix ?? '') && compareUtf8(name, page.after ?? '') > 0 ? [name] : [];
  }
  if (id !== undefined) return registry.hostsBy('id', id, page);
  if (instance_id !== undefined) return registry.hostsBy('instance', instance_id, page);
  if (profile !== undefined) return registry.hostsBy('user', profile, page);
  return network === undefined ? registry.names('host', page) : registry.hostsBy('member', network, page);
}

function matches(
  view: StateView,
  name: string,
  { id, instance_id, network, profile, tenant }: Filter,
): boolean {
  if ((id ?? instance_id ?? network ?? profile ?? tenant) === undefined) return true;
  const registry = view.registry();
  const host = registry.host(name);
  return (
    host !== undefined &&
    (id ?? host.id) === host.id &&
    (tenant ?? host.tenant) === host.tenant &&
    (instance_id === undefined || instance_id === registry.instanceIdOf(host)) &&
    (profile === undefined || host.profiles?.includes(profile) === true) &&
    (network === undefined || host.networks.includes(network))
  );
}
