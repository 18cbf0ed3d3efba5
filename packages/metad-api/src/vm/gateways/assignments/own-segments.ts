import { type AssignedNetwork, segmentName } from '../../../client/vm/gateway-assignments.ts';
import type { Problem } from '../../../core/http/problem.ts';
import { type Assignments, explainAlias, segmentId } from '../../records/assignments.ts';
import type { GatewayKey } from '../../records/gateway-keys.ts';

// A segment must not have one network in a gateway's file, and another by assignment. A VM that migrates would change its tenant.

/** Checks new assignments against the files. One that is in force already may be repeated, and given to more gateways. */
export function findTakenByFile(
  added: readonly AssignedNetwork[],
  keys: Iterable<GatewayKey>,
  assignments: Assignments,
): Problem | null {
  const fresh = added.filter((one) => assignedOn(one, assignments)?.network !== one.network);
  const byId = new Map(fresh.map((one) => [segmentId(one), one]));
  for (const { name, segments = [] } of keys)
    for (const own of segments) {
      const wanted = byId.get(segmentId(own));
      if (wanted === undefined || wanted.network === own.network) continue;
      return notFree(
        wanted,
        `the configuration file of the gateway ${name} has the network ${own.network} there; ${explainAlias(own, wanted) ?? 'give that gateway a new configuration file without that network, or use force'}`,
      );
    }
  return null;
}

/** Checks a new file against the assignments. Networks that the gateway has already are exempt, so its key can always be rotated. */
export function findTakenByAssignment(
  { name, segments = [] }: GatewayKey,
  stored: readonly GatewayKey[],
  assignments: Assignments,
): Problem | null {
  const kept = new Set(stored.flatMap((key) => (key.name === name ? key.networks : [])));
  for (const own of segments) {
    const assigned = assignedOn(own, assignments);
    if (assigned !== null && assigned.network !== own.network && !kept.has(own.network))
      return notFree(
        own,
        `${assigned.network} is assigned there; ${explainAlias(own, assigned) ?? 'withdraw that assignment first'}`,
      );
  }
  return null;
}

function assignedOn(place: AssignedNetwork, { segments }: Assignments): AssignedNetwork | null {
  const segment = segments.get(segmentId(place));
  return segment?.holders ? segment : null;
}

function notFree(wanted: AssignedNetwork, cause: string): Problem {
  return {
    reason: 'conflict',
    message: `${segmentName(wanted)} is not free for ${wanted.network}: ${cause}`,
  };
}
