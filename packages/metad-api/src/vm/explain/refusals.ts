import { DEFAULT_NETWORK, isMacClient, networkNameOf, type StateView } from '@metad/kv-store/internal';
import type { Refusal } from '../../client/documents.ts';
import { addressOf } from '../../core/http/client-name.ts';
import { STATUS_OF } from '../../core/http/problem.ts';
import { readOwner } from '../../core/view/owners.ts';
import { findInstance, INSTANCE_HEADER } from '../callers/neutron.ts';
import type { SessionRouteParts } from '../sessions/session-parts.ts';
import { TOKEN_NEEDED, TOKEN_PATH } from '../sessions/sessions.ts';

/**
 * Returns the reasons why the metadata port of this node may refuse a client before it looks at any rule, in the order
 * of its checks. `/v1/explain` shows them. Each result comes from the code that checks the client's real requests.
 * A refusal is `certain` if every request of the client gets it, and not only some, such as those without a token.
 */
export async function findRefusals(client: string, parts: SessionRouteParts): Promise<Refusal[]> {
  const lag = await lagRefusal(client, parts);
  const needsToken = parts.sessions.modeOf(client) === 'required';
  return parts.feed
    .read((view) => [
      lag,
      networkRefusal(view, client, { ...parts, needsToken }),
      needsToken ? sessionRefusal(view, client, parts) : null,
    ])
    .filter((refusal) => refusal !== null);
}

/**
 * A node refuses all clients until a restore is confirmed, most clients while it is stale, and all clients of a network
 * while it lags more than its `maxLag`.
 */
async function lagRefusal(
  client: string,
  { networks, freshness, staleGuard, restoreHold }: SessionRouteParts,
): Promise<Refusal | null> {
  const held = restoreHold.findProblem();
  if (held) return { cause: 'maxLag', status: STATUS_OF.unavailable, certain: true, reason: held.message };
  const network = networkNameOf(client);
  const seconds = networks.get(network)?.maxLag ?? null;
  const certain = seconds !== null && (await freshness.ensureLag(seconds * 1000)) !== null;
  if (!certain && staleGuard.isRefusing) {
    const reason = 'if this node knows the guest only by its address, because the node is stale';
    return { cause: 'maxLag', status: STATUS_OF.unavailable, certain, reason };
  }
  if (seconds === null) return null;
  const limit = `the network ${network} allows a lag of ${seconds} s behind the leader`;
  const reason = certain
    ? `${limit}, and this node is further behind`
    : `if the node is too far behind or has no quorum, because ${limit}`;
  return { cause: 'maxLag', status: STATUS_OF.unavailable, certain, reason };
}

/**
 * Checks whether a request can be attributed to this client at all. It must arrive through a listener or a proxy of the
 * client's network, or through Neutron's proxy. If the client is a MAC address, it must come from a gateway.
 */
function networkRefusal(
  view: StateView,
  client: string,
  parts: SessionRouteParts & { readonly needsToken: boolean },
): Refusal | null {
  const network = networkNameOf(client);
  if (isMacClient(client)) {
    if (parts.callers.hasGateway(view, network)) return null;
    const reason = `no gateway serves the network ${network}, and only a gateway can request metadata for a MAC address`;
    return { cause: 'network', status: STATUS_OF.notFound, certain: true, reason };
  }
  const { proxies = [], neutron = false } = parts.networks.get(network) ?? {};
  const isReachableWithoutNeutron =
    network === DEFAULT_NETWORK || proxies.length > 0 || parts.callers.hasListener(network);
  const refused = neutron ? neutronRefusal(view, client, parts) : null;
  if (refused !== null) {
    const reason = `through Neutron's proxy: ${refused.reason}`;
    return { cause: 'neutron', status: refused.status, certain: !isReachableWithoutNeutron, reason };
  }
  if (isReachableWithoutNeutron) return null;
  const reason = neutron
    ? `unless the request comes through Neutron's proxy, because the network ${network} has no other proxy, and no listener on this node`
    : `the network ${network} has no proxy, and no listener on this node, so no request can be attributed to this address`;
  return { cause: 'network', status: STATUS_OF.notFound, certain: !neutron, reason };
}

/** Checks the request that Neutron's proxy would send for this client. */
function neutronRefusal(
  view: StateView,
  client: string,
  { callers, needsToken }: SessionRouteParts & { readonly needsToken: boolean },
): Pick<Refusal, 'status' | 'reason'> | null {
  if (!callers.hasNeutronSecret)
    return {
      status: STATUS_OF.forbidden,
      reason: "this node has no neutron_secret, so it cannot verify the proxy's signature",
    };
  const registry = view.registry();
  const name = registry.binding(client)?.host;
  const host = name === undefined ? undefined : registry.host(name);
  if (host === undefined)
    return {
      status: STATUS_OF.notFound,
      reason: "Neutron identifies a guest by its host's instance id, but no host has this address",
    };
  const headers: Readonly<Record<string, string>> = {
    [INSTANCE_HEADER]: host.instanceId,
    'x-tenant-id': host.tenant,
    'x-forwarded-for': addressOf(client),
  };
  const found = findInstance(view, { header: (header) => headers[header] });
  if (found.type === 'problem') return { status: STATUS_OF.notFound, reason: found.problem.message };
  const dropped = "the client needs a session token, which Neutron's proxy drops";
  return needsToken ? { status: STATUS_OF[TOKEN_NEEDED.reason], reason: dropped } : null;
}

function sessionRefusal(view: StateView, client: string, { sessions, networks }: SessionRouteParts): Refusal {
  const network = networkNameOf(client);
  const sources = [
    [sessions.policy.clients.get(client), 'its address'],
    [readOwner(view, client)?.session, 'its host'],
    [networks.get(network)?.session, `the network ${network}`],
  ] as const;
  const source = sources.find(([mode]) => mode)?.[1] ?? 'the cluster';
  const reason = `without a session token from PUT ${TOKEN_PATH}, because ${source} has the session mode "required"`;
  return { cause: 'session', status: STATUS_OF[TOKEN_NEEDED.reason], certain: false, reason };
}
