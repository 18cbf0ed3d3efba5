import type { LeaseConflict, ShapeConflict } from '@metad/kv-store';
import { MAX_LEASE_VALUES } from '@metad/kv-store/internal';
import { advised, detailed, type Problem, tooLarge } from '../../http/problem.ts';

/** `sender` is set if the lease has the holder that the request specifies. Several processes may share that name. */
export function leaseHeld(name: string, sender?: string): Problem {
  const [message, advice] =
    sender === undefined
      ? [`somebody else holds the lease ${name}`, 'wait until it is free']
      : [
          `you already hold the lease ${name}, or another process with the holder name ${JSON.stringify(sender)} does`,
          'renew it with its token, or wait until it is free',
        ];
  return advised({ reason: 'conflict', message }, advice, 'waitForLease');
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
