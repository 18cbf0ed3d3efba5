import { unescape as decode } from 'node:querystring';
import { type Assignments, maskOf, type Segment } from './assignments.ts';
import type { GatewayKey } from './gateway-keys.ts';

/** A key, with what it may read now: its own networks, and the assigned ones on the bridges that it has opted in for. */
export interface GatewayAccess extends GatewayKey {
  /** That of its gateway's assignment, if there is one. */
  readonly revision: number | undefined;
  manages(bridge: string): boolean;
  /** With a segment, as in `SEGMENT_HEADER`, the network must be assigned on that very segment. */
  reads(network: string, segment?: string): boolean;
}

export function accessOf(key: GatewayKey, { assignees, byName, byNetwork }: Assignments): GatewayAccess {
  const assignee = assignees.get(key.name);
  const mask = maskOf(assignee);
  const patterns = key.managedBridges?.join('|').replace(/[.+]/g, '\\$&').replace(/\*+/g, '.*');
  const managed = patterns ? new RegExp(`^(?:${patterns})$`) : null;
  const manages = (bridge: string) => managed?.test(bridge) ?? false;
  const holds = ({ holders, bridge }: Segment) => (holders & mask) !== 0n && manages(bridge);
  return {
    ...key,
    revision: assignee?.revision,
    manages,
    reads(network, segment) {
      if (segment === undefined)
        return key.networks.includes(network) || (byNetwork.get(network)?.some(holds) ?? false);
      const found = byName.get(segment) ?? byName.get(decode(segment));
      return found?.network === network && holds(found);
    },
  };
}
