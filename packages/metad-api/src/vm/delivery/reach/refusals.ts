import { isMacClient, networkNameOf, ROOT } from '@metad/kv-store/internal';
import { isSameGrant, NO_GRANT, narrowest } from '@metad/kv-store/internal/portable';
import { isSourcePath } from '../../../core/view/cloud-init.ts';
import { resolvePath } from '../../../core/view/mapping.ts';
import { sourcesOf } from '../../../core/view/scope.ts';
import { NEUTRON } from '../../request-log/client-record.ts';
import { findDenial } from '../../request-log/reasons.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { entitlementOfGrant } from '../readers/candidates.ts';
import type { Guest } from '../scan/admission.ts';
import type { AccessState, BeforeAndAfter, GrantSource } from './access-state.ts';

// Decides whether a previewed write would make the metadata port refuse a request that it admits today, whatever the
// data are. The `mayRefuse…` functions are cheap filters that need no requests. `findNewRefusal` then checks one
// recorded request. The reasons name no host and no path, so that guests can be counted by reason.

/**
 * Whether the write may refuse some request of this client. If not, no member needs to be queried for the client's
 * requests.
 */
export function mayRefuseClient(states: BeforeAndAfter, client: string): boolean {
  const { before, after } = states;
  const host = before.hostOf(client);
  if (mayRefuseByTokenOrProxy(states, { client, host })) return true;
  if (!after.changedClients.has(client) && after.changedProfiles.size === 0) return false;
  const hasLostFiles = before.hasBootFiles(host) && !after.hasBootFiles(after.hostOf(client));
  return hasLostFiles || isNarrowed(before.grantSourceOf(client), after.grantSourceOf(client));
}

/** Whether the write may refuse some request of an address in this range. */
export function mayRefuseRange(states: BeforeAndAfter, range: string): boolean {
  const source = states.before.grantSourceOfRange(range);
  if (source === null) return false;
  return (
    mayRefuseByTokenOrProxy(states, { client: range, host: null }) ||
    isNarrowed(source, states.after.grantSourceOfRange(range))
  );
}

/**
 * Whether the write may refuse a guest because of how it sends requests. That is so if the write requires a session token,
 * removes a proxy of the guest's network, or changes whether or how Neutron's proxy finds the host.
 */
function mayRefuseByTokenOrProxy({ before, after }: BeforeAndAfter, guest: Guest): boolean {
  const { client, host } = guest;
  const mode = after.admission.modeOf({ client, host: after.hostOf(client) });
  if (mode === 'required' && before.admission.modeOf(guest) !== mode) return true;
  // A NIC sends requests only through a gateway.
  if (isMacClient(client)) return false;
  const name = networkNameOf(client);
  const [old, next] = [before.admission.network(name), after.admission.network(name)];
  if (old.proxies.some((proxy) => !next.proxies.includes(proxy))) return true;
  if (!old.neutron || host === null) return false;
  const [record, newRecord] = [before.host(host), after.host(host)];
  const hasSameInstance =
    record?.instanceId === newRecord?.instanceId && record?.tenant === newRecord?.tenant;
  return !next.neutron || !hasSameInstance || after.hostOf(client) !== host;
}

/** Whether a client may lose access to something when its grant changes from `before` to `after`. */
function isNarrowed(before: GrantSource | null, after: GrantSource | null): boolean {
  if (before === null) return false;
  // A client that falls back to a range loses something in any case: a range serves no cloud-init documents from the
  // data.
  if (after === null || (before.range === undefined && after.range !== undefined)) return true;
  if (before.profiles?.join() !== after.profiles?.join()) return true;
  return !isSameGrant(narrowest([before.grant, after.grant]), before.grant);
}

/** Returns the reason why the write would refuse a request that the present state admits, or null if it would not. */
export function findNewRefusal({ before, after }: BeforeAndAfter, request: SeenRequest): string | null {
  const { client, tokenAndProxy, status, claims } = request;
  const guest = { client, host: before.hostOf(client) };
  if (findRefusal(before, guest, request) !== null) return null;
  const next =
    tokenAndProxy.proxy === NEUTRON
      ? resolveNeutronInstance({ before, after }, guest)
      : { client, host: after.hostOf(client) };
  if (typeof next === 'string') return next;
  // A guest that makes claims is an agent, which also watches a missing path. So its 404 is treated as served.
  const isServed =
    isRead(request) &&
    (status !== 404 || claims !== null) &&
    explainHiddenPath(before, guest, request) === null;
  // A guest that gets 404 today loses nothing if a mapping key or a rule goes away, so a hidden path matters only for a
  // guest that is served. A refusal because of its token, its proxy or its host always matters.
  const refusal = findRefusal(after, next, request);
  if (refusal !== null || !isServed) return refusal;
  const fallsBackToRange =
    before.grantSourceOf(client)?.range === undefined &&
    after.grantSourceOf(next.client)?.range !== undefined;
  return claims !== null && fallsBackToRange
    ? "only an address range would serve the guest, and the guest's agent does not switch from a host's data to a range's data"
    : explainHiddenPath(after, next, request);
}

function isRead({ method }: SeenRequest): boolean {
  return method === 'GET' || method === 'HEAD';
}

/**
 * Returns the reason why a state refuses a request for any path: its token, its proxy, or an unknown address. Otherwise
 * null.
 */
function findRefusal(state: AccessState, guest: Guest, request: SeenRequest): string | null {
  const { tokenAndProxy } = request;
  // Only reads are checked for a session token: the request that obtains one has none, and neither has `phone_home`. A
  // POST of the password needs one, but is not checked here.
  const refusal = state.admission.refusal(guest, {
    ...tokenAndProxy,
    hasToken: tokenAndProxy.hasToken || !isRead(request),
  });
  if (refusal !== null || state.grantSourceOf(guest.client) !== null) return refusal;
  return 'no host has the address, and no range contains it';
}

/**
 * Returns the reason why the client's mapping and rules hide everything at this path, or null if some data may be
 * visible.
 */
function explainHiddenPath(
  state: AccessState,
  { client, host }: Guest,
  { path, claims }: SeenRequest,
): string | null {
  if (isSourcePath(path) && state.hasBootFiles(host)) return null;
  const { grant, ...origin } = state.grantSourceOf(client) ?? { grant: NO_GRANT };
  const entitlement = entitlementOfGrant(grant, origin);
  const { access, mapping } = entitlement;
  if (access === null) return 'the host has neither a mapping nor rules';
  // The request log will classify the real request in the same way. A guest that claims versions is taken for an agent,
  // which reads with `envelope=true`: see `findDenial`.
  const denial = findDenial(entitlement, path, claims !== null);
  if (denial === null || denial === 'seed') return null;
  if (denial === 'boot') return 'the host has no boot files';
  // The root and the groups of mapping keys below `/self` are served even if they are empty.
  const isAlwaysAnswered = path === ROOT || resolvePath(mapping, path).type === 'group';
  if ((isAlwaysAnswered || claims !== null) && denial !== 'path')
    return mapping === null ? 'no rule allows the path' : 'the rules hide every target of the mapping';
  if (isAlwaysAnswered) return null;
  if (sourcesOf(entitlement, path).length === 0) return 'the mapping has no such key';
  return entitlement.hasRules ? 'no rule allows the path' : 'no target of the mapping contains the path';
}

/**
 * Neutron's proxy specifies an instance, not an address. Returns the guest that the same instance id leads to after the
 * write, or the reason why it leads to none.
 */
function resolveNeutronInstance({ before, after }: BeforeAndAfter, guest: Guest): Guest | string {
  const old = before.host(guest.host ?? '');
  if (old === null) return guest;
  const host = after.changedInstances.get(old.instanceId) ?? guest.host ?? '';
  const next = after.host(host);
  if (next?.instanceId !== old.instanceId) return 'no host has the instance id';
  if (![old.tenant, ''].includes(next.tenant) && old.tenant !== '')
    return "the host's tenant does not match the guest's OpenStack project";
  const ips = next.addresses.filter((one) => !isMacClient(one));
  const addresses = [...ips.filter((one) => one === guest.client), ...ips];
  const client = addresses.find((one) => after.admission.network(networkNameOf(one)).neutron) ?? addresses[0];
  return client === undefined ? 'the host has no address' : { client, host };
}
