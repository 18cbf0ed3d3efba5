import type { ManagedHost } from '@metad/metad-api/client';

export const ADDRESSES_HINT =
  'IP or MAC addresses, separated by spaces. Write 10.0.0.13@red or 52:54:00:00:00:13@red for an address in a network named red.';
export const TAKE_OVER = 'Take addresses from their present owners';

/** Whether some IP or MAC address of a host has another mapping or other rules than its first address. */
export function hasDifferingAddresses({ differs, macsDiffer }: ManagedHost): boolean {
  return Object.keys({ ...differs, ...macsDiffer }).length > 0;
}
