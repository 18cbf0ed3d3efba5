import { quote } from '../../render/quote.ts';
import type { Owner } from './reach.ts';
import type { Reader } from './wide-readers.ts';

export function reads(reader: Reader, host: string, owner: Owner, what = 'the host'): string {
  return `this lets ${nameOf(reader)} read data of ${what} ${quote(host)} (${placeOf(owner)})`;
}

export function nameOf({ name, host, network, tenant }: Reader): string {
  if (host !== null) return `the host ${quote(host)} (${placeOf({ networks: [network], tenant })})`;
  return name.includes('/') ? `the range ${name}` : name;
}

export function placeOf({ networks, tenant }: Owner): string {
  return `${listOf(networks)}${tenant === '' ? '' : `, tenant ${quote(tenant)}`}`;
}

export function listOf(networks: readonly string[]): string {
  if (networks.length === 0) return 'no network';
  const shown = networks.length > 3 ? [...networks.slice(0, 3), '...'] : networks;
  return `${networks.length === 1 ? 'network' : 'networks'} ${shown.join(', ')}`;
}
