import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { isLoopback } from '@metad/cluster-api/internal';
import type { KeyDirectory } from './key-directory.ts';
import { Machine } from './machine.ts';
import { OWN_KEYS } from './node-settings.ts';

export type Logins = ReturnType<typeof loginsOf>;

/** The machines of one command, each with its lock. The machine of `setup` needs no SSH to itself. */
export function loginsOf(keys: KeyDirectory, user: string, signal: AbortSignal) {
  const machines = new Map<string, Machine>();
  const machineAt = async (address: string): Promise<Machine> => {
    const isLocal = keys.path === OWN_KEYS && (await isOwnAddress(address));
    return machines.getOrInsertComputed(address, () => new Machine(address, isLocal ? null : user, signal));
  };
  return { machineAt, unlock: () => Promise.all([...machines.values()].map((one) => one.unlock())) };
}

async function isOwnAddress(host: string): Promise<boolean> {
  const { address } = await lookup(host).catch(() => ({ address: host }));
  const own = Object.values(networkInterfaces()).flatMap((all = []) =>
    all.filter(({ internal }) => !internal),
  );
  return isLoopback({ host: address, port: 0 }) || own.some((one) => one.address === address);
}
