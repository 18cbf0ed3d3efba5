import type { Command } from '@metad/kv-store';
import {
  isLeaseCommand,
  LEASE_CLOCK_LAG_MS,
  LEASE_OFFER_MS,
  LEASE_STEP_MS,
  LEASE_STEPS,
} from '@metad/kv-store/internal';

interface Waiter {
  readonly name: string;
  readonly waiter: string;
  readonly via: string;
  readonly ttlMs: number;
}

/** `via` is set until the waiter has accepted the lease. */
type Held = Partial<Waiter> & { name: string; token: number; ttlMs: number; endsAt: number };

/** The leases of the simulated state. kv-store's model tests check that the real rows follow the same rules. */
export interface Leases {
  readonly clock: number;
  readonly held: readonly Held[];
  readonly queue: readonly Waiter[];
}

export const NO_LEASES: Leases = { clock: 0, held: [], queue: [] };

export function nextStepOf({ clock, held }: Leases): number | null {
  const steps = held.map(({ endsAt, ttlMs }) =>
    Math.min(endsAt - clock, Math.max(Math.floor(ttlMs / LEASE_STEPS), LEASE_STEP_MS)),
  );
  return held.length === 0 ? null : Math.min(...steps);
}

export function leaseCommandIn(command: Command | null) {
  const only = command?.type === 'write' ? command.operations[0] : undefined;
  return only !== undefined && isLeaseCommand(only) ? only : null;
}

/** The token of an acquisition is the index of its entry. Several leases may share it. */
export function applyToLeases(
  before: Leases | undefined,
  command: NonNullable<ReturnType<typeof leaseCommandIn>>,
  index: number,
): Leases {
  const state = before ?? NO_LEASES;
  const { clock, held, queue } = state;
  const endOf = (ttlMs: number) => clock + LEASE_CLOCK_LAG_MS + ttlMs;
  const renew = (isRenewed: (one: Held) => boolean) => ({
    ...state,
    held: held.map((one) => (isRenewed(one) ? { ...one, via: '', endsAt: endOf(one.ttlMs) } : one)),
  });
  const lease = held.find(({ name }) => 'name' in command && name === command.name);
  switch (command.type) {
    case 'acquireLease':
      return lease
        ? state
        : { ...state, held: [...held, { ...command, token: index, endsAt: endOf(command.ttlMs) }] };
    case 'awaitLease':
      if (lease?.waiter === command.waiter) return renew((one) => one === lease);
      if (command.via === '' || queue.some(({ waiter }) => waiter === command.waiter)) return state;
      if (lease) return { ...state, queue: [...queue, command] };
      return {
        ...state,
        held: [...held, { ...command, via: '', token: index, endsAt: endOf(command.ttlMs) }],
      };
    case 'withdrawFromLease': {
      const rest = { ...state, queue: queue.filter(({ waiter }) => waiter !== command.waiter) };
      return lease?.waiter === command.waiter ? end(rest, lease, index) : rest;
    }
    case 'renewLeases':
      return renew(({ name, token }) =>
        command.leases.some((one) => one.name === name && one.token === token),
      );
    case 'releaseLease':
      return lease?.token === command.token ? end(state, lease, index) : state;
    case 'advanceLeases': {
      let next = { ...state, clock: clock + command.elapsedMs };
      for (const one of held.filter(({ endsAt }) => endsAt <= next.clock)) {
        const others = next.queue.filter(({ name, via }) => name !== one.name || via !== one.via);
        next = end({ ...next, queue: others }, one, index);
      }
      return next;
    }
  }
}

function end({ clock, held, queue }: Leases, lease: Held, token: number): Leases {
  const first = queue.find(({ name }) => name === lease.name);
  const offer = first ? [{ ...first, token, endsAt: clock + LEASE_CLOCK_LAG_MS + LEASE_OFFER_MS }] : [];
  const others = held.filter((one) => one !== lease);
  return { clock, held: [...others, ...offer], queue: queue.filter((one) => one !== first) };
}
