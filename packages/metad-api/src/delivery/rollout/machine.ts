import { type Binding, type HostRecord, networkNameOf } from '@metad/kv-store/internal';

/** A host, or an address without one. */
export interface Machine {
  readonly name: string | null;
  readonly host: HostRecord | null;
  /** Its present addresses. */
  readonly clients: ReadonlyMap<string, Binding | undefined>;
}

/** Under the Metad API a machine is known by its address. A registered host may have had other ones. */
export function isKnownByName({ host, clients }: Machine, client: string): boolean {
  return host?.isRegistered === true && clients.get(client)?.bindsTokens !== false;
}

/** The present addresses, and a stand-in for each network in which the host lacks one. */
export function clientsOf({ clients, host }: Machine): string[] {
  const lacking = clients.size === 0 ? (host?.networks ?? []) : (host?.next?.map(([name]) => name) ?? []);
  const all = [...clients.keys(), ...lacking.map((network) => `@${network}`)];
  return all.length > 0 ? all : [''];
}

/** The address from which the machine would now repeat a request. It stays the old one until there is another. */
export function successorOf(machine: Machine, client: string): string {
  if (machine.clients.has(client)) return client;
  const clients = clientsOf(machine);
  const near = clients.find((one) => networkNameOf(one) === networkNameOf(client)) ?? clients[0] ?? client;
  return machine.clients.has(near) ? near : client;
}
