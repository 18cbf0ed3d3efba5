import { joinPath, ROOT } from '@metad/kv-store';
import { networkNameOf } from '@metad/kv-store/internal';
import { isSameGrant, NO_GRANT, narrowest } from '@metad/kv-store/internal/host-model';
import { isSourcePath } from '../../view/cloud-init.ts';
import { belowSelf, findMapped } from '../../view/mapping.ts';
import { sourcesOf } from '../../view/scope.ts';
import type { SeenRequest } from '../peer-queries/cluster-requests.ts';
import { profileOfGrant } from '../readers/candidates.ts';
import { NEUTRON } from '../request-log/client-record.ts';
import type { Guest } from '../scan/admission.ts';
import type { AccessState, Sides, Source } from './access-state.ts';

// Whether a write makes the metadata port refuse a request outright, whatever the data are. The reasons name no host and no path,
// so that guests can be counted by reason.

/** False only if the write refuses no request of this client. Then no member need be asked about it. */
export function mayRefuseClient(sides: Sides, client: string): boolean {
  const { before, after } = sides;
  const host = before.hostOf(client);
  if (mayRefuseManner(sides, { client, host })) return true;
  if (!after.changedClients.has(client)) return false;
  const hasLostFiles = before.hasBootFiles(host) && !after.hasBootFiles(after.hostOf(client));
  return hasLostFiles || isNarrowed(before.sourceOf(client), after.sourceOf(client));
}

/** The same for the addresses of a range. */
export function mayRefuseRange(sides: Sides, range: string): boolean {
  const source = sides.before.sourceOfRange(range);
  if (source === null) return false;
  return (
    mayRefuseManner(sides, { client: range, host: null }) ||
    isNarrowed(source, sides.after.sourceOfRange(range))
  );
}

/** Whether it depends on a guest's token or proxy if the write refuses it. */
export function mayRefuseManner({ before, after }: Sides, guest: Guest): boolean {
  const { client, host } = guest;
  const mode = after.admission.modeOf({ client, host: after.hostOf(client) });
  if (mode === 'required' && before.admission.modeOf(guest) !== mode) return true;
  const name = networkNameOf(client);
  const [old, next] = [before.admission.network(name), after.admission.network(name)];
  if (old.proxies.some((proxy) => !next.proxies.includes(proxy))) return true;
  if (!old.neutron || host === null) return false;
  const [record, newRecord] = [before.host(host), after.host(host)];
  const isSame = record?.instanceId === newRecord?.instanceId && record?.tenant === newRecord?.tenant;
  return !next.neutron || !isSame || after.hostOf(client) !== host;
}

function isNarrowed(before: Source | null, after: Source | null): boolean {
  if (before === null) return false;
  // A range serves no seed.
  if (after === null || (before.range === undefined && after.range !== undefined)) return true;
  return !isSameGrant(narrowest([before.grant, after.grant]), before.grant);
}

/** Why the write would refuse a request that the present state admits; null if it would not. */
export function findNewRefusal({ before, after }: Sides, request: SeenRequest): string | null {
  const { client, manner, status } = request;
  const guest = { client, host: before.hostOf(client) };
  if (findRefusal(before, guest, request) !== null) return null;
  const next =
    manner?.proxy === NEUTRON
      ? findInstance({ before, after }, guest)
      : { client, host: after.hostOf(client) };
  if (typeof next === 'string') return next;
  const isServed = isRead(request) && status !== 404 && findClosure(before, guest, request.path) === null;
  // A guest that polls for a missing value loses nothing with a key or a rule. It does with its token, its proxy or its host.
  return findRefusal(after, next, request) ?? (isServed ? findClosure(after, next, request.path) : null);
}

function isRead({ method }: SeenRequest): boolean {
  return method === 'GET' || method === 'HEAD';
}

function findRefusal(state: AccessState, guest: Guest, request: SeenRequest): string | null {
  const { manner } = request;
  // The request for a token has none, and neither has a report.
  const refusal =
    manner && state.admission.refusal(guest, { ...manner, hasToken: manner.hasToken || !isRead(request) });
  if (refusal !== null || state.sourceOf(guest.client) !== null) return refusal;
  return 'no host has the address, and no range contains it';
}

/** Why the mapping and the rules let nothing show at a path; null if they may. */
function findClosure(state: AccessState, { client, host }: Guest, path: string): string | null {
  if (isSourcePath(path) && state.hasBootFiles(host)) return null;
  const { grant, ...origin } = state.sourceOf(client) ?? { grant: NO_GRANT };
  const profile = profileOfGrant(grant, origin);
  const { access, mapping } = profile;
  if (access === null) return 'the host has neither a mapping nor rules';
  // These are answered even if they are empty.
  if (
    path === ROOT ||
    (`${path}/`.startsWith('/self/') && findMapped(mapping, belowSelf(path)).type === 'group')
  )
    return null;
  const sources = sourcesOf(profile, path).flatMap(({ targets, below }) =>
    targets.map((target) => joinPath(target, below)),
  );
  if (sources.length === 0) return 'the mapping has no such key';
  if (sources.some((source) => access.searchPaths(source).length > 0)) return null;
  if (isSourcePath(path)) return 'the host has no boot files';
  return profile.hasRules ? 'no rule allows the path' : 'no target of the mapping contains the path';
}

/** Neutron's proxy names an instance, not an address. Returns the client that it is after the write, or why it is none. */
function findInstance({ before, after }: Sides, guest: Guest): Guest | string {
  const old = before.host(guest.host ?? '');
  if (old === null) return guest;
  const host = after.changedInstances.get(old.instanceId) ?? guest.host ?? '';
  const next = after.host(host);
  if (next?.instanceId !== old.instanceId) return 'no host has the instance id';
  if (![old.tenant, ''].includes(next.tenant) && old.tenant !== '') return 'the host has another tenant';
  const addresses = [...next.addresses.filter((one) => one === guest.client), ...next.addresses];
  const client = addresses.find((one) => after.admission.network(networkNameOf(one)).neutron) ?? addresses[0];
  return client === undefined ? 'the host has no address' : { client, host };
}
