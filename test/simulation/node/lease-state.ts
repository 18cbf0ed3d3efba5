import type { Command } from '@metad/kv-store';
import { isLeaseCommand, LEASE_CLOCK_LAG_MS } from '@metad/kv-store/internal';

/** The leases of the simulated state. kv-store's model test checks that the real rows follow the same rules. */
export interface Leases {
  readonly clock: number;
  readonly held: readonly { name: string; token: number; ttlMs: number; endsAt: number }[];
}

export function leaseCommandIn(command: Command | null) {
  const only = command?.type === 'write' ? command.operations[0] : undefined;
  return only !== undefined && isLeaseCommand(only) ? only : null;
}

/** The token of an acquisition is the index of its entry. */
export function applyToLeases(
  before: Leases | undefined,
  command: NonNullable<ReturnType<typeof leaseCommandIn>>,
  index: number,
): Leases {
  const { clock, held } = before ?? { clock: 0, held: [] };
  const endOf = (ttlMs: number) => clock + LEASE_CLOCK_LAG_MS + ttlMs;
  switch (command.type) {
    case 'acquireLease': {
      const { name, ttlMs } = command;
      const isFree = held.every((one) => one.name !== name);
      return { clock, held: isFree ? [...held, { name, token: index, ttlMs, endsAt: endOf(ttlMs) }] : held };
    }
    case 'renewLeases': {
      const isRenewed = (token: number) => command.leases.some((one) => one.token === token);
      return {
        clock,
        held: held.map((one) => (isRenewed(one.token) ? { ...one, endsAt: endOf(one.ttlMs) } : one)),
      };
    }
    case 'releaseLease':
      return { clock, held: held.filter(({ token }) => token !== command.token) };
    case 'advanceLeases': {
      const now = clock + command.elapsedMs;
      return { clock: now, held: held.filter(({ endsAt }) => endsAt > now) };
    }
  }
}
