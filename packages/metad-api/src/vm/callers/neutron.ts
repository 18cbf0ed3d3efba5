import { createHmac, timingSafeEqual } from 'node:crypto';
import { isMacClient, networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { Answer } from '../../core/http/answer.ts';
import type { Sender } from '../../core/http/api-request.ts';
import { addressOf } from '../../core/http/client-name.ts';
import { readAddress } from '../../core/http/ip-address.ts';
import {
  type Checked,
  NOT_FOUND,
  ok,
  type Problem,
  refuse,
  STATUS_OF,
  unavailable,
} from '../../core/http/problem.ts';
import { errorAnswer } from '../../core/render/error-answer.ts';
import type { Caller } from '../../core/view/caller.ts';
import { readNetwork } from '../networks/networks.ts';

// The metadata proxies of Neutron and OVN identify the guest in headers that are meant for Nova.

export const INSTANCE_HEADER = 'x-instance-id';

export function isSigned(request: Sender, secrets: readonly string[]): boolean {
  const signature = request.header('x-instance-id-signature') ?? '';
  if (!/^[0-9a-f]{64}$/.test(signature)) return false;
  const [id, given] = [request.header(INSTANCE_HEADER) ?? '', Buffer.from(signature, 'hex')];
  return secrets.some((secret) => timingSafeEqual(given, createHmac('sha256', secret).update(id).digest()));
}

/**
 * Returns the client (`ADDRESS` or `ADDRESS@NETWORK`) of the instance that a signed request specifies: one of its host's IP
 * addresses in a network with `neutron`, if possible the one in `X-Forwarded-For`. The message of a problem is for the log,
 * not for the guest.
 */
export function findInstance(view: StateView, request: Pick<Sender, 'header'>): Checked<string> {
  const registry = view.registry();
  const id = request.header(INSTANCE_HEADER) ?? '';
  const unknown = (why: string) =>
    refuse({ reason: 'notFound', message: `the instance ${encodeURIComponent(id.slice(0, 128))} ${why}` });
  const [name, second] = registry.hostsBy('instance', id, { limit: 2 });
  const host = name === undefined ? undefined : registry.host(name);
  if (host === undefined) return unknown('is not registered');
  if (second !== undefined) return unknown('belongs to several hosts');
  if (host.tenant !== '' && host.tenant !== request.header('x-tenant-id'))
    return unknown('is registered for a tenant that does not match X-Tenant-ID');
  const isServed = (client: string) =>
    !isMacClient(client) && readNetwork(view, networkNameOf(client))?.neutron;
  const address = readAddress(request.header('x-forwarded-for') ?? '');
  const client =
    host.addresses.find((one) => addressOf(one) === address && isServed(one)) ??
    host.addresses.find(isServed);
  return client === undefined ? unknown('has no address in a network with "neutron": true') : ok(client);
}

/** The problems to send instead of statuses for which Neutron's proxy raises an exception. */
const NEUTRON_SUBSTITUTES = new Map<number, Problem>([
  [
    STATUS_OF.unauthorized,
    { reason: 'forbidden', message: "this client needs a session token, which Neutron's proxy drops" },
  ],
  [STATUS_OF.methodNotAllowed, NOT_FOUND],
  [STATUS_OF.tooLarge, { reason: 'badRequest', message: 'the response is too large' }],
  [STATUS_OF.pathTooLong, { reason: 'badRequest', message: 'the path is too long' }],
  [STATUS_OF.tooManyRequests, unavailable('this client has too many requests')],
]);

/** Adapts a response to the statuses and content types that Neutron's proxy can pass on. */
export function adaptForNeutron(answer: Answer, { via }: Caller): Answer {
  if (via !== 'neutron') return answer;
  const substitute = NEUTRON_SUBSTITUTES.get(answer.status);
  if (substitute !== undefined) return errorAnswer(substitute, answer.version);
  if (answer.contentType !== 'application/octet-stream') return answer;
  // The proxy decodes each body and encodes it again, and fails without a charset. ISO-8859-1 preserves all bytes.
  const { wire: _, ...binary } = answer;
  return { ...binary, contentType: `${answer.contentType}; charset=iso-8859-1` };
}
