import { quote } from '../../render/quote.ts';
import type { Owner } from './host-visibility.ts';
import type { Reader } from './wide-readers.ts';

// Phrases that the isolation warnings share.

export function describeRead(reader: Reader, host: string, owner: Owner, what = 'the host'): string {
  return `this lets ${describeReader(reader)} read data of ${what} ${quote(host)} (${describeOwner(owner)})`;
}

export function describeReader({ name, host, network, tenant }: Reader): string {
  if (host !== null) return `the host ${quote(host)} (${describeOwner({ networks: [network], tenant })})`;
  return name.includes('/') ? `the range ${name}` : name;
}

export function describeOwner({ networks, tenant }: Owner): string {
  return `${describeNetworks(networks)}${tenant === '' ? '' : `, tenant ${quote(tenant)}`}`;
}

export function describeNetworks(networks: readonly string[]): string {
  if (networks.length === 0) return 'no network';
  const shown = networks.length > 3 ? [...networks.slice(0, 3), '...'] : networks;
  return `${networks.length === 1 ? 'network' : 'networks'} ${shown.join(', ')}`;
}
