import type { LeaseConflict, ShapeConflict } from '@metad/kv-store';
import { MAX_LEASE_VALUES } from '@metad/kv-store/internal';
import { advised, detailed, type Problem, tooLarge } from '../../http/problem.ts';

export function leaseHeld(name: string): Problem {
  const held: Problem = { reason: 'conflict', message: `somebody else holds the lease ${name}` };
  return advised(held, 'wait until it is free', 'waitForLease');
}

export function leaseLost(name: string): Problem {
  const lost: Problem = {
    reason: 'preconditionFailed',
    message: `the lease ${name} has expired or was released`,
  };
  return advised(lost, 'stop the work that depends on it, and acquire it again', 'acquireLease');
}

export function describeLeaseConflict({ cause, name }: LeaseConflict): Problem {
  if (cause === 'leaseFull')
    return tooLarge(`the lease ${name} can have at most ${MAX_LEASE_VALUES} values; use several leases`);
  return cause === 'leaseHeld' ? leaseHeld(name) : leaseLost(name);
}

export function describeShapeConflict({ cause, path }: ShapeConflict): Problem {
  const mismatch =
    cause === 'notAList'
      ? "has children that are not items of a list, so a list can't be merged into it"
      : "has values below it, or gets some in this write, so it can't have a value itself";
  const message = `${JSON.stringify(path)} ${mismatch}; to replace everything at that path, use POST`;
  return detailed<Problem>({ reason: 'conflict', message }, { path });
}
