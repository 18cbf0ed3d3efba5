import { createHmac, timingSafeEqual } from 'node:crypto';
import type { StateView } from '@metad/kv-store';
import { isMacClient, networkNameOf } from '@metad/kv-store/internal';
import type { Sender } from '../../core/http/api-request.ts';
import { addressOf } from '../../core/http/client-name.ts';
import { readAddress } from '../../core/http/ip-address.ts';
import { type Checked, ok, refuse } from '../../core/http/problem.ts';
import { readNetwork } from '../networks/networks.ts';

// The metadata proxies of Neutron and OVN name the guest in headers that are meant for Nova.

export const INSTANCE_HEADER = 'x-instance-id';

/** Whether the instance id is signed with one of the secrets. */
export function isSigned(request: Sender, secrets: readonly string[]): boolean {
  const signature = request.header('x-instance-id-signature') ?? '';
  if (!/^[0-9a-f]{64}$/.test(signature)) return false;
  const [id, given] = [request.header(INSTANCE_HEADER) ?? '', Buffer.from(signature, 'hex')];
  return secrets.some((secret) => timingSafeEqual(given, createHmac('sha256', secret).update(id).digest()));
}

/**
 * Returns the client (`ADDRESS` or `ADDRESS@NETWORK`) of the instance that a signed request names: one of its host's
 * IP addresses in a network with `neutron`, if possible the one in `X-Forwarded-For`. The message of a problem is for the
 * log, not for the guest.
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
    return unknown('has another tenant');
  const isServed = (client: string) =>
    !isMacClient(client) && readNetwork(view, networkNameOf(client))?.neutron;
  const address = readAddress(request.header('x-forwarded-for') ?? '');
  const client =
    host.addresses.find((one) => addressOf(one) === address && isServed(one)) ??
    host.addresses.find(isServed);
  return client === undefined ? unknown('has no address in a network with "neutron": true') : ok(client);
}
