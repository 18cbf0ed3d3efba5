import { type Binding, type HostRecord, networkNameOf } from '@metad/kv-store/internal';

/** A host, or an address without one. */
export interface Machine {
  readonly name: string | null;
  readonly host: HostRecord | null;
  /** The present addresses, each with its binding to the host. */
  readonly clients: ReadonlyMap<string, Binding | undefined>;
}

/**
 * Whether the requests from an address belong to the machine only while the host has that address. That is so for a
 * registered host, which may have had other addresses. A client that a mapping has bound, as under the Metad API, is
 * known by its address.
 */
export function isKnownByName({ host, clients }: Machine, client: string): boolean {
  return host?.isRegistered === true && clients.get(client)?.bindsTokens !== false;
}

/**
 * Returns the present addresses, and the placeholder `@NETWORK` for each network in which the host lacks one. Never
 * empty.
 */
export function clientsOf({ clients, host }: Machine): string[] {
  const lacking = clients.size === 0 ? (host?.networks ?? []) : (host?.next?.map(([name]) => name) ?? []);
  const all = [...clients.keys(), ...lacking.map((network) => `@${network}`)];
  return all.length > 0 ? all : [''];
}

/**
 * Returns the address from which the machine would now repeat a request that it made from `client`. That is `client`
 * itself if the machine still has that address, or has none to replace it.
 */
export function successorOf(machine: Machine, client: string): string {
  if (machine.clients.has(client)) return client;
  const clients = clientsOf(machine);
  const near = clients.find((one) => networkNameOf(one) === networkNameOf(client)) ?? clients[0] ?? client;
  return machine.clients.has(near) ? near : client;
}
