import { createRoute } from '@hono/zod-openapi';
import type { ContentCommand, Version } from '@metad/kv-store';
import { ROOT, segmentsOf } from '@metad/kv-store/internal';
import { dataPathOf, hostsToRegister } from '@metad/kv-store/internal/vm';
import { z } from 'zod';
import type { ManagedHost } from '../../../client/vm/managed-hosts.ts';
import { allows } from '../../../core/credentials/credential.ts';
import type { Answer } from '../../../core/http/answer.ts';
import { type Checked, ok } from '../../../core/http/problem.ts';
import { documentResponses, FORMAT_QUERY, WRITE_QUERY } from '../../../core/manage/base/common.ts';
import { findReadLack } from '../../../core/manage/base/permissions.ts';
import { WriteSize } from '../../../core/manage/commands/write-size.ts';
import { CONDITIONAL_HEADERS } from '../../../core/manage/write/conditions.ts';
import { propose, WRITE_RESPONSES } from '../../../core/manage/write/write.ts';
import { addRoute } from '../../../core/routing/add-route.ts';
import type { WideSchemaOf } from '../../../core/routing/client-types.ts';
import type { PortApp, PortContext, Result } from '../../../core/routing/context.ts';
import { respond } from '../../../core/routing/respond.ts';
import { jsonBody, jsonDescribedBy, needs, queryOf, SWITCH } from '../../../core/routing/schemas.ts';
import { inTurns } from '../../../core/scheduler.ts';
import type { DeliveryParts } from '../../delivery/delivery-parts.ts';
import { conditionsOfRecord } from '../../records/record-requests.ts';
import { confirmedRecordOf } from '../checks/plain-registrations.ts';
import { addressCommand, HOST_INPUT, putHost } from './host-commands.ts';
import { HOST, newHostDocument, registeredDocument } from './host-documents.ts';
import { hostAnswer, hostReadRoutes, showHost } from './host-read-routes.ts';

const request = { query: WRITE_QUERY, headers: CONDITIONAL_HEADERS };

const PUT = createRoute({
  method: 'put',
  path: '/v1/hosts/:name',
  operationId: 'putHost',
  tags: ['hosts'],
  summary: 'Register or change a host. Omitted fields stay unchanged',
  ...needs(['rules']),
  request: { ...request, body: jsonBody(jsonDescribedBy(HOST_INPUT.meta({ id: 'HostInput' }))) },
  responses: documentResponses(
    'The host. If the caller may not read hosts, or if the host was removed after the write, the response only confirms the write',
    HOST.partial().meta({ id: 'WrittenHost' }) satisfies WideSchemaOf<Partial<ManagedHost>>,
  ),
});
const PATCH = createRoute({
  ...PUT,
  method: 'patch',
  operationId: 'patchHost',
  summary: 'Change some fields of an existing host',
  ...needs(['rules', 'write'], { byPath: true }),
  request: { ...request, body: jsonBody(jsonDescribedBy(HOST_INPUT.partial().meta({ id: 'HostPatch' }))) },
});
const DELETE = createRoute({
  ...PUT,
  method: 'delete',
  operationId: 'deleteHost',
  summary: 'Remove a host with its mappings, rules and boot files',
  request: {
    ...request,
    query: queryOf(
      z.object({ data: SWITCH.describe("Also remove the host's data at /nodes/NAME"), ...FORMAT_QUERY }),
    ),
  },
  responses: WRITE_RESPONSES,
});
const RELEASE = createRoute({
  ...DELETE,
  path: '/v1/hosts/:name/addresses/:address{[^]+}',
  operationId: 'releaseAddress',
  summary: 'Remove an address from a host, if the host still has that address',
  ...needs(['rules', 'addresses'], { byPath: true }),
  request,
});
const BIND = createRoute({
  ...RELEASE,
  method: 'put',
  operationId: 'bindAddress',
  summary: 'Add an address to a host',
  request: {
    ...request,
    query: queryOf(
      z.object({
        take_over: SWITCH.describe('Reassign the address to this host if it is already in use'),
        ...FORMAT_QUERY,
      }),
    ),
  },
});

/** `/v1/hosts`: the records of machines, with their addresses. The data of a host are at `/nodes/NAME`. */
export function hostRoutes(app: PortApp, parts: DeliveryParts): void {
  hostReadRoutes(app, parts);
  for (const route of [PUT, PATCH]) {
    addRoute(app, route, async (c) => {
      const sent = { name: namesIn(c).host, document: c.req.valid('json'), creates: route === PUT };
      const operations = await inTurns(putHost(sent, parts.settings, new WriteSize(parts.settings)));
      if (operations.type === 'problem') return respond(c, operations.problem);
      const written = await change(c, operations, parts);
      return respond(c, await withHost(c, written, operations.value, parts));
    });
  }
  addRoute(app, DELETE, async (c) => {
    const name = namesIn(c).host;
    const operations: ContentCommand[] = [{ type: 'deleteHost', name }];
    if (c.req.valid('query').data === 'true')
      operations.push({ type: 'delete', tree: 'data', paths: [dataPathOf(name)] });
    return respond(c, await change(c, ok(operations), parts));
  });
  addRoute(app, BIND, async (c) => {
    const { host, address } = namesIn(c);
    const how = {
      takesOver: c.req.valid('query').take_over === 'true',
      addsNetwork: allows(c.var.identity, 'rules'),
    };
    return respond(c, await change(c, addressCommand(host, address, how), parts));
  });
  addRoute(app, RELEASE, async (c) => {
    const { host, address } = namesIn(c);
    return respond(c, await change(c, addressCommand(host, address, null), parts));
  });
}

function namesIn(c: PortContext): { readonly host: string; readonly address: string } {
  const [host = '', , ...address] = segmentsOf(c.get('path'));
  return { host, address: address.join('/') };
}

/** Proposes the operations on the host in the path, with the conditions of the request's headers. */
async function change(
  c: PortContext,
  operations: Checked<ContentCommand[]>,
  parts: DeliveryParts,
): Promise<Result> {
  if (operations.type === 'problem') return operations.problem;
  const record = { tree: 'host', name: namesIn(c).host, operations: operations.value } as const;
  const conditions = conditionsOfRecord(c.req.valid('header' as never), record);
  if (conditions.type === 'problem') return conditions.problem;
  return await propose(c, { operations: operations.value, preconditions: conditions.value }, parts);
}

/**
 * Replaces the confirmation of a write by the host, so that the sender learns the host's ids. The version of the
 * response stays that of the write.
 */
async function withHost(
  c: PortContext,
  written: Result,
  operations: readonly ContentCommand[],
  parts: DeliveryParts,
): Promise<Result> {
  if (!('version' in written) || written.version === null) return written;
  if (findReadLack(c.get('identity'), 'rule', ROOT) !== null) return written;
  const { version } = written;
  // The first attempt of a repeated write may have changed nothing, so its command need not describe the host.
  const registered = written.headers['Idempotency-Replayed']
    ? null
    : showNewHost(c, operations, version, parts);
  const shown = registered ?? (await showUnlessRemoved(c, version, parts));
  if (shown === null) return written;
  const { contentType, body, length } = shown;
  return { ...written, contentType, body, length, headers: { ...shown.headers, ...written.headers } };
}

/** The fast way to show a host that the write has registered. Returns null if its mapping and rules must be read back. */
function showNewHost(
  c: PortContext,
  operations: readonly ContentCommand[],
  written: Version,
  { feed }: DeliveryParts,
): Answer | null {
  const [put] = hostsToRegister(operations) ?? [];
  if (put === undefined) return null;
  const record = confirmedRecordOf(put);
  if (record !== undefined) return hostAnswer(registeredDocument(put, record), c.var.form, written);
  return feed.read((view, version) => {
    const host = newHostDocument(view, put, written);
    return host === null ? null : hostAnswer(host, c.get('form'), version);
  });
}

/** Reads the host back. Returns null if it was removed since the write, even if a new host has its name. */
async function showUnlessRemoved(
  c: PortContext,
  written: Version,
  parts: DeliveryParts,
): Promise<Answer | null> {
  const shown = await showHost(c.var, parts);
  const born = parts.feed.read((view) => view.registry().host(namesIn(c).host)?.born);
  return shown.status === 200 && born !== undefined && born <= written ? shown : null;
}
