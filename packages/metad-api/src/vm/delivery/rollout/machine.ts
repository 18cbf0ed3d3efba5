import { networkNameOf } from '@metad/kv-store/internal';
import type { Binding, HostRecord } from '@metad/kv-store/internal/vm';

/** The unit that a rollout classifies: a host, or an address that belongs to no host. */
export interface Machine {
  /** The name of the host. This and `host` are null for an address without a host. */
  readonly name: string | null;
  readonly host: HostRecord | null;
  /** The present addresses (`10.0.0.5`, or `10.0.0.5@red` in the network `red`), each with its binding to the host. */
  readonly clients: ReadonlyMap<string, Binding | undefined>;
}

export function addressMachine(client: string): Machine {
  return { name: null, host: null, clients: new Map([[client, undefined]]) };
}

/**
 * Whether the machine is identified by its host, and not by this address. Then requests from the address are the
 * machine's only while the host has the address. That is so for a host that was created through `/v1/hosts`.
 *
 * In the original Metad API, an address joins a host just by the mapping key `node`. Such a binding has
 * `bindsTokens: false`, and all requests from the address are included, whichever host the key referred to at the time.
 */
export function isIdentifiedByHost({ host, clients }: Machine, client: string): boolean {
  return host?.isRegistered === true && clients.get(client)?.bindsTokens !== false;
}

/**
 * Returns the present addresses, and the placeholder `@NETWORK` for each network in which the host awaits an address.
 * The list is never empty: a host with neither gets the placeholder ''.
 */
export function clientsOf({ clients, host }: Machine): string[] {
  const networksWithoutAddress =
    clients.size === 0 ? (host?.networks ?? []) : (host?.next?.map(([name]) => name) ?? []);
  const all = [...clients.keys(), ...networksWithoutAddress.map((network) => `@${network}`)];
  return all.length > 0 ? all : [''];
}

/**
 * Returns the address from which the machine would now repeat a request that it made from `client`. That is `client`
 * itself if the machine still has that address, or has none to replace it.
 */
export function successorOf(machine: Machine, client: string): string {
  if (machine.clients.has(client)) return client;
  const clients = clientsOf(machine);
  const replacement =
    clients.find((one) => networkNameOf(one) === networkNameOf(client)) ?? clients[0] ?? client;
  return machine.clients.has(replacement) ? replacement : client;
}
